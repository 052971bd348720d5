/**
 * The sending side of a connection: it detects congestion, and closes after the last byte. A large
 * body is copied a slice at a time, so that all connections that send it share its memory.
 */
import type { TimerClock } from '../base/clock.js';
import { CLIENT_OUTBOUND_BYTES_MAX } from '../base/limits.js';
import type { ConnectionId, Sockets } from '../native/sockets.js';

/** Unsent output above which deliveries pause. */
const CONGESTED_BYTES = 1 << 20;
const DRAIN_POLL_MS_MAX = 100;

/** Smaller bodies are not worth sharing. */
export const SHARED_BYTES_MIN = 64 << 10;
/** The connections of a thread that are sending shared bodies divide this into their slices. */
const ALL_SLICES_BYTES = 8 << 20;
const SLICE_BYTES_MIN = 32 << 10;
const SLICE_BYTES_MAX = 1 << 20;

let slicingCount = 0;

export class SocketOutput {
  sentBytes = 0;
  readonly #id: ConnectionId;
  readonly #sockets: Sockets;
  readonly #clock: TimerClock;
  readonly #onDrained: () => void;
  /** An upper bound, which saves asking the socket layer after every write. */
  #unsentBytes = 0;
  /** What the socket layer has not been given yet. Null unless it is sending in slices. */
  #waiting: Uint8Array[] | null = null;
  #waitingBytes = 0;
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
    if (this.#waitingBytes > 0) this.#enqueue(Buffer.from(bytes.subarray(0, length)));
    else this.#sockets.write(this.#id, bytes, 0, length);
    this.#count(length);
  }

  /** The bytes must never change, because large ones are kept until they are sent. */
  writeShared(bytes: Uint8Array): void {
    if (bytes.length < SHARED_BYTES_MIN || this.#isEnded) return this.write(bytes);
    const isSlicing = this.#waiting !== null;
    this.#enqueue(bytes);
    this.#sendSlice();
    if (!isSlicing) this.#keepSlicing(1);
    this.#count(bytes.length);
  }

  /** Closes the socket once everything is sent. */
  end(): void {
    if (!this.#isEnded) this.#whenAtMost(0, () => this.destroy());
    this.#isEnded = true;
  }

  destroy(): void {
    this.#isEnded = true;
    this.#stopSlicing();
    this.#sockets.close(this.#id);
  }

  #count(length: number): void {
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

  #enqueue(bytes: Uint8Array): void {
    if (this.#waiting === null) slicingCount++;
    this.#waiting ??= [];
    this.#waiting.push(bytes);
    this.#waitingBytes += bytes.length;
  }

  /** Fills the socket layer's queue up to one slice. False if it was full. */
  #sendSlice(): boolean {
    const waiting = this.#waiting ?? [];
    const share = Math.floor(ALL_SLICES_BYTES / slicingCount);
    const sliceBytes = Math.min(Math.max(share, SLICE_BYTES_MIN), SLICE_BYTES_MAX);
    let freeBytes = sliceBytes - this.#sockets.outboundBytes(this.#id);
    if (freeBytes <= 0) return false;
    let sentCount = 0;
    for (const bytes of waiting) {
      const length = Math.min(bytes.length, freeBytes);
      this.#sockets.write(this.#id, bytes, 0, length);
      this.#waitingBytes -= length;
      freeBytes -= length;
      if (length < bytes.length) waiting[sentCount] = bytes.subarray(length);
      else sentCount++;
      if (freeBytes === 0) break;
    }
    waiting.splice(0, sentCount);
    return true;
  }

  #keepSlicing(waitMs: number): void {
    this.#clock.wake(waitMs, () => {
      if (this.#waitingBytes === 0) return this.#stopSlicing();
      this.#keepSlicing(this.#sendSlice() ? 1 : Math.min(2 * waitMs, DRAIN_POLL_MS_MAX));
    });
  }

  #stopSlicing(): void {
    if (this.#waiting !== null) slicingCount--;
    this.#waiting = null;
    this.#waitingBytes = 0;
  }

  #measure(): number {
    this.#unsentBytes = this.#sockets.outboundBytes(this.#id) + this.#waitingBytes;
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
