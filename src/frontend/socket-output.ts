/** The sending side of a connection: it detects congestion, and closes after the last byte. */
import type { TimerClock } from '../base/clock.js';
import { CLIENT_OUTBOUND_BYTES_MAX } from '../base/limits.js';
import type { ConnectionId, Sockets } from '../native/sockets.js';

/** Unsent output above which deliveries pause. */
const CONGESTED_BYTES = 1 << 20;
const DRAIN_POLL_MS_MAX = 100;

export class SocketOutput {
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

  /** Copies the first `length` bytes. */
  write(bytes: Uint8Array, length = bytes.length): void {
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

  /** Closes the socket once everything is sent. */
  end(): void {
    if (!this.#isEnded) this.#whenAtMost(0, () => this.destroy());
    this.#isEnded = true;
  }

  destroy(): void {
    this.#isEnded = true;
    this.#sockets.close(this.#id);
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
