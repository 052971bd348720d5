/**
 * A partition's metrics: appended bytes and records, and the latency from append to commit. It
 * times one batch at a time, to limit clock reads. Runs on the shard thread.
 */
import type { Clock } from '../base/clock.js';
import type { MonotonicMs, Offset, TopicId } from '../base/units.js';
import type { ShardCounters, TopicTraffic } from '../observability/shard-counters.js';

export class PartitionMeter {
  readonly #counters: ShardCounters;
  readonly #clock: Clock;
  readonly #traffic: TopicTraffic;
  /** End offset of the batch being timed, or -1. */
  #timedOffset: Offset = -1;
  #startMs: MonotonicMs = 0;

  constructor(counters: ShardCounters, topicId: TopicId, clock: Clock) {
    this.#counters = counters;
    this.#clock = clock;
    this.#traffic = counters.topic(topicId);
  }

  appended(bytes: number, baseOffset: Offset, nextOffset: Offset): void {
    this.#traffic.in(bytes, nextOffset - baseOffset);
    if (this.#timedOffset !== -1) return;
    this.#timedOffset = nextOffset;
    this.#startMs = this.#clock.monotonicMs();
  }

  committed(highWatermark: Offset): void {
    if (this.#timedOffset === -1 || highWatermark < this.#timedOffset) return;
    this.#timedOffset = -1;
    this.#counters.observe('commits', 0, this.#clock.monotonicMs() - this.#startMs);
  }

  /** Discards the measurement after a loss of leadership. */
  lost(): void {
    this.#timedOffset = -1;
  }
}
