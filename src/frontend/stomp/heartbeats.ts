/**
 * Negotiates and sends heartbeats, and detects a dead client. It counts silent checks instead of
 * measuring time, so that a pause of this process is not held against the client.
 */
import type { MonotonicMs } from '../../base/units.js';
import type { ByteStream } from '../byte-stream.js';
import { ProtocolError, quoted } from './codec/frame.js';

const INTERVAL_MS_MIN = 300;
const CHECKS_PER_INTERVAL = 3;
/** A client may miss two heartbeats. */
const SILENT_CHECKS_MAX = 2 * CHECKS_PER_INTERVAL;
const HEARTBEAT = Buffer.from('\n');

export class Heartbeats {
  /** 0 for never. */
  readonly #sendMs: number;
  readonly #expectMs: number;
  readonly #stream: ByteStream;
  #sendAtMs: MonotonicMs = 0;
  #expectAtMs: MonotonicMs = 0;
  #silentChecks = 0;
  #sentBytes = -1;
  #receivedBytes = 0;
  #flushedBytes = 0;

  /** Takes the client's `heart-beat` header. Throws ProtocolError. */
  constructor(stream: ByteStream, header = '0,0') {
    const match = /^\s*(\d{1,15})\s*,\s*(\d{1,15})\s*$/.exec(header);
    if (match === null) throw new ProtocolError(`invalid heart-beat header ${quoted(header)}`);
    const intervalOf = (ms: number) => (ms === 0 ? 0 : Math.max(ms, INTERVAL_MS_MIN));
    this.#expectMs = intervalOf(Number(match[1]));
    this.#sendMs = intervalOf(Number(match[2]));
    this.#stream = stream;
  }

  /** For CONNECTED. */
  get header(): string {
    return `${this.#sendMs},${this.#expectMs}`;
  }

  /** Sends a heartbeat if one is due. Returns false if the client is dead. */
  check(nowMs: MonotonicMs): boolean {
    if (this.#sendMs > 0 && nowMs >= this.#sendAtMs) {
      this.#sendAtMs = nowMs + this.#sendMs / CHECKS_PER_INTERVAL;
      const { sentBytes, isCongested } = this.#stream;
      if (sentBytes === this.#sentBytes && !isCongested) this.#stream.write(HEARTBEAT, true);
      this.#sentBytes = sentBytes;
    }
    if (this.#expectMs > 0 && nowMs >= this.#expectAtMs) {
      this.#expectAtMs = nowMs + this.#expectMs / CHECKS_PER_INTERVAL;
      this.#silentChecks = this.#hasShownLife() ? 0 : this.#silentChecks + 1;
    }
    return this.#silentChecks <= SILENT_CHECKS_MAX;
  }

  #hasShownLife(): boolean {
    const { receivedBytes, flushedBytes, isPaused, isFull } = this.#stream;
    // While this node does not read, the client's heartbeats cannot arrive.
    const isExcused = isFull ? flushedBytes > this.#flushedBytes : isPaused;
    const hasSent = receivedBytes > this.#receivedBytes;
    this.#receivedBytes = receivedBytes;
    this.#flushedBytes = flushedBytes;
    return hasSent || isExcused;
  }
}
