/**
 * Collects one run's statistics: throughput and latency within the measurement window, and errors
 * over the whole run.
 */
import type { JobEvents, JobResult, Latencies, Window } from './jobs.js';
import { LatencyHistogram } from './latency-histogram.js';

const PARTS = 6;

const SECOND_MS = 1_000;

export class Meter {
  readonly #events: JobEvents;
  readonly #histogram = new LatencyHistogram();
  readonly #faults: Record<string, number> = {};
  readonly #recordsPerPartition: number[];
  /** Records of each part of the window. */
  readonly #parts: number[] = [];
  #partMs = Infinity;
  /** Opens the window, then closes it. */
  #timer: NodeJS.Timeout | undefined;
  #ticker: NodeJS.Timeout | undefined;
  #openedMs = Infinity;
  #closedMs = Infinity;
  #openedCpuUs = 0;
  #cpuUs = 0;
  #requests = 0;
  #records = 0;
  #bytes = 0;
  #isOpen = false;
  #second = { records: 0, bytes: 0, maxMs: 0 };

  constructor(partitions: number, events: JobEvents) {
    this.#recordsPerPartition = new Array<number>(partitions).fill(0);
    this.#events = events;
  }

  /** Schedules the window and calls `onEnd` when it closes. */
  start({ warmupMs, measureMs }: Window, onEnd: () => void): void {
    const begin = (): void => {
      this.#partMs = measureMs / PARTS;
      this.#parts.push(...new Array<number>(PARTS).fill(0));
      this.open();
      this.#timer = setTimeout(() => {
        this.close();
        onEnd();
      }, measureMs);
    };
    // Without a warm-up the first request belongs to the window.
    if (warmupMs === 0) begin();
    else this.#timer = setTimeout(begin, warmupMs);
  }

  open(): void {
    this.#isOpen = true;
    this.#openedMs = performance.now();
    this.#openedCpuUs = cpuUs();
    this.#events.onWindow(true);
    if (this.#events.onSecond === undefined) return;
    this.#ticker = setInterval(() => this.#reportSecond(), SECOND_MS);
  }

  /** Closes the window, or cancels it if it has not opened. Idempotent. */
  close(): void {
    clearTimeout(this.#timer);
    clearInterval(this.#ticker);
    if (!this.#isOpen) return;
    this.#isOpen = false;
    this.#closedMs = performance.now();
    this.#cpuUs = cpuUs() - this.#openedCpuUs;
    this.#events.onWindow(false);
  }

  /**
   * Records a successful request. Throughput is attributed to the response time, but latency to the
   * send (or due) time, so slow requests at the end of the window are not omitted.
   */
  done(partition: number, records: number, bytes: number, sentMs: number): void {
    (this.#recordsPerPartition[partition] as number) += records;
    const nowMs = performance.now();
    if (sentMs >= this.#openedMs && sentMs < this.#closedMs) {
      this.#histogram.record(nowMs - sentMs);
      this.#second.maxMs = Math.max(this.#second.maxMs, nowMs - sentMs);
    }
    if (!this.#isOpen) return;
    this.#requests += 1;
    this.#records += records;
    this.#bytes += bytes;
    this.#second.records += records;
    this.#second.bytes += bytes;
    const part = Math.floor((nowMs - this.#openedMs) / this.#partMs);
    // The closing timer can fire late; the excess goes to the last part.
    const last = this.#parts.length - 1;
    if (last >= 0) (this.#parts[Math.min(part, last)] as number) += records;
  }

  fault(what: string, count = 1): void {
    this.#faults[what] = (this.#faults[what] ?? 0) + count;
  }

  result(gapsMs: readonly number[] = []): JobResult {
    return {
      elapsedMs: this.#closedMs === Infinity ? 0 : this.#closedMs - this.#openedMs,
      requests: this.#requests,
      records: this.#records,
      bytes: this.#bytes,
      latencies: this.#latencies(),
      recordsBySixth: this.#parts,
      cpuSeconds: this.#cpuUs / 1e6,
      recordsPerPartition: this.#recordsPerPartition,
      faults: this.#faults,
      gapsMs,
    };
  }

  #reportSecond(): void {
    const faults = Object.values(this.#faults).reduce((sum, count) => sum + count, 0);
    this.#events.onSecond?.({ ...this.#second, faults });
    this.#second = { records: 0, bytes: 0, maxMs: 0 };
  }

  #latencies(): Latencies {
    const at = (percentile: number): number => this.#histogram.percentileUs(percentile);
    return { p50Us: at(50), p99Us: at(99), p999Us: at(99.9), maxUs: at(100) };
  }
}

/** CPU time of all threads of this process. */
function cpuUs(): number {
  const { user, system } = process.cpuUsage();
  return user + system;
}
