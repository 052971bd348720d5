/**
 * Replaces a follower's corrupt batches with the leader's copies. The replica knows exactly which
 * bytes it lacks, so it keeps its vote and stays in sync. Runs on the shard thread.
 *
 *     the leader returns the batches           overwrite them in place, and verify again
 *     no response, or corrupt there too        retry; a corrupt leader transfers leadership
 *     other batches, or the offset is gone     truncate at the corruption
 *     the batch is not known to be committed   truncate after UNCOMMITTED_MS_MAX
 */
import type { Clock } from '../../base/clock.js';
import { LograftError } from '../../base/errors.js';
import type { PartitionKey } from '../../base/partition-key.js';
import type { MonotonicMs, Offset } from '../../base/units.js';
import type { Repairs } from '../../observability/repairs.js';
import type { Partition } from '../partition.js';

/**
 * Fetches at least one committed batch from the leader, starting at `offset`. `done` receives null
 * without a response, and empty bytes if the leader lacks the offset.
 */
export type ReadFromLeader = (
  group: PartitionKey,
  offset: Offset,
  bytesMax: number,
  done: (bytes: Uint8Array | null) => void,
) => void;

export type BatchRepairerOptions = {
  readonly clock: Clock;
  readonly repairs: Repairs;
  /** Without it, a corrupt replica is always truncated. */
  readonly readFromLeader?: ReadFromLeader | undefined;
  readonly onRepaired: (partition: Partition) => void;
  /** Repair in place is impossible: the log must be truncated at `from`. */
  readonly onUnrepairable: (partition: Partition, from: Offset) => void;
};

/** A bad sector can span several batches. This still fits one message. */
const REPAIR_BYTES = 256 << 10;
const RETRY_DELAY_MS = 500;
/** Time for a newly opened replica to learn its high watermark. */
const UNCOMMITTED_MS_MAX = 10_000;

type Repair = {
  readonly sinceMs: MonotonicMs;
  nextFetchMs: MonotonicMs;
  isFetching: boolean;
};

export class BatchRepairer {
  readonly #options: BatchRepairerOptions;
  readonly #repairs = new Map<Partition, Repair>();

  constructor(options: BatchRepairerOptions) {
    this.#options = options;
  }

  /** Cancels a repair, because the partition was closed or became the leader. */
  forget(partition: Partition): void {
    this.#repairs.delete(partition);
  }

  /** Call on every tick for a follower whose batch at `from` is corrupt. */
  repair(partition: Partition, from: Offset): void {
    const { clock, readFromLeader } = this.#options;
    const { log, replica, group } = partition;
    // The scrubber is still locating the start of the corruption.
    if (log.scrub.finding === null) return;
    const nowMs = clock.monotonicMs();
    const work = this.#repairs.get(partition) ?? {
      sinceMs: nowMs,
      nextFetchMs: nowMs,
      isFetching: false,
    };
    this.#repairs.set(partition, work);
    if (readFromLeader === undefined) return this.#abandon(partition, from);
    if (from >= replica.highWatermark) {
      if (nowMs >= work.sinceMs + UNCOMMITTED_MS_MAX) this.#abandon(partition, from);
      return;
    }
    if (work.isFetching || nowMs < work.nextFetchMs) return;
    work.isFetching = true;
    work.nextFetchMs = nowMs + RETRY_DELAY_MS;
    readFromLeader(group, from, REPAIR_BYTES, (bytes) => {
      work.isFetching = false;
      if (this.#repairs.get(partition) === work) this.#onResponse(partition, bytes);
    });
  }

  #onResponse(partition: Partition, bytes: Uint8Array | null): void {
    const { log, replica, topic, group } = partition;
    const { finding } = log.scrub;
    if (bytes === null || finding === null || partition.failure !== null) return;
    try {
      const result = log.scrub.repair(bytes, replica.highWatermark);
      if (result.kind === 'unfit') this.#abandon(partition, finding.offset);
      if (result.kind === 'repaired') {
        this.#repairs.delete(partition);
        const detail = `offsets ${finding.offset} to ${result.nextOffset} from the leader`;
        const { partition: index } = group;
        this.#options.repairs.record({ what: 'batches', detail, topic, partition: index });
        this.#options.onRepaired(partition);
        partition.repaired(result.nextOffset);
      }
    } catch (error) {
      // The log has recorded the write failure, which stops this replica.
      if (!(error instanceof LograftError)) throw error;
    }
  }

  #abandon(partition: Partition, from: Offset): void {
    this.#repairs.delete(partition);
    this.#options.onUnrepairable(partition, from);
  }
}
