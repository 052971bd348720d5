/**
 * Decides when to send a keep-alive, and detects a dead client. It counts silent checks instead of
 * measuring time, so that a pause of this process is not held against the client.
 */
import type { MonotonicMs } from '../../base/units.js';
import type { SocketOutput } from '../socket-output.js';
import type { CommandInput } from './command-input.js';

const CHECKS_PER_TIMEOUT = 4;
/** ActiveMQ takes between one and two timeouts. */
const SILENT_CHECKS_MAX = 1.5 * CHECKS_PER_TIMEOUT;

export class InactivityMonitor {
  /** Zero turns the monitor off. */
  timeoutMs = 0;
  readonly #input: CommandInput;
  readonly #output: SocketOutput;
  #checkAtMs: MonotonicMs = 0;
  #silentChecks = 0;
  #receivedBytes = 0;
  #sentBytes = 0;
  #flushedBytes = 0;

  constructor(input: CommandInput, output: SocketOutput) {
    this.#input = input;
    this.#output = output;
  }

  /** `idle`: nothing was sent since the last check. */
  check(nowMs: MonotonicMs): 'active' | 'idle' | 'dead' {
    if (this.timeoutMs <= 0 || nowMs < this.#checkAtMs) return 'active';
    this.#checkAtMs = nowMs + this.timeoutMs / CHECKS_PER_TIMEOUT;
    const { receivedBytes, isPaused } = this.#input;
    const { sentBytes, flushedBytes } = this.#output;
    // While this node does not read, the client's own reading is the only sign of life.
    const isReading = isPaused && flushedBytes > this.#flushedBytes;
    const isIdle = sentBytes === this.#sentBytes;
    if (receivedBytes > this.#receivedBytes || isReading) this.#silentChecks = 0;
    else this.#silentChecks++;
    this.#receivedBytes = receivedBytes;
    this.#sentBytes = sentBytes;
    this.#flushedBytes = flushedBytes;
    if (this.#silentChecks > SILENT_CHECKS_MAX) return 'dead';
    return isIdle ? 'idle' : 'active';
  }
}
