/**
 * Confirms that segments have expired before retention.ms deletes them. Releases before feature
 * level 3 did not read compressed records, so a stored maxTimestamp may be that of a batch's first
 * record instead of its newest. Nothing in the batch tells which release stored it. Shard thread.
 */
import type { Clock } from '../../base/clock.js';
import { failStop } from '../../base/fail-stop.js';
import type { Offset, WallMs } from '../../base/units.js';
import type { SegmentFile } from '../../log/retention.js';
import type { Logger } from '../../observability/logger.js';
import type { Partition } from '../partition.js';

/** The time from which a segment's retention counts. Exact only from `cutoffMs` on. */
export type SegmentAge = (segment: SegmentFile, cutoffMs: WallMs) => Promise<WallMs>;

export type ExpiryCheckOptions = {
  readonly clock: Clock;
  readonly logger: Logger;
  /** Without it, batch headers are trusted. */
  readonly segmentAge?: SegmentAge | undefined;
};

export class ExpiryCheck {
  readonly #options: ExpiryCheckOptions;
  /** Checked one at a time, in insertion order, to bound open files and memory. */
  readonly #pending = new Set<Partition>();
  /** The segment that stopped the last check, so that it is not read again in every round. */
  readonly #kept = new WeakMap<Partition, { path: string; timestamp: WallMs }>();

  constructor(options: ExpiryCheckOptions) {
    this.#options = options;
  }

  /** Moves the log start towards `offset`, which retention derived from the batch headers. */
  propose(partition: Partition, offset: Offset): void {
    const { segmentAge } = this.#options;
    // At time zero nothing has expired, so this is what retention.bytes alone deletes.
    const certain = segmentAge === undefined ? offset : partition.log.applyRetention(0, offset);
    if (certain !== null) partition.replica.proposeLogStart(certain);
    if (segmentAge === undefined || certain === offset) return;
    const isIdle = this.#pending.size === 0;
    this.#pending.add(partition);
    if (isIdle) this.#checkPending(segmentAge).catch(failStop);
  }

  async #checkPending(segmentAge: SegmentAge): Promise<void> {
    for (const partition of this.#pending) {
      const { log, replica } = partition;
      const { retentionMs } = log.config;
      const confirmed = await this.#confirm(partition, segmentAge);
      // Leadership, config and log may have changed while the files were read.
      const offset = Math.min(confirmed, this.#expiredByHeaders(partition));
      const isDue = offset > log.logStartOffset && log.config.retentionMs === retentionMs;
      if (isDue) replica.proposeLogStart(offset);
      this.#pending.delete(partition);
    }
  }

  /** The offset below which all records have expired. */
  async #confirm(partition: Partition, segmentAge: SegmentAge): Promise<Offset> {
    const { clock, logger } = this.#options;
    const cutoffMs = clock.wallMs() - partition.log.config.retentionMs;
    const kept = this.#kept.get(partition);
    let confirmed = 0;
    for (const segment of partition.log.segmentsBelow(this.#expiredByHeaders(partition))) {
      const { path } = segment;
      if (kept?.path === path && kept.timestamp >= cutoffMs) break;
      try {
        const timestamp = await segmentAge(segment, cutoffMs);
        if (timestamp >= cutoffMs) {
          this.#kept.set(partition, { path, timestamp });
          break;
        }
      } catch (error) {
        const { message } = error as Error;
        logger.info({ path, error: message }, 'retention cannot read a segment and will retry');
        break;
      }
      confirmed = segment.nextOffset;
    }
    return confirmed;
  }

  #expiredByHeaders({ log, replica, failure }: Partition): Offset {
    if (!replica.isServing || failure !== null) return 0;
    return log.applyRetention(this.#options.clock.wallMs(), replica.highWatermark) ?? 0;
  }
}
