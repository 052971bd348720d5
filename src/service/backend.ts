/**
 * What the broker provides to the service layer, once per thread. A backend knows nothing about
 * sessions; `service.ts` binds it to one and documents each operation.
 */
import type { TimerClock } from '../base/clock.js';
import type { PartitionKey } from '../base/partition-key.js';
import type { NodeId } from '../base/units.js';
import type { Listener } from '../config/listeners.js';
import type { ClusterImage } from '../control/image/image.js';
import type { LeaderTable } from '../control/image/leader-table.js';
import type { ControlOp } from '../control/operations.js';
import type { ConfigEntry } from '../control/image/topic-config.js';
import type {
  ClientContext,
  DeleteGroupResponse,
  DescribedGroup,
  GroupNamed,
  HeartbeatRequest,
  HeartbeatResponse,
  JoinRequest,
  JoinResponse,
  LeaveRequest,
  LeaveResponse,
  ListGroupsRequest,
  ListGroupsResponse,
  OffsetCommitRequest,
  OffsetCommitResponse,
  OffsetDeleteRequest,
  OffsetDeleteResponse,
  OffsetFetchRequest,
  OffsetFetchResponse,
  SyncRequest,
  SyncResponse,
  TxnOffsetCommitRequest,
} from '../groups/group-types.js';
import type {
  ConsumerHeartbeatRequest,
  ConsumerHeartbeatResponse,
  DescribedConsumerGroup,
} from '../groups/consumer/consumer-types.js';
import type { ShareHeartbeatRequest } from '../groups/share/share-heartbeat.js';
import type {
  FetchOutcome,
  FetchRequest,
  LocalPartition,
  PartitionAccess,
  PartitionError,
  TransactionMarker,
} from '../partition/access.js';
import type { LeaderRpc } from '../partition/routing/leader-rpc.js';
import type { RecordAtQuery, BatchSearch } from './record-at.js';
import type { TurnBatches } from '../partition/turn-batches.js';
import type { ReportError } from '../observability/contained-errors.js';
import type { ShardCounters } from '../observability/shard-counters.js';
import type {
  CallTransaction,
  ListedTransaction,
  Respond,
  TransactionFilter,
} from '../transactions/transaction-types.js';
import type { Authorizer } from './access/authorizer.js';
import type { ClusterBackend } from './cluster/cluster-service.js';
import type { Authenticator } from '../security/sasl/authenticator.js';
import type { UsageTable } from '../security/quota/usage-table.js';

/** The broker settings that front ends read. */
export type ServiceSettings = {
  /** auto.create.topics.enable */
  readonly isAutoCreate: boolean;
  /** offsets.topic.num.partitions */
  readonly offsetsPartitions: number;
  /** offsets.topic.replication.factor */
  readonly offsetsReplicationFactor: number;
  /** transaction.state.log.num.partitions */
  readonly transactionsPartitions: number;
  /** transaction.state.log.replication.factor */
  readonly transactionsReplicationFactor: number;
  /** fetch.max.bytes */
  readonly fetchBytesMax: number;
  /** replica.selector.class */
  readonly isRackAware: boolean;
  /** http.v2.commit.plus.one */
  readonly isV2CommitPlusOne: boolean;
  /** Some listener asks for a SASL login. */
  readonly hasSasl: boolean;
  /** The names of this node's listeners that admit anonymous clients. */
  readonly openListeners: readonly string[];
  /** Of the nodes in this node's cluster.yml. */
  readonly configuredListeners: ReadonlyMap<NodeId, readonly Listener[]>;
  /** authorization.enabled */
  readonly hasAuthorization: boolean;
  /** The highest feature level that this version supports. Not configurable. */
  readonly featureLevelMax: number;
};

/** The request and response type of each group coordinator method. */
export type GroupCalls = {
  join: [JoinRequest & ClientContext, JoinResponse];
  sync: [SyncRequest, SyncResponse];
  heartbeat: [HeartbeatRequest, HeartbeatResponse];
  leave: [LeaveRequest, LeaveResponse];
  commitOffsets: [OffsetCommitRequest, OffsetCommitResponse];
  commitTxnOffsets: [TxnOffsetCommitRequest, OffsetCommitResponse];
  fetchOffsets: [OffsetFetchRequest, OffsetFetchResponse];
  deleteOffsets: [OffsetDeleteRequest, OffsetDeleteResponse];
  describe: [GroupNamed, DescribedGroup];
  consumerHeartbeat: [ConsumerHeartbeatRequest & ClientContext, ConsumerHeartbeatResponse];
  describeConsumerGroup: [GroupNamed, DescribedConsumerGroup];
  shareHeartbeat: [ShareHeartbeatRequest, ConsumerHeartbeatResponse];
  describeShareGroup: [GroupNamed, DescribedConsumerGroup];
  /** Both succeed if the share group is empty. The first creates it if it is missing. */
  prepareShareSeek: [GroupNamed, DeleteGroupResponse];
  prepareShareDeletion: [GroupNamed, DeleteGroupResponse];
  deleteGroup: [GroupNamed, DeleteGroupResponse];
};

/** Calls the group's coordinator on any shard; responds null if it is not on this node. */
export type CallGroup = <M extends keyof GroupCalls>(
  method: M,
  groupId: string,
  request: GroupCalls[M][0],
  done: (response: GroupCalls[M][1] | null) => void,
) => void;

export type TransactionBackend = {
  readonly call: CallTransaction;
  list(filter: TransactionFilter, done: Respond<ListedTransaction[]>): void;
  appendMarker(
    key: PartitionKey,
    marker: TransactionMarker,
    done: (error: PartitionError | null) => void,
  ): void;
};

export type Backend = {
  readonly nodeId: NodeId;
  /** An exception in one of its timers is reported, and ends only that callback. */
  readonly clock: TimerClock;
  readonly settings: ServiceSettings;
  readonly configs: ConfigReader;
  readonly counters: ShardCounters;
  readonly reportError: ReportError;
  readonly quotaUsage: UsageTable;
  readonly authenticator: Authenticator;
  readonly authorizer: Authorizer;
  image(): ClusterImage;
  isCurrent(): boolean;
  leaders(): LeaderTable;
  controllerId(): NodeId;
  /** On a shard, this node's replica. On the main thread, the leader on any node. */
  partition(key: PartitionKey): PartitionAccess;
  leader(key: PartitionKey): PartitionAccess;
  /** Reads this node's replica into memory. */
  fetchLocal(key: PartitionKey, request: FetchRequest, done: (outcome: FetchOutcome) => void): void;
  readonly rpc: LeaderRpc;
  afterMetadataChange(msMax: number, then: () => void): void;
  control(operation: ControlOp, timeoutMs: number): Promise<unknown>;
  status(listener: string): Promise<string>;
};

export type ShardBackend = Omit<Backend, 'partition'> & {
  readonly batches: TurnBatches;
  partition(key: PartitionKey): LocalPartition;
  isOnThisShard(key: PartitionKey): boolean;
  wasTopicDeleted(name: string): boolean;
  lowDisks(): readonly NodeId[];
  isLost(nodeId: NodeId): boolean;
  transferLeadership(key: PartitionKey, to: NodeId, done: (isTransferring: boolean) => void): void;
  recordAt(query: RecordAtQuery, done: (found: BatchSearch | null) => void): void;
  readonly callGroup: CallGroup;
  listGroups(request: ListGroupsRequest, done: (response: ListGroupsResponse) => void): void;
  readonly transactions: TransactionBackend;
  nextProducerId(): Promise<number>;
  logDir(): Promise<LogDir>;
  admin(command: string): Promise<string>;
};

export type MainBackend = Backend & {
  readonly cluster: ClusterBackend;
  wasTopicDeleted(name: string): Promise<boolean>;
  callGroup<M extends keyof GroupCalls>(
    method: M,
    groupId: string,
    request: GroupCalls[M][0],
    timeoutMs: number,
  ): Promise<GroupCalls[M][1] | null>;
  listGroups(): Promise<ListGroupsResponse['groups'] | null>;
  isDiskLow(nodeId: NodeId): boolean;
  unready(): readonly string[];
  metrics(): Promise<string>;
};

export type LogDir = {
  readonly path: string;
  /** Size of the file system; -1 if unknown. */
  readonly totalBytes: number;
  readonly usableBytes: number;
  readonly replicas: readonly {
    readonly topic: string;
    readonly partition: number;
    readonly bytes: number;
    /** Committed records that this replica does not have yet. */
    readonly offsetLag: number;
  }[];
};

/** Effective settings and their sources. If `names` is null, all are returned. */
export type ConfigReader = {
  topic(
    configs: Readonly<Record<string, string>>,
    names: readonly string[] | null,
  ): readonly ConfigEntry[];
  group(groupId: string, names: readonly string[] | null): readonly ConfigEntry[];
  clusterDefaults(names: readonly string[] | null): readonly ConfigEntry[];
  broker(names: readonly string[] | null): readonly ConfigEntry[];
};
