/**
 * The transactional ids of one coordinator and their path to the log. Memory runs ahead of the log
 * and is never rolled back. If the log refuses a write, the newest state is written again, and
 * nothing acts on a state before it has committed.
 *
 * The changes of one event loop iteration share a write. A record holds the whole state of its id,
 * so intermediate states are skipped. Pure.
 */
import { LongKeyMap } from '../base/map-key.js';
import type { StateMachineContext } from '../coordinator/state-machine.js';
import type { Transaction, TransactionError } from './transaction-types.js';

/** Null deletes the id. */
export type Change = readonly [transactionalId: string, transaction: Transaction | null];

type Waiter = (error: TransactionError | null) => void;
type Write = { readonly ids: Set<string>; readonly waiters: Waiter[] };

export type StoreOptions = {
  readonly write: StateMachineContext<Change>['write'];
  readonly later: (run: () => void) => void;
  /** Called once for each state that commits while it is the newest. */
  readonly onCommitted: (transactionalId: string, transaction: Transaction) => void;
};

/** Approximate sizes, without names. */
const ID_BYTES = 100;
const PARTITION_BYTES = 40;

export class TransactionStore {
  readonly #options: StoreOptions;
  readonly #transactions = new LongKeyMap<Transaction>();
  /** The write with the newest state of each id, until it completes. */
  readonly #writes = new Map<string, Write>();
  readonly #failed = new Set<string>();
  #next: Write | null = null;
  #bytes = 0;

  constructor(options: StoreOptions) {
    this.#options = options;
  }

  get byId(): ReadonlyMap<string, Transaction> {
    return this.#transactions;
  }

  get bytes(): number {
    return this.#bytes;
  }

  get hasUnwrittenChanges(): boolean {
    return this.#next !== null || this.#failed.size > 0;
  }

  /** Changes memory only. */
  load(id: string, transaction: Transaction | null): void {
    this.#bytes += sizeOf(id, transaction) - sizeOf(id, this.#transactions.get(id) ?? null);
    if (transaction === null) this.#transactions.delete(id);
    else this.#transactions.set(id, transaction);
  }

  set(id: string, transaction: Transaction | null): void {
    this.load(id, transaction);
    this.#schedule(id);
  }

  /** Waits until the id's present state, or a later one, has committed. */
  whenCommitted(id: string, done: Waiter): void {
    if (this.#failed.has(id)) this.#schedule(id);
    const write = this.#writes.get(id);
    if (write === undefined) done(null);
    else write.waiters.push(done);
  }

  retryFailed(): void {
    for (const id of this.#failed) this.#schedule(id);
  }

  #schedule(id: string): void {
    if (this.#next === null) {
      const write: Write = { ids: new Set(), waiters: [] };
      this.#next = write;
      this.#options.later(() => this.#flush(write));
    }
    this.#next.ids.add(id);
    this.#writes.set(id, this.#next);
    this.#failed.delete(id);
  }

  #flush(write: Write): void {
    this.#next = null;
    const changes = Array.from(write.ids, (id): Change => [id, this.#transactions.get(id) ?? null]);
    this.#options.write(changes, (error) => {
      for (const [id, transaction] of changes) {
        if (this.#writes.get(id) !== write) continue;
        this.#writes.delete(id);
        if (error !== null) this.#failed.add(id);
        else if (transaction !== null) this.#options.onCommitted(id, transaction);
      }
      for (const done of write.waiters) done(error === null ? null : coordinatorError(error));
    });
  }
}

function sizeOf(id: string, transaction: Transaction | null): number {
  if (transaction === null) return 0;
  return ID_BYTES + id.length + transaction.partitions.length * PARTITION_BYTES;
}

function coordinatorError(appendError: string): TransactionError {
  const isDeposed = appendError === 'NOT_LEADER' || appendError === 'LEADER_LOST';
  return isDeposed ? 'NOT_COORDINATOR' : 'COORDINATOR_NOT_AVAILABLE';
}
