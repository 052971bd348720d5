/**
 * The interface of a partition for the service layer and coordinators, on this shard or another.
 * Results use callbacks, so a local call completes synchronously and allocates no promise.
 */
import type { LogRange } from '../log/log-types.js';
import type { PartitionKey } from '../base/partition-key.js';
import type { LeaderEpoch, NodeId, Offset, WallMs } from '../base/units.js';
import type { AbortedTransaction } from '../records/transaction-marker.js';

/** Each front end maps these to its own error codes. */
export type PartitionError =
  | 'UNKNOWN_PARTITION'
  /** Definite: this replica is not the leader, and nothing was appended. */
  | 'NOT_LEADER'
  /** Indefinite: leadership was lost after the append, and the batch may still commit. */
  | 'LEADER_LOST'
  | 'FENCED_LEADER_EPOCH'
  | 'UNKNOWN_LEADER_EPOCH'
  | 'OFFSET_OUT_OF_RANGE'
  | 'OFFSET_NOT_AVAILABLE'
  | 'CORRUPT_MESSAGE'
  | 'INVALID_RECORD'
  | 'INVALID_TIMESTAMP'
  | 'INTERNAL_TOPIC'
  | 'NOT_DELETABLE'
  | 'INVALID_ACKS'
  | 'MESSAGE_TOO_LARGE'
  | 'UNSUPPORTED_FOR_MESSAGE_FORMAT'
  | 'OUT_OF_ORDER_SEQUENCE_NUMBER'
  | 'INVALID_PRODUCER_EPOCH'
  | 'INVALID_TXN_STATE'
  | 'TRANSACTION_COORDINATOR_FENCED'
  | 'INVALID_PRODUCER_ID_MAPPING'
  | 'CONCURRENT_TRANSACTIONS'
  | 'TRANSACTION_ABORTABLE'
  | 'TRANSACTIONAL_ID_AUTHORIZATION_FAILED'
  | 'TOPIC_AUTHORIZATION_FAILED'
  | 'CLUSTER_AUTHORIZATION_FAILED'
  | 'NOT_ENOUGH_REPLICAS'
  | 'TIMED_OUT'
  /** Definite: a queue is at its size limit, or a subscription at its length limit. */
  | 'QUEUE_FULL'
  | 'STORAGE_FULL'
  | 'STORAGE_FAILED';

/** What a produce waits for: nothing (0), the leader (1) or a majority (-1). */
export type Acks = 0 | 1 | -1;

export type ProduceOptions = {
  readonly acks: Acks;
  /** After this the result is TIMED_OUT, which is indefinite. */
  readonly timeoutMs: number;
  /** The broker's own write: allowed in internal topics, and exempt from other topics' limits. */
  readonly isInternal?: boolean;
  /** Scheduled messages: allowed in holding topics. Unlike `isInternal`, it can be forwarded. */
  readonly isHeld?: boolean;
  /** For a forwarded write: sequences it even at a local leader, so it survives a failover. */
  readonly isIdempotent?: boolean;
  /** Required for a client's transactional batch. */
  readonly transaction?: ProduceTransaction | undefined;
};

export type ProduceTransaction = {
  readonly transactionalId: string;
  /** Transaction version 2: the write itself adds the partition to the transaction (KIP-890). */
  readonly isImplicitAdd: boolean;
};

export type TransactionalProducer = ProduceTransaction & {
  readonly producerId: number;
  readonly producerEpoch: number;
};

export type TransactionCheck = TransactionalProducer & {
  readonly group: PartitionKey;
  readonly topic: string;
  readonly timeoutMs: number;
};

/** Asks the coordinator whether the partition is in the producer's ongoing transaction. */
export type TransactionVerifier = (
  check: TransactionCheck,
  done: (refusal: { readonly error: PartitionError; readonly message: string } | null) => void,
) => void;

export type TransactionMarker = {
  readonly producerId: number;
  readonly producerEpoch: number;
  readonly coordinatorEpoch: number;
  readonly isCommit: boolean;
  /** Transaction version 2: `producerEpoch` is above that of the transaction's batches. */
  readonly isEpochBumped: boolean;
  /**
   * Identifies the decision: the same on a retry, and strictly increasing per producer within a
   * coordinator epoch. An operator's abort has none.
   */
  readonly decidedAtMs?: WallMs | undefined;
};

export type ProduceOutcome = {
  readonly error: PartitionError | null;
  /** First offset of the batch; -1 with an error. A duplicate gets its original offset. */
  readonly baseOffset: Offset;
  /** Broker's time when the topic uses LogAppendTime, else -1. */
  readonly logAppendTimeMs: WallMs;
  readonly logStartOffset: Offset;
  /** Details for the user, if the code is not enough. */
  readonly message: string | null;
};

/** The rack of a consumer that may fetch from followers (KIP-392). */
export type ClientRack = {
  /** This node is in the rack. */
  readonly isLocal: boolean;
  /** The unfenced nodes in the rack. */
  readonly nodeIds: readonly NodeId[];
};

export type FetchRequest = {
  readonly offset: Offset;
  readonly maxBytes: number;
  /** The first batch of a response is sent even if it exceeds `maxBytes` (KIP-74). */
  readonly isFirst: boolean;
  /** The leader epoch that the client knows, or -1. */
  readonly currentLeaderEpoch: LeaderEpoch | -1;
  /**
   * Skips the empty batch that may end a compacted prefix, if later batches are readable. kafkajs
   * never advances past a response without records. Streams count its bytes, so they do not skip.
   */
  readonly isEmptyBatchSkipped?: boolean | undefined;
  /** Without a rack, only the leader serves the fetch. */
  readonly rack?: ClientRack | undefined;
  /** Reads only below the last stable offset, and lists the aborted transactions. */
  readonly isReadCommitted?: boolean | undefined;
};

/** Bytes to send: a range of a segment of this shard, or bytes that came from another shard. */
export type FetchData =
  | { readonly kind: 'range'; readonly range: LogRange }
  | { readonly kind: 'bytes'; readonly bytes: Uint8Array; readonly nextOffset: Offset };

export type FetchOutcome = {
  readonly error: PartitionError | null;
  readonly highWatermark: Offset;
  readonly lastStableOffset: Offset;
  readonly logStartOffset: Offset;
  /** Whole batches from the one that holds the wanted offset; null when there is none yet. */
  readonly data: FetchData | null;
  /** With `isReadCommitted`, the aborted transactions that overlap `data`, if any. */
  readonly aborted?: readonly AbortedTransaction[];
  /** Set if the fetch offset lies in the compacted prefix, whose bytes it identifies. */
  readonly prefixFingerprint?: string;
  /** The node that the client should fetch from instead. */
  readonly readReplica?: NodeId;
};

/** Whole batches from the one that holds `offset` up to `endOffset`; null: the high watermark. */
export type ExtentRequest = {
  readonly offset: Offset;
  readonly endOffset: Offset | null;
  /** Ends at the last stable offset at the latest. */
  readonly isReadCommitted?: boolean | undefined;
};

/** The offsets and total size of the requested batches. */
export type Extent = {
  readonly error: PartitionError | null;
  /** Base offset of the first batch. `nextOffset` is the exclusive end of the last one. */
  readonly firstOffset: Offset;
  readonly nextOffset: Offset;
  readonly bytes: number;
  readonly highWatermark: Offset;
  /** Nodes without transactions omit it. */
  readonly lastStableOffset?: Offset;
  /** Set for a compacted log. Bytes below `endOffset` differ by replica and over time. */
  readonly prefix?: { readonly fingerprint: string; readonly endOffset: Offset };
  readonly logStartOffset: Offset;
  readonly leaderEpoch: LeaderEpoch | -1;
};

/** A ListOffsets lookup. */
export type OffsetQuery = { readonly isReadCommitted?: boolean } & (
  | { readonly kind: 'earliest' }
  | { readonly kind: 'latest' }
  // `fromOffset` continues a search after a batch that held no match.
  | { readonly kind: 'max-timestamp'; readonly fromOffset?: Offset }
  | { readonly kind: 'timestamp'; readonly timestampMs: WallMs; readonly fromOffset?: Offset }
);

export type OffsetResult = {
  readonly error: PartitionError | null;
  readonly offset: Offset;
  readonly timestampMs: WallMs;
  readonly leaderEpoch: LeaderEpoch | -1;
  /** Only the batch header was used: the records from `offset` on have to be searched. */
  readonly isRough?: true;
};

export type EpochEndResult = {
  readonly error: PartitionError | null;
  readonly leaderEpoch: LeaderEpoch | -1;
  readonly endOffset: Offset;
};

export type DeleteOutcome = {
  readonly error: PartitionError | null;
  /** First offset that clients still see; -1 with an error. */
  readonly logStartOffset: Offset;
};

/** An idempotent producer as of its newest batch, committed or not. */
export type ProducerStatus = {
  readonly producerId: number;
  readonly producerEpoch: number;
  readonly lastSequence: number;
  readonly lastTimestamp: WallMs;
  /** Of its last marker, or -1. */
  readonly coordinatorEpoch: number;
  /** The first offset of its open transaction, or -1. */
  readonly currentTxnStartOffset: Offset;
};

export type ProducersResult = {
  readonly error: PartitionError | null;
  readonly producers: readonly ProducerStatus[];
};

/** The state of the local replica, for status and metrics. */
export type ReplicaStatus = {
  readonly group: PartitionKey;
  readonly topic: string;
  readonly role: string;
  readonly leaderId: NodeId;
  readonly leaderEpoch: LeaderEpoch;
  readonly isServing: boolean;
  readonly inSync: readonly NodeId[];
  readonly logStartOffset: Offset;
  readonly highWatermark: Offset;
  readonly lastStableOffset: Offset;
  /** The age of the oldest open transaction, or 0. */
  readonly openTransactionMs: number;
  readonly logEndOffset: Offset;
  /** Size of the local segments. */
  readonly logBytes: number;
  /** Pending requests, bounded by PARTITION_PRODUCES_MAX and PARTITION_POLLS_MAX. */
  readonly openProduces: number;
  readonly openPolls: number;
  /** The Raft group is quiescent. */
  readonly isQuiet: boolean;
  /** Base offset of a batch known to be corrupt on this node, or -1. */
  readonly damagedFrom: Offset;
  /** On a leader, the followers that commits need and that have no space to catch up. */
  readonly blockedBy?: readonly NodeId[];
  readonly failure: string | null;
};

export type PartitionAccess = {
  /**
   * Validates and appends a batch, and responds per `acks`. `bytes` is valid during the call only.
   */
  produce(
    bytes: Uint8Array,
    start: number,
    length: number,
    options: ProduceOptions,
    done: (outcome: ProduceOutcome) => void,
  ): void;
  fetch(request: FetchRequest, done: (outcome: FetchOutcome) => void): void;
  extent(request: ExtentRequest, done: (extent: Extent) => void): void;
  /**
   * Calls `wake` once, possibly at once, when the high watermark exceeds `offset` or leadership
   * changes. With -1 it waits for the leader to start serving. Returns a cancel function. A
   * follower wakes at once, unless `isFollowerAllowed`. With `isReadCommitted`, the last stable
   * offset takes the place of the high watermark.
   */
  onAdvance(
    offset: Offset,
    wake: () => void,
    isFollowerAllowed?: boolean,
    isReadCommitted?: boolean,
  ): () => void;
  offsetFor(
    query: OffsetQuery,
    currentLeaderEpoch: LeaderEpoch | -1,
    done: (result: OffsetResult) => void,
  ): void;
  epochEnd(
    leaderEpoch: LeaderEpoch,
    currentLeaderEpoch: LeaderEpoch | -1,
    done: (result: EpochEndResult) => void,
  ): void;
  /**
   * Starts a leadership transfer. False if this replica is not the leader or `to` is ineligible.
   */
  handOver(to: NodeId, done: (isTransferring: boolean) => void): void;
};

/** A partition with a replica on this node. */
export type LocalPartition = PartitionAccess & {
  /**
   * Moves the log start to `before`, or to the high watermark for -1. Leader only. A batch that
   * spans the offset stays on disk.
   */
  deleteRecords(
    before: Offset | -1,
    timeoutMs: number,
    done: (outcome: DeleteOutcome) => void,
  ): void;
  /** Ends a transaction, and responds once the marker is committed. Safe to retry. */
  appendMarker(
    marker: TransactionMarker,
    timeoutMs: number,
    done: (outcome: ProduceOutcome) => void,
  ): void;
  /** The idempotent producers that this replica knows. Works on followers too. */
  describeProducers(done: (result: ProducersResult) => void): void;
};

export const noProducers: ProducersResult = { error: 'NOT_LEADER', producers: [] };

export function deleteFailure(error: PartitionError): DeleteOutcome {
  return { error, logStartOffset: -1 };
}

export function produceFailure(error: PartitionError, message: string | null): ProduceOutcome {
  return { error, baseOffset: -1, logAppendTimeMs: -1, logStartOffset: -1, message };
}

export function fetchFailure(error: PartitionError): FetchOutcome {
  return { error, highWatermark: -1, lastStableOffset: -1, logStartOffset: -1, data: null };
}

export function fetchRedirect(
  readReplica: NodeId,
  logStartOffset: Offset,
  highWatermark: Offset,
  lastStableOffset = highWatermark,
): FetchOutcome {
  return { error: null, highWatermark, lastStableOffset, logStartOffset, data: null, readReplica };
}

export function extentFailure(error: PartitionError): Extent {
  return {
    error,
    firstOffset: -1,
    nextOffset: -1,
    bytes: 0,
    highWatermark: -1,
    logStartOffset: -1,
    leaderEpoch: -1,
  };
}

/** The result on a replica that is not the leader. */
export const noOffset: OffsetResult = {
  error: 'NOT_LEADER',
  offset: -1,
  timestampMs: -1,
  leaderEpoch: -1,
};
export const noEpochEnd: EpochEndResult = { error: 'NOT_LEADER', leaderEpoch: -1, endOffset: -1 };

/** A partition that this broker does not hold. */
export const absentPartition: LocalPartition = {
  produce: (_bytes, _start, _length, _options, done) => done(produceFailure('NOT_LEADER', null)),
  fetch: (_request, done) => done(fetchFailure('NOT_LEADER')),
  extent: (_request, done) => done(extentFailure('NOT_LEADER')),
  onAdvance: (_offset, wake) => {
    wake();
    return () => {};
  },
  offsetFor: (_query, _epoch, done) => done(noOffset),
  epochEnd: (_leaderEpoch, _epoch, done) => done(noEpochEnd),
  handOver: (_to, done) => done(false),
  deleteRecords: (_before, _timeoutMs, done) => done(deleteFailure('NOT_LEADER')),
  appendMarker: (_marker, _timeoutMs, done) => done(produceFailure('NOT_LEADER', null)),
  describeProducers: (done) => done(noProducers),
};
