/**
 * Advances a partition's log start offset, for retention and DeleteRecords. It moves only by a
 * committed control entry, so it never decreases, even after a failover. Runs on the shard thread.
 */
import { LograftError } from '../base/errors.js';
import { isCausedByNoSpace } from '../base/resource-exhaustion.js';
import type { MonotonicMs, Offset } from '../base/units.js';
import type { PartitionLog } from '../log/partition-log.js';
import type { Replica } from '../replication/replica.js';
import { type DeleteOutcome, deleteFailure } from './access.js';
import { Waiters } from './waiters.js';

export type LogStartOptions = {
  readonly log: PartitionLog;
  readonly replica: Replica;
  readonly onMoved: (offset: Offset) => void;
};

export class LogStart {
  readonly #o: LogStartOptions;
  readonly #waiting = new Waiters();
  /** A committed log start that a full disk has prevented from being stored. */
  #due: Offset | null = null;

  constructor(options: LogStartOptions) {
    this.#o = options;
  }

  /** Whether {@link expire} has pending work. */
  get isAwaited(): boolean {
    return this.#due !== null || this.#waiting.size > 0;
  }

  /** `before`: the first offset that stays; -1 for the high watermark. */
  deleteRecords(
    before: Offset | -1,
    deadlineMs: MonotonicMs,
    done: (outcome: DeleteOutcome) => void,
  ): void {
    const { log, replica } = this.#o;
    const { highWatermark } = replica;
    if (!replica.isServing) return done(deleteFailure('NOT_LEADER'));
    if (!log.config.isDeletable) return done(deleteFailure('NOT_DELETABLE'));
    const offset = before === -1 ? highWatermark : before;
    if (offset < 0 || offset > highWatermark) return done(deleteFailure('OFFSET_OUT_OF_RANGE'));
    const succeed = (): void => done({ error: null, logStartOffset: log.logStartOffset });
    if (offset <= log.logStartOffset) return succeed();
    if (!replica.proposeLogStart(offset)) return done(deleteFailure('NOT_LEADER'));
    this.#waiting.add(offset, deadlineMs, (how) => {
      if (how === 'reached') succeed();
      else done(deleteFailure(how === 'timed-out' ? 'TIMED_OUT' : 'LEADER_LOST'));
    });
  }

  /** Applies a committed log start, on the leader and on followers. */
  committed(offset: Offset): void {
    // An earlier, higher offset may still be pending.
    this.#due = Math.max(this.#due ?? offset, offset);
    this.#move();
  }

  /** Times out waiters, and retries a move that failed on a full disk. */
  expire(nowMs: MonotonicMs): void {
    this.#waiting.expire(nowMs);
    this.#move();
  }

  /** Fails all waiters. The next leader may still commit their entries. */
  fail(): void {
    this.#waiting.fail();
  }

  #move(): void {
    const offset = this.#due;
    if (offset === null) return;
    try {
      this.#o.log.setLogStart(offset);
    } catch (error) {
      if (error instanceof LograftError && error.code === 'STORAGE_FULL') return;
      // The log or its WAL has failed, but recovers once there is space.
      if (isCausedByNoSpace(error)) return;
      throw error;
    }
    this.#due = null;
    this.#o.onMoved(offset);
    this.#waiting.advance(this.#o.log.logStartOffset);
  }
}
