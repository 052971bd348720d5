/** The transaction coordinators of one shard, and the operations that span them. Shard thread. */
import { type PartitionKey, TRANSACTIONS_TOPIC } from '../base/partition-key.js';
import type { CoordinatorLog } from '../coordinator/coordinator-log.js';
import { CoordinatorHost, type HostOptions } from '../coordinator/host.js';
import { DEFAULT_RUNTIME_TUNING } from '../coordinator/limits.js';
import { CoordinatorRuntime } from '../coordinator/runtime.js';
import type { MarkerSender } from './marker-sender.js';
import {
  type TransactionDependencies,
  TransactionStateMachine,
} from './transaction-state-machine.js';
import type { Change } from './transaction-store.js';
import type {
  ListedTransaction,
  Respond,
  Transaction,
  TransactionCalls,
  TransactionError,
  TransactionFilter,
  TransactionStats,
} from './transaction-types.js';
import { isOpen } from './transitions.js';

type Coordinator = { readonly runtime: CoordinatorRuntime<Change, TransactionStateMachine> };
type Options = HostOptions & TransactionDependencies & { readonly markers: MarkerSender };
type Methods = {
  [M in keyof TransactionCalls]: (
    request: TransactionCalls[M][0],
    done: Respond<TransactionCalls[M][1]>,
  ) => void;
};

export class TransactionHost extends CoordinatorHost<Coordinator> {
  readonly #options: Options;

  constructor(options: Options) {
    const create = (log: CoordinatorLog): Coordinator => ({
      runtime: new CoordinatorRuntime<Change, TransactionStateMachine>({
        log,
        clock: options.clock,
        tuning: DEFAULT_RUNTIME_TUNING,
        createMachine: (context, leaderEpoch) =>
          new TransactionStateMachine(context, leaderEpoch, options),
      }),
    });
    super({ name: 'transaction coordinator', topic: TRANSACTIONS_TOPIC, create }, options);
    this.#options = options;
  }

  call<M extends keyof TransactionCalls>(
    key: PartitionKey,
    method: M,
    request: TransactionCalls[M][0],
    done: Respond<TransactionCalls[M][1]>,
  ): void {
    const runtime = this.find(key)?.runtime;
    if (runtime === undefined) return done('NOT_COORDINATOR');
    const machine: Methods | null = runtime.active;
    if (machine === null) return done('COORDINATOR_LOAD_IN_PROGRESS');
    runtime.serve(done, 'COORDINATOR_NOT_AVAILABLE', (respond) =>
      machine[method](request, respond),
    );
  }

  list(filter: TransactionFilter): ListedTransaction[] | TransactionError {
    if (this.coordinators().some(({ runtime }) => runtime.state === 'loading')) {
      return 'COORDINATOR_LOAD_IN_PROGRESS';
    }
    const states = new Set(filter.states);
    const producerIds = new Set(filter.producerIds);
    const nowMs = this.#options.clock.wallMs();
    const listed: ListedTransaction[] = [];
    for (const [transactionalId, { state, producerId, startedAtMs }] of this.#transactions()) {
      if (states.size > 0 && !states.has(state)) continue;
      if (producerIds.size > 0 && !producerIds.has(producerId)) continue;
      if (filter.olderThanMs >= 0 && nowMs - startedAtMs <= filter.olderThanMs) continue;
      listed.push({ transactionalId, producerId, transactionState: state });
    }
    return listed;
  }

  stats(): TransactionStats {
    const { counts, markers } = this.#options;
    const stats = { ...counts, ids: 0, open: 0, pendingMarkers: markers.pending };
    for (const [, transaction] of this.#transactions()) {
      stats.ids++;
      if (isOpen(transaction)) stats.open++;
    }
    return stats;
  }

  *#transactions(): Generator<[string, Transaction]> {
    for (const { runtime } of this.coordinators()) {
      yield* runtime.active?.byId ?? [];
    }
  }
}
