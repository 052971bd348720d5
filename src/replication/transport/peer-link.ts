/**
 * This thread's connection to one shard of another node. It collects the messages of a loop
 * iteration and sends them as one frame. Batches go to the socket layer as file ranges, so a slow
 * peer costs no memory here: a full link refuses messages, and Raft rereads them from the log.
 *
 *   idle ──dial──▶ connecting ──opened──▶ greeting ──welcome──▶ up
 *    ▲                 └──────── closed, refused, silent ─────────┘
 *
 * Connecting includes authentication.
 */
import { assert } from '../../base/assert.js';
import type { PartitionKey } from '../../base/partition-key.js';
import type { NodeId } from '../../base/units.js';
import type { LogRange } from '../../log/log-types.js';
import type { Sockets } from '../../native/sockets.js';
import type { RaftMessage } from '../../raft/messages.js';
import { ReceivedAliases } from './partition-aliases.js';
import { FailureDetector, type FailureDetectorTuning } from './failure-detector.js';
import {
  type LinkHeartbeat,
  encodeHeartbeat,
  type PeerHello,
  type RefusalReason,
} from './peer-frame.js';
import { PEER_VERSIONS, VERSION_WITH_CHANNELS, VERSION_WITH_RELAYS } from './peer-version.js';
import { payloadBytes } from './raft-wire.js';
import { RouteSelector } from './relay/route-selector.js';
import { TurnWriter } from './turn-writer.js';

export type LinkState = 'idle' | 'connecting' | 'greeting' | 'up';

/** A numeric address and a peer port. */
export type DialAddress = { readonly address: string; readonly port: number };

/** Headroom for small messages once the limit for batches is reached. */
const SMALL_BYTES_MAX = 1024 * 1024;
/** A frame of this size is sent without waiting for the end of the iteration. */
const FRAME_PAYLOAD_MAX = 2 * 1024 * 1024;

export class PeerLink {
  readonly nodeId: NodeId;
  /** Shard at the other end. */
  readonly shard: number;
  state: LinkState = 'idle';
  connId = -1;
  /** The peer's own address, even if the link is relayed. Null on the accepting side. */
  dialed: DialAddress | null = null;
  /** The node that relays the current connection. Null if it is direct. */
  via: NodeId | null = null;
  /** Whether the link was relayed when it was last up. */
  wasRelayed = false;
  /** Used by the dialing side only. */
  readonly route = new RouteSelector();
  /** Null until the handshake completes. */
  peer: PeerHello | null = null;
  /** Authenticates stall channels and tunnels. Null unless the connection is authenticated. */
  stallKey: Uint8Array | null = null;
  /** The negotiated protocol version. Valid while the link is up. */
  version = PEER_VERSIONS.lowest;
  /** Why the peer refused the last attempt. */
  refusal: RefusalReason | null = null;
  readonly detector: FailureDetector;
  /** Ticks since the dial or the greeting. */
  handshakeTicks = 0;
  /** Dials since the link was last up, and ticks until the next one. */
  attempts = 0;
  waitTicks = 0;
  /** A message was refused, so the handler must be notified when the link is writable again. */
  hasRefused = false;
  /** The partition aliases that the peer assigned on this connection. */
  readonly aliases = new ReceivedAliases();
  readonly #frame = new TurnWriter();
  #ranges: LogRange[] = [];
  #rangeBytes = 0;
  /** The socket's unsent bytes when the current frame began. */
  #outboundBytes = 0;
  /** The received size of an incomplete frame at the last tick. */
  #heldBytes = 0;

  constructor(nodeId: NodeId, shard: number, tuning: FailureDetectorTuning) {
    this.nodeId = nodeId;
    this.shard = shard;
    this.detector = new FailureDetector(tuning);
  }

  get hasChannels(): boolean {
    return this.state === 'up' && this.version >= VERSION_WITH_CHANNELS;
  }

  get hasRelays(): boolean {
    return this.state === 'up' && this.version >= VERSION_WITH_RELAYS;
  }

  get isLive(): boolean {
    return this.state === 'up' && !this.detector.isSuspected;
  }

  /** Whether a tunnel may follow this link. It must be direct, so a route has one relay at most. */
  get canRelay(): boolean {
    return this.hasRelays && this.isLive && this.via === null;
  }

  get key(): string {
    return linkKey(this.nodeId, this.shard);
  }

  /** Adds a message to the next frame. Returns false if the link is full. */
  queueRaft(
    sockets: Sockets,
    bytesMax: number,
    group: PartitionKey,
    message: RaftMessage,
    ranges: readonly LogRange[],
  ): boolean {
    const bytes = payloadBytes(message) + (message.type === 'snapshot' ? message.bytes.length : 0);
    if (!this.#hasCapacity(sockets, bytes > 0 ? bytesMax : bytesMax + SMALL_BYTES_MAX))
      return false;
    this.#frame.raft(group, message, this.version);
    for (const range of ranges) {
      this.#ranges.push(range);
      this.#rangeBytes += range.length;
    }
    if (this.#queuedBytes >= FRAME_PAYLOAD_MAX) this.flush(sockets);
    return true;
  }

  queueControl(sockets: Sockets, bytesMax: number, message: unknown, bytes: number): boolean {
    if (!this.#hasCapacity(sockets, bytes > 0 ? bytesMax : bytesMax + SMALL_BYTES_MAX))
      return false;
    this.#frame.control(message);
    if (this.#queuedBytes >= FRAME_PAYLOAD_MAX) this.flush(sockets);
    return true;
  }

  /** Sends the queued messages as one frame. */
  flush(sockets: Sockets): void {
    if (!this.#frame.isEmpty) this.#send(sockets);
  }

  /** Sends a heartbeat after the queued messages. */
  heartbeat(sockets: Sockets, heartbeat: LinkHeartbeat): void {
    this.flush(sockets);
    sockets.write(this.connId, encodeHeartbeat(heartbeat));
    this.detector.onHeartbeatSent();
  }

  /**
   * A large frame can take longer than the suspicion timeout, so partial progress counts as
   * liveness.
   */
  notePartialFrame(sockets: Sockets): void {
    const bytes = sockets.heldBytes(this.connId);
    if (bytes > this.#heldBytes) this.detector.onReceived();
    this.#heldBytes = bytes;
  }

  isWritableAgain(sockets: Sockets, bytesMax: number): boolean {
    return this.hasRefused && sockets.outboundBytes(this.connId) <= bytesMax / 2;
  }

  /**
   * Resets the link after its connection closed. Queued messages are dropped, which Raft tolerates.
   */
  reset(): void {
    this.state = 'idle';
    this.connId = -1;
    this.via = null;
    this.peer = null;
    this.stallKey = null;
    this.hasRefused = false;
    this.#heldBytes = 0;
    this.aliases.clear();
    this.#frame.reset();
    this.#clear();
  }

  get #queuedBytes(): number {
    return this.#frame.byteLength + this.#rangeBytes;
  }

  #hasCapacity(sockets: Sockets, bytesMax: number): boolean {
    if (this.state !== 'up') return false;
    if (this.#frame.isEmpty) this.#outboundBytes = sockets.outboundBytes(this.connId);
    if (this.#outboundBytes + this.#queuedBytes < bytesMax) return true;
    this.hasRefused = true;
    return false;
  }

  #send(sockets: Sockets): void {
    assert(this.state === 'up', 'frames are sent only on a link that is up', { state: this.state });
    sockets.write(this.connId, this.#frame.end(this.#rangeBytes));
    for (const { fd, filePosition, length, readBuffered } of this.#ranges) {
      const bytes = readBuffered();
      if (bytes !== null) sockets.write(this.connId, bytes);
      else sockets.writeRange(this.connId, fd, filePosition, length);
    }
    this.detector.onSent();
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
