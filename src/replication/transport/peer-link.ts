/**
 * One link: this thread's connection to one shard of another node. It greets, gathers what a turn
 * has to say and sends it as one frame. Bytes of batches are handed to the socket layer as file
 * ranges, so nothing waits here for a slow peer: above its bound the link refuses, and Raft reads
 * again from the log. Shard thread (main thread for the control plane's links).
 *
 *   idle ──dial──▶ connecting ──opened──▶ greeting ──welcome──▶ up
 *    ▲                 └──────── closed, refused, silent ─────────┘
 */
import { assert } from '../../base/assert.js';
import type { GroupKey } from '../../base/group.js';
import type { NodeId } from '../../base/units.js';
import type { LogRange } from '../../log/log-types.js';
import type { Sockets } from '../../native/sockets.js';
import type { RaftMessage } from '../../raft/messages.js';
import { HeardGroups } from './group-numbers.js';
import { LinkPulse, type PulseKnobs } from './link-pulse.js';
import { type Beat, encodeBeat, type PeerHello, type RefusalReason } from './peer-frame.js';
import { PEER_VERSIONS, VERSION_WITH_CHANNELS } from './peer-version.js';
import { payloadBytes } from './raft-wire.js';
import { TurnWriter } from './turn-writer.js';

export type LinkState = 'idle' | 'connecting' | 'greeting' | 'up';

/** Small messages still pass when the bound for batches is reached. */
const SMALL_BYTES_MAX = 1024 * 1024;
/** A frame goes out before the turn ends when its batches reach this size. */
const FRAME_PAYLOAD_MAX = 2 * 1024 * 1024;

export class PeerLink {
  readonly nodeId: NodeId;
  /** Shard at the other end. */
  readonly shard: number;
  state: LinkState = 'idle';
  connId = -1;
  /** Where the connection was dialed; null on the accepting side. */
  dialed: { readonly address: string; readonly port: number } | null = null;
  /** Who answered; null before that. */
  peer: PeerHello | null = null;
  /** Of the protocol, as both ends know it; good while the link is up. */
  version = PEER_VERSIONS.lowest;
  /** Why the other node would have no link, the last time it was asked. */
  refusal: RefusalReason | null = null;
  /** While it is up: what was heard and said lately. */
  readonly pulse: LinkPulse;
  /** Ticks since the dial. */
  greetTicks = 0;
  /** Dials since the link was last up, and ticks until the next one. */
  attempts = 0;
  waitTicks = 0;
  /** Something was refused because of the bound: its sender wants to hear when there is room. */
  hasRefused = false;
  /** Groups that the peer has numbered on this connection. */
  readonly heard = new HeardGroups();
  readonly #frame = new TurnWriter();
  #ranges: LogRange[] = [];
  #rangeBytes = 0;
  /** What had come of an unfinished frame at the last look. */
  #heldBytes = 0;

  constructor(nodeId: NodeId, shard: number, knobs: PulseKnobs) {
    this.nodeId = nodeId;
    this.shard = shard;
    this.pulse = new LinkPulse(knobs);
  }

  get hasChannels(): boolean {
    return this.state === 'up' && this.version >= VERSION_WITH_CHANNELS;
  }

  get key(): string {
    return linkKey(this.nodeId, this.shard);
  }

  /** Takes a message for the next frame; false when the bound is reached. */
  queueRaft(
    sockets: Sockets,
    bytesMax: number,
    group: GroupKey,
    message: RaftMessage,
    ranges: readonly LogRange[],
  ): boolean {
    const bytes = payloadBytes(message) + (message.type === 'snapshot' ? message.bytes.length : 0);
    if (!this.#hasRoom(sockets, bytes > 0 ? bytesMax : bytesMax + SMALL_BYTES_MAX)) return false;
    this.#frame.raft(group, message, this.version);
    for (const range of ranges) {
      this.#ranges.push(range);
      this.#rangeBytes += range.length;
    }
    if (this.#gatheredBytes >= FRAME_PAYLOAD_MAX) this.flush(sockets);
    return true;
  }

  queueControl(sockets: Sockets, bytesMax: number, message: unknown, bytes: number): boolean {
    if (!this.#hasRoom(sockets, bytes > 0 ? bytesMax : bytesMax + SMALL_BYTES_MAX)) return false;
    this.#frame.control(message);
    if (this.#gatheredBytes >= FRAME_PAYLOAD_MAX) this.flush(sockets);
    return true;
  }

  /** Sends what was gathered as one frame. */
  flush(sockets: Sockets): void {
    if (!this.#frame.isEmpty) this.#send(sockets);
  }

  /** "I am here", behind what was gathered before. */
  beat(sockets: Sockets, beat: Beat): void {
    this.flush(sockets);
    sockets.write(this.connId, encodeBeat(beat));
    this.pulse.beaten();
  }

  /** A large frame may take longer than a silence may: each part of it says that the peer lives. */
  hearPart(sockets: Sockets): void {
    const bytes = sockets.heldBytes(this.connId);
    if (bytes > this.#heldBytes) this.pulse.heard();
    this.#heldBytes = bytes;
  }

  hasRoomAgain(sockets: Sockets, bytesMax: number): boolean {
    return this.hasRefused && sockets.outboundBytes(this.connId) <= bytesMax / 2;
  }

  /** The connection is gone: what was gathered for it is lost, as messages may be. */
  forget(): void {
    this.state = 'idle';
    this.connId = -1;
    this.peer = null;
    this.hasRefused = false;
    this.#heldBytes = 0;
    this.heard.clear();
    this.#frame.forget();
    this.#clear();
  }

  /** What the next frame holds so far. */
  get #gatheredBytes(): number {
    return this.#frame.byteLength + this.#rangeBytes;
  }

  #hasRoom(sockets: Sockets, bytesMax: number): boolean {
    if (this.state !== 'up') return false;
    const waiting = sockets.outboundBytes(this.connId) + this.#gatheredBytes;
    if (waiting < bytesMax) return true;
    this.hasRefused = true;
    return false;
  }

  #send(sockets: Sockets): void {
    assert(this.state === 'up', 'only a greeted link carries turns', { state: this.state });
    sockets.write(this.connId, this.#frame.end(this.#rangeBytes));
    for (const { fd, filePosition, length, readWaiting } of this.#ranges) {
      const bytes = readWaiting();
      if (bytes !== null) sockets.write(this.connId, bytes);
      else sockets.writeRange(this.connId, fd, filePosition, length);
    }
    this.pulse.said();
    this.#clear();
  }

  #clear(): void {
    if (this.#ranges.length > 0) this.#ranges = [];
    this.#rangeBytes = 0;
  }
}

export function linkKey(nodeId: NodeId, shard: number): string {
  return `${nodeId}/${shard}`;
}
