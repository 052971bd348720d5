/**
 * Wires a shard's transaction coordinators to clients on any shard of this node, and to partition
 * leaders on any node. Shard thread.
 */
import type { PartitionKey } from '../../base/partition-key.js';
import type { BrokerSettings } from '../../config/settings.js';
import type { HostOptions } from '../../coordinator/host.js';
import { isTopicDeleted } from '../../groups/offsets/topic-identity.js';
import type {
  PartitionError,
  TransactionMarker,
  TransactionVerifier,
} from '../../partition/access.js';
import type { LeaderRpc } from '../../partition/routing/leader-rpc.js';
import type { PartitionRouter } from '../../partition/routing/router.js';
import type { ThreadLink } from '../../partition/routing/thread-link.js';
import { gather } from '../../service/gather.js';
import {
  TRANSACTIONS_DISABLED,
  transactionCoordinatorOf,
  transactionPartition,
} from '../../service/transaction-lookup.js';
import { CALL_TIMEOUT_MS, MARKER_RETRY_MS, MARKER_TIMEOUT_MS } from '../../transactions/limits.js';
import { MarkerSender } from '../../transactions/marker-sender.js';
import { TransactionHost } from '../../transactions/transaction-host.js';
import { ADD_METHOD, MARKERS_METHOD } from '../../transactions/transaction-rpc.js';
import type {
  CallTransaction,
  ListedTransaction,
  Respond,
  TransactionCalls,
  TransactionError,
  TransactionFilter,
} from '../../transactions/transaction-types.js';
import type { MetadataWaiters } from './metadata-waiters.js';
import type { ShardView } from './shard-view.js';

export type ShardTransactionsOptions = {
  readonly hosting: HostOptions;
  readonly settings: BrokerSettings;
  readonly main: ThreadLink;
  /** Links to this node's shards by index, with null for this shard. */
  readonly shards: readonly (ThreadLink | null)[];
  readonly view: ShardView;
  readonly waiters: MetadataWaiters;
  readonly router: PartitionRouter;
  readonly rpc: LeaderRpc;
};

type ShardCall = {
  readonly key: PartitionKey;
  readonly method: keyof TransactionCalls;
  readonly request: TransactionCalls[keyof TransactionCalls][0];
};

export class ShardTransactions {
  readonly host: TransactionHost;
  readonly #options: ShardTransactionsOptions;

  constructor(options: ShardTransactionsOptions) {
    this.#options = options;
    this.host = this.#makeHost();
    options.rpc.register(MARKERS_METHOD, {
      serve: (key, markers, respond): undefined => {
        gather<TransactionMarker, PartitionError | null>(
          markers,
          (marker, done) => this.appendMarker(key, marker, done),
          respond,
        );
      },
    });
    options.rpc.register(ADD_METHOD, {
      serve: (key, request, respond): undefined => {
        this.host.call(key, 'add', request, (result) => {
          respond({ error: typeof result === 'string' ? result : null });
        });
      },
    });
    for (const link of options.shards) {
      link?.onCall('transaction', (payload, respond) => {
        const { key, method, request } = payload as ShardCall;
        this.host.call(key, method, request, respond);
      });
      link?.onCall('list-transactions', (filter, respond) => {
        respond(this.host.list(filter as TransactionFilter));
      });
    }
  }

  readonly call: CallTransaction = (method, request, done) => {
    const { view, shards, router } = this.#options;
    if (request.transactionalId === '') return done('INVALID_REQUEST');
    const key = transactionCoordinatorOf(view.image, view.isCurrent, request.transactionalId);
    if (typeof key === 'string') return done(key);
    const link = shards[router.ownerOf(key)] ?? null;
    if (link === null) this.host.call(key, method, request, done);
    else callLink(link, 'transaction', { key, method, request } satisfies ShardCall, done);
  };

  /** Lists the transactional ids of all shards, or returns the error of one. */
  list(filter: TransactionFilter, done: Respond<ListedTransaction[]>): void {
    const listShard = (link: ThreadLink | null, respond: Respond<ListedTransaction[]>): void => {
      if (link === null) respond(this.host.list(filter));
      else callLink(link, 'list-transactions', filter, respond);
    };
    gather(this.#options.shards, listShard, (lists) => {
      const error = lists.find((list) => typeof list === 'string');
      done(error ?? lists.filter((list) => typeof list !== 'string').flat());
    });
  }

  readonly verify: TransactionVerifier = (check, done) => {
    const { view, rpc } = this.#options;
    const { transactionalId, producerId, producerEpoch, group } = check;
    const key = transactionCoordinatorOf(view.image, view.isCurrent, transactionalId);
    if (typeof key === 'string') return done(refusalOf(key));
    const topic = view.image.topicsById.get(group.topicId);
    if (topic === undefined) return done({ error: 'NOT_LEADER', message: 'the topic is deleted' });
    const partitions = [transactionPartition(topic, group.partition)];
    const isVerifyOnly = !check.isImplicitAdd;
    const request = { transactionalId, producerId, producerEpoch, partitions, isVerifyOnly };
    const timeoutMs = Math.min(check.timeoutMs, CALL_TIMEOUT_MS);
    rpc.call(ADD_METHOD, { key, request, timeoutMs }, (result) => {
      const error = result.error === null ? result.response.error : 'COORDINATOR_NOT_AVAILABLE';
      done(error === null ? null : refusalOf(error));
    });
  };

  /** Appends to this node's replica, and responds after the commit. */
  appendMarker(
    key: PartitionKey,
    marker: TransactionMarker,
    done: (error: PartitionError | null) => void,
  ): void {
    const partition = this.#options.router.access(key);
    partition.appendMarker(marker, MARKER_TIMEOUT_MS, ({ error }) => done(error));
  }

  #makeHost(): TransactionHost {
    const { hosting, settings, main, view, waiters, rpc } = this.#options;
    const markers = new MarkerSender({
      logger: hosting.logger,
      later: hosting.later,
      afterBackoff: (run) => waiters.next(MARKER_RETRY_MS, run),
      isDeleted: (partition) => isTopicDeleted(view.image, partition.topic, partition),
      write: (key, request, done) => {
        rpc.call(MARKERS_METHOD, { key, request, timeoutMs: CALL_TIMEOUT_MS }, (result) => {
          done(result.error === null ? result.response : []);
        });
      },
    });
    return new TransactionHost({
      ...hosting,
      markers,
      counts: { commits: 0, aborts: 0, timeouts: 0 },
      settings: {
        timeoutMsMax: settings['transaction.max.timeout.ms'],
        idExpirationMs: settings['transactional.id.expiration.ms'],
      },
      allocateProducerId: (done) => {
        callLink<number>(main, 'producer-id', null, (id) =>
          done(typeof id === 'string' ? null : id),
        );
      },
    });
  }
}

function callLink<Result>(
  link: ThreadLink,
  name: string,
  payload: unknown,
  done: Respond<Result>,
): void {
  link.call(name, payload, [], (error, result) => {
    done(error === null ? (result as Result) : 'COORDINATOR_NOT_AVAILABLE');
  });
}

/** Translates a coordinator's error to one that producers expect from a partition. */
function refusalOf(error: TransactionError): { error: PartitionError; message: string } {
  switch (error) {
    case TRANSACTIONS_DISABLED.error:
      return TRANSACTIONS_DISABLED;
    case 'PRODUCER_FENCED':
      return { error: 'INVALID_PRODUCER_EPOCH', message: 'the producer has a newer epoch' };
    case 'INVALID_PRODUCER_ID_MAPPING':
      return { error, message: 'the producer id does not belong to the transactional id' };
    case 'TRANSACTION_ABORTABLE':
      return { error, message: 'the partition was not added to the transaction' };
    case 'POLICY_VIOLATION':
      return { error: 'TRANSACTION_ABORTABLE', message: 'too many partitions in transactions' };
    default:
      // As in Kafka: every client retries this error, and none expects a coordinator's.
      return { error: 'NOT_ENOUGH_REPLICAS', message: `cannot verify the transaction: ${error}` };
  }
}
