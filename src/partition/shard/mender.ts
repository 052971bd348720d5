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
import type { GroupKey } from '../../base/group.js';
import type { MonotonicMs, Offset } from '../../base/units.js';
import type { Repairs } from '../../observability/repairs.js';
import type { Partition } from '../partition.js';

/**
 * Fetches at least one committed batch from the leader, starting at `offset`. `done` receives null
 * without a response, and empty bytes if the leader lacks the offset.
 */
export type ReadFromLeader = (
  group: GroupKey,
  offset: Offset,
  bytesMax: number,
  done: (bytes: Uint8Array | null) => void,
) => void;

export type MenderOptions = {
  readonly clock: Clock;
  readonly repairs: Repairs;
  /** Without it, a corrupt replica is always truncated. */
  readonly readFromLeader?: ReadFromLeader | undefined;
  readonly onMended: (partition: Partition) => void;
  /** Repair in place is impossible: the log must be truncated at `from`. */
  readonly onGivenUp: (partition: Partition, from: Offset) => void;
};

/** A bad sector can span several batches. This still fits one message. */
const MEND_BYTES = 256 << 10;
const ASK_AGAIN_MS = 500;
/** Time for a newly opened replica to learn its high watermark. */
const UNCOMMITTED_MS_MAX = 10_000;

type Case = {
  readonly sinceMs: MonotonicMs;
  askAtMs: MonotonicMs;
  isAsking: boolean;
};

export class Mender {
  readonly #options: MenderOptions;
  readonly #cases = new Map<Partition, Case>();

  constructor(options: MenderOptions) {
    this.#options = options;
  }

  /** Cancels a repair, because the partition was closed or became the leader. */
  forget(partition: Partition): void {
    this.#cases.delete(partition);
  }

  /** Call on every tick for a follower whose batch at `from` is corrupt. */
  mend(partition: Partition, from: Offset): void {
    const { clock, readFromLeader } = this.#options;
    const { log, replica, group } = partition;
    // The scrubber is still locating the start of the corruption.
    if (log.scrub.finding === null) return;
    const nowMs = clock.monotonicMs();
    const work = this.#cases.get(partition) ?? {
      ...{ sinceMs: nowMs, askAtMs: nowMs, isAsking: false },
    };
    this.#cases.set(partition, work);
    if (readFromLeader === undefined) return this.#giveUp(partition, from);
    if (from >= replica.highWatermark) {
      if (nowMs >= work.sinceMs + UNCOMMITTED_MS_MAX) this.#giveUp(partition, from);
      return;
    }
    if (work.isAsking || nowMs < work.askAtMs) return;
    work.isAsking = true;
    work.askAtMs = nowMs + ASK_AGAIN_MS;
    readFromLeader(group, from, MEND_BYTES, (bytes) => {
      work.isAsking = false;
      if (this.#cases.get(partition) === work) this.#take(partition, bytes);
    });
  }

  #take(partition: Partition, bytes: Uint8Array | null): void {
    const { log, replica, topic, group } = partition;
    const { finding } = log.scrub;
    if (bytes === null || finding === null || partition.failure !== null) return;
    try {
      const mended = log.scrub.mend(bytes, replica.highWatermark);
      if (mended.kind === 'unfit') this.#giveUp(partition, finding.offset);
      if (mended.kind === 'mended') {
        this.#cases.delete(partition);
        const detail = `offsets ${finding.offset} to ${mended.nextOffset} from the leader`;
        const { partition: index } = group;
        this.#options.repairs.note({ what: 'batches', detail, topic, partition: index });
        this.#options.onMended(partition);
      }
    } catch (error) {
      // The log has recorded the write failure, which stops this replica.
      if (!(error instanceof LograftError)) throw error;
    }
  }

  #giveUp(partition: Partition, from: Offset): void {
    this.#cases.delete(partition);
    this.#options.onGivenUp(partition, from);
  }
}
