/** The state of a transactional id, and the requests and responses of its coordinator. */
import type { PartitionKey } from '../base/partition-key.js';
import type { Offset, WallMs } from '../base/units.js';

/** A state's index is its code in the log. */
export const TRANSACTION_STATES = [
  'Empty',
  'Ongoing',
  'PrepareCommit',
  'PrepareAbort',
  'CompleteCommit',
  'CompleteAbort',
] as const;
export type TransactionState = (typeof TRANSACTION_STATES)[number];

/** Named as in the Kafka protocol. */
export const TRANSACTION_ERRORS = [
  'NOT_COORDINATOR',
  'COORDINATOR_NOT_AVAILABLE',
  'COORDINATOR_LOAD_IN_PROGRESS',
  'CONCURRENT_TRANSACTIONS',
  'INVALID_REQUEST',
  'INVALID_TRANSACTION_TIMEOUT',
  'INVALID_PRODUCER_ID_MAPPING',
  'INVALID_TXN_STATE',
  'PRODUCER_FENCED',
  'TRANSACTION_ABORTABLE',
  'TRANSACTIONAL_ID_NOT_FOUND',
  'TRANSACTIONAL_ID_AUTHORIZATION_FAILED',
  'POLICY_VIOLATION',
  'TOPIC_AUTHORIZATION_FAILED',
] as const;
export type TransactionError = (typeof TRANSACTION_ERRORS)[number];

export type Producer = { readonly producerId: number; readonly producerEpoch: number };

export const UNSET = -1;
export const NO_PRODUCER: Producer = { producerId: UNSET, producerEpoch: UNSET };

export type TransactionPartition = PartitionKey & {
  readonly topic: string;
  /** Metadata offset of the topic's creation. It tells a deleted topic from one not yet seen. */
  readonly createdAt: Offset;
};

/** Everything that is stored for a transactional id. */
export type Transaction = Producer & {
  readonly state: TransactionState;
  /** The epoch before the last bump, as long as its holder may still ask for the new one. */
  readonly lastProducerEpoch: number;
  /** The id whose epochs ran out. */
  readonly previousProducerId: number;
  /** The id that takes over once the markers are written. */
  readonly nextProducerId: number;
  /** Whether the last decision bumped the epoch (transaction version 2). */
  readonly isEpochBumped: boolean;
  readonly timeoutMs: number;
  readonly partitions: readonly TransactionPartition[];
  readonly startedAtMs: WallMs;
  /** Invariant: never decreases, and each decision increases it. Markers rely on that. */
  readonly updatedAtMs: WallMs;
};

export type TransactionSettings = {
  /** transaction.max.timeout.ms */
  readonly timeoutMsMax: number;
  /** transactional.id.expiration.ms */
  readonly idExpirationMs: number;
};

type Named = { readonly transactionalId: string };

/** A new producer instance sends {@link NO_PRODUCER}. */
export type InitRequest = Named & Producer & { readonly timeoutMs: number };
export type AddRequest = Named &
  Producer & {
    readonly partitions: readonly TransactionPartition[];
    readonly isVerifyOnly: boolean;
  };
export type EndRequest = Named &
  Producer & { readonly isCommit: boolean; readonly isEpochBumped: boolean };

/** The request of each coordinator method, and its result unless it fails. */
export type TransactionCalls = {
  init: [InitRequest, Producer];
  add: [AddRequest, Producer];
  end: [EndRequest, Producer];
  describe: [Named, Transaction];
};

export type Respond<Result> = (result: Result | TransactionError) => void;

export type CallTransaction = <M extends keyof TransactionCalls>(
  method: M,
  request: TransactionCalls[M][0],
  done: Respond<TransactionCalls[M][1]>,
) => void;

/** An empty list or a negative duration selects everything. */
export type TransactionFilter = {
  readonly states: readonly string[];
  readonly producerIds: readonly number[];
  readonly olderThanMs: number;
};

export type ListedTransaction = Named & {
  readonly producerId: number;
  readonly transactionState: TransactionState;
};

/** Transactions that a shard has decided since it started. Timeouts also count as aborts. */
export type TransactionCounts = { commits: number; aborts: number; timeouts: number };

export type TransactionStats = TransactionCounts & {
  ids: number;
  open: number;
  pendingMarkers: number;
};
