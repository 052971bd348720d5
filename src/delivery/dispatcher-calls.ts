/**
 * The requests that a dispatcher serves, each for one partition of one subscription. They are plain
 * values, because they cross threads and nodes. A change is committed before its response.
 */
import type { PartitionKey } from '../base/partition-key.js';
import type { NodeId, Offset, WallMs } from '../base/units.js';
import type { LatencyCounts } from './ack-latency.js';
import type { Requester } from './moves/mover-port.js';
import type { SubscriptionId } from './subscription.js';
import type { TraceConsumer } from '../base/trace-types.js';

export type SubscriptionPartition = PartitionKey & { readonly subscriptionId: SubscriptionId };

export type OwnerProcess = {
  readonly nodeId: NodeId;
  readonly incarnation: string;
  /** The applied offset of an image in which it is unfenced. Older images cannot end its leases. */
  readonly metadataOffset: Offset;
};

export type LeaseOwner = {
  /** Random, and unique in the cluster. */
  readonly consumerId: string;
  /** The leases end when this process is fenced or restarts. Null: only at their deadline. */
  readonly process: OwnerProcess | null;
};

/** Leases on consecutive offsets. */
export type LeaseRun = {
  readonly baseOffset: Offset;
  readonly count: number;
  /** 1 for the first delivery. */
  readonly attempt: number;
  /** A seek starts a new generation, in which attempts start again. */
  readonly generation: number;
};

export type Disposition =
  | { readonly kind: 'ack' }
  /** Without `delayMs`, the policy's retry delay applies. */
  | { readonly kind: 'release'; readonly delayMs: number | null; readonly detail: string | null }
  | { readonly kind: 'reject'; readonly detail: string | null }
  /** The message never reached its consumer, so the lease does not count as an attempt. */
  | { readonly kind: 'return' }
  /** Retention or compaction has removed the record. */
  | { readonly kind: 'drop' }
  | { readonly kind: 'extend'; readonly leaseMs: number };

/** `stale`: the lease has ended. `foreign`: another consumer holds it. */
export type SettleOutcome = 'ok' | 'stale' | 'foreign';

/** Marks the long poll of a consumer that asks again at once if it has credit left. */
export type Turn = {
  /** Lower priorities get only what the higher ones have no credit for. */
  readonly priority: number;
  /** It has had credit since this time, so it may get messages that have just expired. */
  readonly readySinceMs: WallMs;
};

export type LeaseRequest = {
  readonly owner: LeaseOwner;
  /** For the history of a traced topic. */
  readonly consumer?: TraceConsumer;
  /** 0 leases nothing, and responds once something is available. */
  readonly countMax: number;
  /** The first message is leased whatever its size. */
  readonly bytesMax: number;
  /** Null for no deadline, which needs an owner with a process. */
  readonly leaseMs: number | null;
  /** With 0, the dispatcher still looks at the log once. */
  readonly waitMs: number;
  readonly turn?: Turn;
  /** A JMS selector. Other messages stay available. */
  readonly selector?: string;
};

export type Leased = {
  /** In delivery order. */
  readonly runs: readonly LeaseRun[];
  readonly deadlineMs: WallMs | null;
  readonly hasMore: boolean;
  /** Message groups belong to the consumer, so it has to give them up with a sync. */
  readonly hasGroups?: true;
  /** Its selector or the subscription's filter has thrown, so the consumer has to end. */
  readonly isSelectorFailed?: true;
};

export type SettleRequest = {
  readonly consumerId: string;
  readonly items: readonly { readonly run: LeaseRun; readonly disposition: Disposition }[];
  /** An earlier attempt had an indefinite result, so an ack of a settled message succeeds. */
  readonly isRetry: boolean;
};

/** Ends the owner's waiting requests, and returns the leases that it does not list. */
export type SyncRequest = {
  readonly consumerId: string;
  readonly held: readonly LeaseRun[];
  /** Delivered, but no longer held. These count as attempts, and are released without a delay. */
  readonly abandoned: readonly LeaseRun[];
  /** Otherwise each of its message groups is free as soon as its leases have ended. */
  readonly keepsGroups?: boolean;
};

export type ConsumerLeases = { readonly consumerId: string; readonly runs: readonly LeaseRun[] };

export type MessageState =
  | 'scheduled'
  | 'available'
  | 'leased'
  | 'retrying'
  | 'dead-lettering'
  | 'settled'
  | 'skipped';

export type MessageStatus = {
  readonly offset: Offset;
  readonly state: MessageState;
  readonly attempts: number;
  /** The due time, the time of the retry, or the lease's deadline. */
  readonly untilMs: WallMs | null;
};

/** Totals since the subscription was created. They are replicated. */
export type DeliveryTotals = {
  readonly delivered: number;
  readonly redelivered: number;
  readonly acked: number;
  readonly deadLettered: number;
  /** Rejected or exhausted, without a dead-letter topic. */
  readonly discarded: number;
  /** Expired, without a dead-letter topic. */
  readonly expired: number;
  /** Removed by a length limit, a purge, a cancellation or retention. */
  readonly dropped: number;
  readonly filtered: number;
  readonly duplicates: number;
};

export type DeliveryStats = {
  /** Everything below is settled. */
  readonly floor: Offset;
  readonly available: number;
  readonly scheduled: number;
  readonly leased: number;
  readonly retrying: number;
  readonly deadLettering: number;
  readonly oldestAtMs: WallMs | null;
  /** The tracked state is at its cap, so no new messages are taken. */
  readonly isStateFull: boolean;
  /** Why dead letters cannot be moved at the moment. */
  readonly moveRefusal: string | null;
  readonly totals: DeliveryTotals;
};

/** A consumer's leases, and the one that it has held longest. */
export type Holder = {
  readonly consumerId: string;
  /** Null for a pull consumer. */
  readonly nodeId: NodeId | null;
  readonly count: number;
  readonly offset: Offset;
  /** 0 for a lease that an earlier dispatcher granted. */
  readonly heldMs: number;
};

/** `dispatcher/ledger.ts` explains the counts. */
export type PartitionAudit = DeliveryStats & {
  readonly logStartOffset: Offset;
  readonly endOffset: Offset;
  readonly stored: number;
  readonly replayed: number;
  readonly skipped: number;
  readonly bypassed: number;
  readonly truncated: number;
  readonly deletedUnread: number;
  readonly latency: LatencyCounts;
  /** Longest held first, and at most 16. */
  readonly holders: readonly Holder[];
  /** The unsettled message with the most deliveries, if it has had several. */
  readonly mostAttempted: { readonly offset: Offset; readonly attempts: number } | null;
};

export type DispatcherCalls = {
  /** Commits the initial state if there is none. Any other call does that too. */
  open: [null, null];
  lease: [LeaseRequest, Leased];
  /** One outcome per item. An item applies to all of its run or to none. */
  settle: [SettleRequest, readonly SettleOutcome[]];
  sync: [SyncRequest, { readonly lost: readonly LeaseRun[] }];
  /** Acknowledges all of the leases, or else none. `isRetry` is as for `settle`. */
  ackAll: [{ readonly leases: readonly ConsumerLeases[]; readonly isRetry: boolean }, boolean];
  /** Transfers all of the leases to an atomic commit, or else none. */
  prepareAcks: [{ readonly token: string; readonly leases: readonly ConsumerLeases[] }, boolean];
  /** Acknowledges the leases that the commit holds. */
  commitAcks: [{ readonly token: string }, null];
  stats: [null, DeliveryStats];
  audit: [null, PartitionAudit];
  list: [{ readonly state: MessageState; readonly countMax: number }, readonly MessageStatus[]];
  inspect: [{ readonly offsets: readonly Offset[] }, readonly (MessageStatus | null)[]];
  /**
   * Settles a scheduled, available or retrying message, and returns its previous status.
   * `isRefused`: too many cancelled messages have not come due yet.
   */
  cancel: [{ readonly offset: Offset }, (MessageStatus & { readonly isRefused?: true }) | null];
  /** Settles everything that is not leased. */
  purge: [null, { readonly count: number }];
  /** Ends all leases. Everything below the offset is settled, and the rest is delivered again. */
  seek: [{ readonly offset: Offset }, null];
  /** Moves available messages to `topic`, or else to the topic that each came from. */
  redrive: [
    { readonly countMax: number; readonly topic: string | null; readonly requester: Requester },
    { readonly count: number; readonly refusedCount: number; readonly refusal: string | null },
  ];
};

/** `UNAVAILABLE` changed nothing. After `INDEFINITE` the change may still commit. */
export type DispatcherError = 'UNAVAILABLE' | 'INDEFINITE' | 'UNKNOWN_SUBSCRIPTION';

/** Returns a function that ends a long poll. `done` runs exactly once. */
export type CallDispatcher = <M extends keyof DispatcherCalls>(
  method: M,
  target: SubscriptionPartition,
  request: DispatcherCalls[M][0],
  done: (response: DispatcherCalls[M][1] | DispatcherError) => void,
) => () => void;
