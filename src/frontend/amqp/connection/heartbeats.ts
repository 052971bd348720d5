/**
 * Sends heartbeats and detects a dead client. It counts silent checks instead of measuring time, so
 * that a pause of this process is not held against the client.
 */
import type { MonotonicMs } from '../../../base/units.js';
import type { FrameInput } from './frame-input.js';
import type { FrameOutput } from './frame-output.js';

const CHECKS_PER_TIMEOUT = 4;
/** As in RabbitMQ, a client may miss two heartbeats. */
const SILENT_CHECKS_MAX = 2 * CHECKS_PER_TIMEOUT;

export class Heartbeats {
  /** Zero turns heartbeats off. */
  timeoutSeconds = 0;
  readonly #input: FrameInput;
  readonly #output: FrameOutput;
  #checkAtMs: MonotonicMs = 0;
  #silentChecks = 0;
  #last = { receivedBytes: 0, sentBytes: 0, flushedBytes: 0 };

  constructor(input: FrameInput, output: FrameOutput) {
    this.#input = input;
    this.#output = output;
  }

  /** Returns false if the client is dead. */
  check(nowMs: MonotonicMs): boolean {
    if (this.timeoutSeconds === 0 || nowMs < this.#checkAtMs) return true;
    this.#checkAtMs = nowMs + (1_000 * this.timeoutSeconds) / CHECKS_PER_TIMEOUT;
    const { receivedBytes, isPaused } = this.#input;
    const { sentBytes, flushedBytes, isFull } = this.#output;
    const last = this.#last;
    this.#last = { receivedBytes, sentBytes, flushedBytes };
    if (sentBytes === last.sentBytes) this.#output.heartbeat();
    // While this node does not read, the client's own reading is the only sign of life.
    const isReading = (isPaused || isFull) && flushedBytes > last.flushedBytes;
    if (receivedBytes > last.receivedBytes || isReading) this.#silentChecks = 0;
    else this.#silentChecks++;
    return this.#silentChecks <= SILENT_CHECKS_MAX;
  }
}
