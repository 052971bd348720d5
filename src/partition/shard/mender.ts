/**
 * Brings a follower's damaged batches back from the leader, and nothing but them. Promises: what is
 * sound stays where it is; the replica keeps its vote and its place among those in sync, for it
 * knows exactly which bytes it lacks; only what cannot be mended so is given up from there on and
 * fetched again. Shard thread.
 *
 *  the leader's answer …                    | what is done
 *  -----------------------------------------|--------------------------------------------------
 *  holds the batches                        | written in place, and looked at again
 *  does not come, or is damaged at the      | asked again: a leader finds its own damage, too,
 *    same place                             |   and hands over
 *  holds something else, or has no such     |
 *    offset any more                        | given up from there on
 *  (is not asked for, since the batch was   |
 *    not committed, as far as known)        | after UNCOMMITTED_MS_MAX the same
 */
import type { Clock } from '../../base/clock.js';
import { LograftError } from '../../base/errors.js';
import type { GroupKey } from '../../base/group.js';
import type { MonotonicMs, Offset } from '../../base/units.js';
import type { Repairs } from '../../observability/repairs.js';
import type { Partition } from '../partition.js';

/**
 * Asks the partition's leader, wherever it is, for committed batches: whole ones from `offset` on,
 * at least one. `done` gets null when there is no answer, and no bytes when the leader has none.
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
  /** Without it every damaged replica gives up what lies behind the damage. */
  readonly readFromLeader?: ReadFromLeader | undefined;
  /** The batches are as they were. */
  readonly onMended: (partition: Partition) => void;
  /** Nothing from the batch at `from` on is to be believed. */
  readonly onGivenUp: (partition: Partition, from: Offset) => void;
};

/** More than one batch, since damage comes by sectors; few enough for one message. */
const MEND_BYTES = 256 << 10;
const ASK_AGAIN_MS = 500;
/** A replica that was just opened hears soon how far its log is committed. */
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

  /** The partition was closed, or leads: whatever comes for it is not wanted. */
  forget(partition: Partition): void {
    this.#cases.delete(partition);
  }

  /** Each tick, for a follower with damage in the batch at `from`. */
  mend(partition: Partition, from: Offset): void {
    const { clock, readFromLeader } = this.#options;
    const { log, replica, group } = partition;
    // It is not known yet where the damage begins.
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
      // The disk takes nothing: the log has noted it, and this replica stops.
      if (!(error instanceof LograftError)) throw error;
    }
  }

  #giveUp(partition: Partition, from: Offset): void {
    this.#cases.delete(partition);
    this.#options.onGivenUp(partition, from);
  }
}
