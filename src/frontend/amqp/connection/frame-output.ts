/**
 * The sending side of a connection. The socket layer copies each command and gathers those of one
 * event loop iteration into one write, so all connections of a thread share an encoding buffer.
 */
import type { TimerClock } from '../../../base/clock.js';
import { CLIENT_OUTBOUND_BYTES_MAX } from '../../../base/limits.js';
import type { ConnectionId, Sockets } from '../../../native/sockets.js';
import {
  PROTOCOL_HEADER,
  writeContentFrames,
  writeHeartbeatFrame,
  writeMethodFrame,
} from '../../../protocol/amqp/frames.js';
import type { Args, MethodName } from '../../../protocol/amqp/methods.js';
import { Writer } from '../../../protocol/amqp/writer.js';
import { CONGESTED_BYTES, FRAME_BYTES_MAX } from './limits.js';

const DRAIN_POLL_MS_MAX = 100;

const shared = new Writer();

/** Empties it first: what a failed encoding left behind must not reach another client. */
function sharedWriter(): Writer {
  shared.length = 0;
  return shared;
}

export class FrameOutput {
  frameMax = FRAME_BYTES_MAX;
  sentBytes = 0;
  readonly #id: ConnectionId;
  readonly #sockets: Sockets;
  readonly #clock: TimerClock;
  readonly #onDrained: () => void;
  /** An upper bound, which saves asking the socket layer after every write. */
  #unsentBytes = 0;
  #isCongested = false;
  #isEnded = false;

  constructor(id: ConnectionId, sockets: Sockets, clock: TimerClock, onDrained: () => void) {
    this.#id = id;
    this.#sockets = sockets;
    this.#clock = clock;
    this.#onDrained = onDrained;
  }

  get isCongested(): boolean {
    return this.#isCongested;
  }

  /** Commands must wait, because their responses would pile up. */
  get isFull(): boolean {
    return this.#unsentBytes > CLIENT_OUTBOUND_BYTES_MAX;
  }

  /** How many bytes the kernel has taken. */
  get flushedBytes(): number {
    return this.sentBytes - this.#measure();
  }

  method<N extends MethodName>(channel: number, name: N, args: Args<N>): void {
    writeMethodFrame(sharedWriter(), channel, name, args);
    this.#write(shared);
  }

  message<N extends MethodName>(
    channel: number,
    name: N,
    args: Args<N>,
    rawProperties: Uint8Array,
    body: Uint8Array,
  ): void {
    const bytes = rawProperties.length + body.length;
    const writer = bytes > FRAME_BYTES_MAX ? new Writer(bytes + FRAME_BYTES_MAX) : sharedWriter();
    writeMethodFrame(writer, channel, name, args);
    writeContentFrames(writer, channel, rawProperties, body, this.frameMax);
    this.#write(writer);
  }

  heartbeat(): void {
    writeHeartbeatFrame(sharedWriter());
    this.#write(shared);
  }

  protocolHeader(): void {
    sharedWriter().raw(PROTOCOL_HEADER);
    this.#write(shared);
  }

  /** Closes the socket once everything is sent. */
  end(): void {
    if (!this.#isEnded) this.#whenAtMost(0, () => this.destroy());
    this.#isEnded = true;
  }

  destroy(): void {
    this.#isEnded = true;
    this.#sockets.close(this.#id);
  }

  #write({ bytes, length }: Writer): void {
    if (this.#isEnded) return;
    this.#sockets.write(this.#id, bytes, 0, length);
    this.sentBytes += length;
    this.#unsentBytes += length;
    if (this.#isCongested || this.#unsentBytes <= CONGESTED_BYTES) return;
    if (this.#measure() <= CONGESTED_BYTES) return;
    this.#isCongested = true;
    this.#whenAtMost(CONGESTED_BYTES / 2, () => {
      this.#isCongested = false;
      this.#onDrained();
    });
  }

  #measure(): number {
    this.#unsentBytes = this.#sockets.outboundBytes(this.#id);
    return this.#unsentBytes;
  }

  /** Polls, because the socket layer reports only the draining of much longer queues. */
  #whenAtMost(bytes: number, then: () => void, waitMs = 1): void {
    this.#clock.wake(waitMs, () => {
      if (this.#measure() <= bytes) then();
      else this.#whenAtMost(bytes, then, Math.min(2 * waitMs, DRAIN_POLL_MS_MAX));
    });
  }
}
