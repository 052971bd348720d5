/**
 * Trims a queue's partition and refuses publishes at its limits, from its dispatcher's reports. It
 * trims only as a report arrives, because a stored floor could have been lowered by a seek. One
 * instance serves one leader epoch, on the leader's shard.
 */
import type { Clock } from '../../base/clock.js';
import { LograftError } from '../../base/errors.js';
import { printable } from '../../base/printable.js';
import type { LeaderEpoch, MonotonicMs, Offset } from '../../base/units.js';
import { type ProduceOutcome, produceFailure } from '../../partition/access.js';
import type { Partition } from '../../partition/partition.js';
import type { PartitionReport } from '../dispatcher/ports.js';
import type { Subscription, SubscriptionId } from '../subscription.js';
import type { TrimHold } from './hold-rpc.js';
import type { TopicBounds } from './topic-bounds.js';
import { firstKept, settledEnd } from './trim-point.js';

/** Each trim commits a control entry, and may roll the segment. */
const TRIM_INTERVAL_MS = 5_000;
/** While a partition is over half of queue.max.bytes. */
const CROWDED_TRIM_INTERVAL_MS = 100;
const REPEAT_MS_MAX = 60_000;
/** Longer than a report can be on its way. */
const HOLD_MS = 5_000;

export class PartitionBounds {
  readonly leaderEpoch: LeaderEpoch;
  readonly #partition: Partition;
  readonly #clock: Clock;
  #report: PartitionReport | null = null;
  #trimmedAtMs: MonotonicMs = -Infinity;
  #proposedStart: Offset = 0;
  readonly #holds = new Map<SubscriptionId, { offset: Offset; untilMs: MonotonicMs }>();

  constructor(partition: Partition, clock: Clock) {
    this.leaderEpoch = partition.replica.leaderEpoch;
    this.#partition = partition;
    this.#clock = clock;
  }

  /** Returns when to repeat the report, or null. */
  onReport(report: PartitionReport, bounds: TopicBounds): number | null {
    const last = this.#report ?? report;
    if ((report.leaderEpoch - last.leaderEpoch || report.sequence - last.sequence) < 0) return null;
    this.#report = report;
    try {
      return bounds.isQueue ? this.#trim(report, bounds) : null;
    } catch (error) {
      // The log reports its own failures, and trimming can wait for the repair.
      if (error instanceof LograftError) return REPEAT_MS_MAX;
      throw error;
    }
  }

  /** Keeps the log from an offset on for a while. Returns a later one if a trim has passed it. */
  hold({ subscriptionId, offset }: TrimHold): Offset {
    this.#expireHolds();
    this.#holds.set(subscriptionId, { offset, untilMs: this.#clock.monotonicMs() + HOLD_MS });
    return Math.max(offset, this.#proposedStart, this.#partition.log.logStartOffset);
  }

  /** Null if the whole batch fits. Throws storage errors. */
  refuse(bounds: TopicBounds, count: number, bytes: number): ProduceOutcome | null {
    if (this.#hasMoreBytes(0, bounds.bytesMax - bytes)) {
      return produceFailure(
        'QUEUE_FULL',
        `the write would exceed queue.max.bytes (${bounds.bytesMax})`,
      );
    }
    for (const subscription of bounds.rejecting) {
      const refusal = this.#refuseLength(subscription, count, bytes);
      if (refusal !== null) return refusal;
    }
    return null;
  }

  #refuseLength({ id, name, policy }: Subscription, count: number, bytes: number) {
    const { log } = this.#partition;
    const reported = this.#report?.subscriptions.find(
      (each) => each.subscriptionId === id,
    )?.capacity;
    // Until the dispatcher has reported, the whole log counts as waiting.
    const free = reported ?? {
      endOffset: log.logStartOffset,
      count: policy.lengthMax,
      bytes: policy.lengthBytesMax,
    };
    const isTooLong = log.logEnd.offset - free.endOffset + count > (free.count ?? Infinity);
    if (!isTooLong && !this.#hasMoreBytes(free.endOffset, (free.bytes ?? Infinity) - bytes))
      return null;
    // Every client retries this error.
    if (!reported) return produceFailure('NOT_LEADER', 'the length of the queue is not known yet');
    const limit = isTooLong
      ? `max.length (${policy.lengthMax})`
      : `max.length.bytes (${policy.lengthBytesMax})`;
    return produceFailure(
      'QUEUE_FULL',
      `the write would exceed ${limit} of subscription ${printable(name)}`,
    );
  }

  #trim(report: PartitionReport, bounds: TopicBounds): number | null {
    const { log, replica, lastStableOffset } = this.#partition;
    const floor = settledEnd(log, bounds, report);
    // This node's image and the dispatcher's differ for a moment after a change.
    if (floor === null) return TRIM_INTERVAL_MS;
    if (floor <= log.logStartOffset) return null;
    const isCrowded = this.#hasMoreBytes(0, bounds.bytesMax / 2);
    const intervalMs = isCrowded ? CROWDED_TRIM_INTERVAL_MS : TRIM_INTERVAL_MS;
    const nowMs = this.#clock.monotonicMs();
    if (nowMs >= this.#trimmedAtMs + intervalMs) {
      this.#trimmedAtMs = nowMs;
      // Messages that are kept only for rewinding make way for new ones.
      const rules = isCrowded ? { ...bounds, retentionMs: 0 } : bounds;
      this.#expireHolds();
      const held = Array.from(this.#holds.values(), (hold) => hold.offset);
      const range = {
        settled: Math.min(floor, lastStableOffset, ...held),
        highWatermark: replica.highWatermark,
      };
      const offset = firstKept(log, rules, range, this.#clock.wallMs());
      if (offset > log.logStartOffset && replica.proposeLogStart(offset)) {
        this.#proposedStart = Math.max(this.#proposedStart, offset);
      }
    }
    if (bounds.bytesMax !== Infinity) return CROWDED_TRIM_INTERVAL_MS;
    return Math.min(Math.max(intervalMs, Math.floor(bounds.retentionMs / 10)), REPEAT_MS_MAX);
  }

  #expireHolds(): void {
    const nowMs = this.#clock.monotonicMs();
    for (const [id, { untilMs }] of this.#holds) if (untilMs <= nowMs) this.#holds.delete(id);
  }

  /** Whether the log holds more than `bytes` from `offset` on. */
  #hasMoreBytes(offset: Offset, bytes: number): boolean {
    const { log } = this.#partition;
    if (log.sizeBytes <= bytes) return false;
    const [from, end] = [Math.max(offset, log.logStartOffset), log.logEnd.offset];
    return (from < end ? log.extent(from, end).bytes : 0) > bytes;
  }
}
