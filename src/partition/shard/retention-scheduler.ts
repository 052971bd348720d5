/**
 * Schedules retention for the partitions that a shard leads: all of them every
 * `log.retention.check.interval.ms`, and an active one as soon as it is a segment over its size
 * limit, because a fast producer could fill the disk in between. While a node is low on disk space,
 * all of them are checked every few seconds, and retention.bytes also deletes parts of segments.
 * Runs on the shard thread.
 */
import { LograftError } from '../../base/errors.js';
import type { MonotonicMs, NodeId, Offset } from '../../base/units.js';
import type { PartitionLog } from '../../log/partition-log.js';
import { ExpiryCheck, type ExpiryCheckOptions } from './expiry-check.js';
import type { Partition } from '../partition.js';

export type RetentionSchedulerOptions = ExpiryCheckOptions & {
  /** log.retention.check.interval.ms */
  readonly retentionCheckMs: number;
};

const SIZE_CHECK_MS = 500;
const LOW_DISK_CHECK_MS = 2_000;

export class RetentionScheduler {
  readonly #options: RetentionSchedulerOptions;
  readonly #expiry: ExpiryCheck;
  readonly #lowDisks: ReadonlyMap<NodeId, number>;
  #lastRoundMs: MonotonicMs;
  #nextSizeCheckMs: MonotonicMs;

  constructor(options: RetentionSchedulerOptions, lowDisks: ReadonlyMap<NodeId, number>) {
    this.#lowDisks = lowDisks;
    this.#options = options;
    this.#expiry = new ExpiryCheck(options);
    const nowMs = options.clock.monotonicMs();
    this.#lastRoundMs = nowMs;
    this.#nextSizeCheckMs = nowMs + SIZE_CHECK_MS;
  }

  /** `awake` are the partitions that may have grown. */
  tick(nowMs: MonotonicMs, all: Iterable<Partition>, awake: Iterable<Partition>): void {
    const intervalMsMax = this.#lowDisks.size > 0 ? LOW_DISK_CHECK_MS : Infinity;
    if (nowMs >= this.#lastRoundMs + Math.min(this.#options.retentionCheckMs, intervalMsMax)) {
      this.#lastRoundMs = nowMs;
      for (const partition of all) this.#check(partition);
    } else if (nowMs >= this.#nextSizeCheckMs) {
      this.#nextSizeCheckMs = nowMs + SIZE_CHECK_MS;
      for (const partition of awake) if (isTooLarge(partition.log)) this.#check(partition);
    }
  }

  #check(partition: Partition): void {
    const { replica, log, failure } = partition;
    if (!replica.isServing || failure !== null) return;
    const offset = log.applyRetention(this.#options.clock.wallMs(), replica.highWatermark);
    if (offset !== null) this.#expiry.propose(partition, offset);
    if (this.#lowDisks.size > 0) trimToSize(partition);
  }
}

function trimToSize({ log, replica }: Partition): void {
  let offset: Offset | null = null;
  try {
    offset = log.applyRetentionBytes(replica.highWatermark);
  } catch (error) {
    // Readers and the scrubber report a segment that cannot be read.
    if (!(error instanceof LograftError)) throw error;
  }
  if (offset !== null) replica.proposeLogStart(offset);
}

function isTooLarge({ config, sizeBytes }: PartitionLog): boolean {
  const { retentionBytes, segmentBytes } = config;
  return retentionBytes >= 0 && sizeBytes >= retentionBytes + segmentBytes;
}
