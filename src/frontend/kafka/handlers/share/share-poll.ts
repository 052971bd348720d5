/**
 * The wait of one ShareFetch. It ends once a partition has leases or an error, when `maxWaitMs`
 * expires, or when the session closes. It asks for at most `maxRecords` at a time.
 */
import type { CancelTimer } from '../../../../base/clock.js';
import { gather } from '../../../../service/gather.js';
import type { ShardService } from '../../../../service/service.js';
import type { Budget } from './leased-batches.js';
import type { PartitionResults } from './partition-results.js';
import type { SharePartition } from './share-partition.js';
import type { ShareSession } from './share-session.js';

/** After this the poll goes on without a slow dispatcher. Its leases go into a later response. */
const LEASE_WAIT_MS = 500;

type Options = {
  readonly context: ShardService;
  readonly session: ShareSession;
  readonly budget: Readonly<Budget>;
  readonly results: PartitionResults;
  readonly onUrgentRequest: Set<() => void>;
  /** Gets the partitions that have unsent leases. */
  readonly done: (partitions: SharePartition[]) => void;
};

export class SharePoll {
  readonly #options: Options;
  #cancelWait: CancelTimer | null = null;
  #cancelPause: CancelTimer | null = null;
  #isExpired = false;
  #isLeasing = false;
  #hasLeased = false;

  constructor(options: Options) {
    this.#options = options;
  }

  start(waitMs: number): void {
    const { context, session, onUrgentRequest } = this.#options;
    session.onChange = this.#step;
    onUrgentRequest.add(this.#expire);
    if (waitMs > 0) this.#cancelWait = context.clock.after(waitMs, this.#expire);
    else this.#isExpired = true;
    this.#step();
  }

  readonly #expire = (): void => {
    this.#isExpired = true;
    this.#step();
  };

  readonly #step = (): void => {
    if (this.#isLeasing) return;
    const { context, session, results } = this.#options;
    this.#cancelPause?.();
    if (session.isClosed) return this.#end([]);
    const usable = session.resolve((key, error) => {
      results.set(key, error);
      this.#isExpired = true;
    });
    for (const partition of usable) {
      partition.dropExpired();
      partition.maybeWatch(session.wake);
    }
    // A throttled member acquires nothing, so that the records go to others (KIP-219).
    const pauseMs = context.quota.pauseMs('fetch');
    if (pauseMs > 0) this.#cancelPause = context.clock.after(pauseMs, this.#step);
    const allowed = pauseMs > 0 ? [] : usable;
    const leased = allowed.filter(({ unsent }) => unsent.length > 0);
    if (leased.length > 0 || (this.#isExpired && this.#hasLeased)) return this.#end(leased);
    const ready = allowed.filter(
      ({ supply, leases }) => supply !== 'drained' && !leases?.isLeasing,
    );
    if (ready.length > 0) this.#lease(ready);
    else if (this.#isExpired) this.#end([]);
  };

  /** Partitions with a backlog take turns, because long runs cost the least. Others share. */
  #lease(ready: readonly SharePartition[]): void {
    const { context, session, budget } = this.#options;
    const chosen = ready.slice(0, ready[0]?.supply === 'backlog' ? 1 : budget.records);
    const countMax = Math.floor(budget.records / chosen.length);
    const bytesMax = Math.ceil(budget.bytes / chosen.length);
    this.#isLeasing = true;
    this.#hasLeased = true;
    let isWaiting = true;
    const resume = (): void => {
      if (!isWaiting) return;
      isWaiting = false;
      cancelTimer();
      this.#isLeasing = false;
      this.#step();
    };
    const cancelTimer = context.clock.after(LEASE_WAIT_MS, resume);
    gather<SharePartition, void>(
      chosen,
      (partition, done) => {
        session.moveToEnd(partition);
        partition.lease(countMax, bytesMax, () => (isWaiting ? done() : session.wake()));
      },
      resume,
    );
  }

  #end(partitions: SharePartition[]): void {
    const { session, onUrgentRequest, done } = this.#options;
    session.onChange = null;
    onUrgentRequest.delete(this.#expire);
    this.#cancelWait?.();
    this.#cancelPause?.();
    done(partitions);
  }
}
