/** Bounds the messages that the queues of one shard hold in memory. */
import type { Warn } from '../../observability/rate-limited-warning.js';

const MiB = 1024 * 1024;

const LIMITS = {
  queueBytesMax: 128 * MiB,
  shardBytesMax: 384 * MiB,
  /** The end of the shard's budget is for short queues, so that stalled ones cannot stop them. */
  reserveBytes: 128 * MiB,
  shortQueueBytesMax: MiB,
};

export class MemoryBudget {
  usedBytes = 0;
  refusalCount = 0;
  readonly #warn: Warn;
  readonly #limits: typeof LIMITS;

  constructor(warn: Warn, limits = LIMITS) {
    this.#warn = warn;
    this.#limits = limits;
  }

  /** Why a queue of `queueBytes` may not grow, or null. */
  refusal(queue: string, queueBytes: number, addedBytes: number): string | null {
    const { queueBytesMax, shardBytesMax, reserveBytes, shortQueueBytesMax } = this.#limits;
    const sharedBytesMax = shardBytesMax - (queueBytes > shortQueueBytesMax ? reserveBytes : 0);
    const isQueueFull = queueBytes + addedBytes > queueBytesMax;
    if (!isQueueFull && this.usedBytes + addedBytes <= sharedBytesMax) return null;
    const reason = isQueueFull
      ? `an exclusive queue holds at most ${queueBytesMax} bytes`
      : `the exclusive queues of a shard hold at most ${sharedBytesMax} bytes`;
    this.refusalCount++;
    this.#warn({ queue, reason });
    return reason;
  }
}
