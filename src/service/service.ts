/**
 * The service layer: the broker's operations, bound to one session. Front ends never see a backend,
 * so every client write, read, group call and admin call passes through a method of this file.
 * Rules that hold for all protocols, such as authorization and quotas, belong here.
 */
import type { TimerClock } from '../base/clock.js';
import type { PartitionKey } from '../base/partition-key.js';
import type { NodeId, Offset, TopicId } from '../base/units.js';
import type { ClusterImage } from '../control/image/image.js';
import type { LeaderTable } from '../control/image/leader-table.js';
import type { ControlOp, ControlResult } from '../control/operations.js';
import type { ListGroupsRequest, ListGroupsResponse } from '../groups/group-types.js';
import type {
  Acks,
  DeleteOutcome,
  LocalPartition,
  PartitionError,
  ProduceOptions,
  ProduceOutcome,
  TransactionMarker,
} from '../partition/access.js';
import type { RecordDone, WaitingBlocks } from '../partition/turn-batches.js';
import type { RecordInput } from '../records/batch.js';
import type {
  ListedTransaction,
  Respond,
  TransactionCalls,
  TransactionFilter,
} from '../transactions/transaction-types.js';
import type {
  Backend,
  ConfigReader,
  GroupCalls,
  ServiceSettings,
  LogDir,
  MainBackend,
  ShardBackend,
} from './backend.js';
import type { BatchSearch, RecordAtQuery } from './record-at.js';
import type { Session } from './session.js';

/** Lacks the partition's `isInternal` option: clients never write to internal topics. */
type PublishOptions = { readonly acks: Acks; readonly timeoutMs: number };

export type PartitionReader = Pick<
  LocalPartition,
  'fetch' | 'extent' | 'onAdvance' | 'offsetFor' | 'epochEnd'
>;

/** The operations that are available on every thread. */
export class Service<B extends Backend = Backend> {
  readonly session: Session;
  readonly nodeId: NodeId;
  readonly clock: TimerClock;
  readonly settings: ServiceSettings;
  readonly configs: ConfigReader;
  protected readonly backend: B;

  constructor(backend: B, session: Session) {
    this.backend = backend;
    this.session = session;
    this.nodeId = backend.nodeId;
    this.clock = backend.clock;
    this.settings = backend.settings;
    this.configs = backend.configs;
  }

  image(): ClusterImage {
    return this.backend.image();
  }

  /** False while the broker starts: a topic that is missing from the image may still exist. */
  isCurrent(): boolean {
    return this.backend.isCurrent();
  }

  leaders(): LeaderTable {
    return this.backend.leaders();
  }

  /** -1 if no controller is known. */
  controllerId(): NodeId {
    return this.backend.controllerId();
  }

  /**
   * Appends one encoded batch, whose bytes are read only during the call. If another node leads the
   * partition, a shard responds NOT_LEADER and the main thread forwards the batch.
   */
  publish(
    key: PartitionKey,
    bytes: Uint8Array,
    start: number,
    length: number,
    options: PublishOptions & Pick<ProduceOptions, 'transaction'>,
    done: (outcome: ProduceOutcome) => void,
  ): void {
    this.backend.partition(key).produce(bytes, start, length, options, done);
  }

  /** Read access to the leader on any node. Without a leader, reads fail with NOT_LEADER. */
  leader(key: PartitionKey): PartitionReader {
    return this.backend.leader(key);
  }

  /** Accounts for records that were sent to the client. */
  sent(topicId: TopicId, bytes: number, records: number): void {
    this.backend.counters.topic(topicId).out(bytes, records);
  }

  /** Runs an operation on the controller. */
  control<K extends ControlOp['kind']>(
    operation: Extract<ControlOp, { kind: K }>,
    timeoutMs: number,
  ): Promise<ControlResult<K>> {
    return this.backend.control(operation, timeoutMs) as Promise<ControlResult<K>>;
  }

  /** This node's status document as JSON. */
  status(): Promise<string> {
    return this.backend.status();
  }
}

/** The service on a shard thread. Callbacks may run before the call returns. */
export class ShardService extends Service<ShardBackend> {
  /**
   * Adds a record to this loop iteration's batch, which goes to the leader on any node. The record
   * must not change until the iteration ends or, unless {@link isOnThisShard}, until `done`.
   */
  publishRecord(
    key: PartitionKey,
    record: RecordInput,
    options: PublishOptions & { readonly bytes: number },
    done: RecordDone,
  ): void {
    this.backend.batches.add(key, record, options, done);
  }

  /** Like {@link publishRecord} for pre-encoded records, which must not change until `done`. */
  publishBlocks(
    key: PartitionKey,
    blocks: WaitingBlocks,
    options: PublishOptions,
    done: RecordDone,
  ): void {
    this.backend.batches.addBlocks(key, blocks, options, done);
  }

  /** Read access to this node's replica, on whichever shard it is. */
  partition(key: PartitionKey): PartitionReader & Pick<LocalPartition, 'describeProducers'> {
    return this.backend.partition(key);
  }

  isOnThisShard(key: PartitionKey): boolean {
    return this.backend.isOnThisShard(key);
  }

  /** Searches a compressed batch by timestamp; null if the batch cannot be read now. */
  recordAt(query: RecordAtQuery, done: (found: BatchSearch | null) => void): void {
    this.backend.recordAt(query, done);
  }

  /** Whether this process has seen a topic of this name deleted. */
  wasTopicDeleted(name: string): boolean {
    return this.backend.wasTopicDeleted(name);
  }

  /** Whether the link to a node has closed, so that its partitions are about to change leader. */
  isLost(nodeId: NodeId): boolean {
    return this.backend.isLost(nodeId);
  }

  /** Calls `then` once: when the image or a leader changes, or after `msMax`. */
  afterMetadataChange(msMax: number, then: () => void): void {
    this.backend.afterMetadataChange(msMax, then);
  }

  /** Calls the group's coordinator; the response is null if that is not on this node. */
  callGroup<M extends keyof GroupCalls>(
    method: M,
    groupId: string,
    request: GroupCalls[M][0],
    done: (response: GroupCalls[M][1] | null) => void,
  ): void {
    this.backend.callGroup(method, groupId, request, done);
  }

  /** Lists the groups that this node coordinates. */
  listGroups(request: ListGroupsRequest, done: (response: ListGroupsResponse) => void): void {
    this.backend.listGroups(request, done);
  }

  /** Calls the transactional id's coordinator; NOT_COORDINATOR if that is not on this node. */
  callTransaction<M extends keyof TransactionCalls>(
    method: M,
    request: TransactionCalls[M][0],
    done: Respond<TransactionCalls[M][1]>,
  ): void {
    this.backend.transactions.call(method, request, done);
  }

  /** Lists the transactional ids that this node coordinates. */
  listTransactions(filter: TransactionFilter, done: Respond<ListedTransaction[]>): void {
    this.backend.transactions.list(filter, done);
  }

  /** Aborts a transaction in one partition that this node leads, without its coordinator. */
  abortTransaction(
    key: PartitionKey,
    marker: Omit<TransactionMarker, 'isCommit' | 'decidedAtMs'>,
    done: (error: PartitionError | null) => void,
  ): void {
    this.backend.transactions.appendMarker(key, { ...marker, isCommit: false }, done);
  }

  nextProducerId(): Promise<number> {
    return this.backend.nextProducerId();
  }

  /** Deletes the records below `before`; -1 stands for the high watermark. */
  deleteRecords(
    key: PartitionKey,
    before: Offset | -1,
    timeoutMs: number,
    done: (outcome: DeleteOutcome) => void,
  ): void {
    this.backend.partition(key).deleteRecords(before, timeoutMs, done);
  }

  /** Asks the partition's leader, on any node, to transfer leadership. */
  transferLeadership(key: PartitionKey, to: NodeId, done: (isTransferring: boolean) => void): void {
    this.backend.transferLeadership(key, to, done);
  }

  logDir(): Promise<LogDir> {
    return this.backend.logDir();
  }

  /** Runs an administrative command. The command and its result are JSON. */
  admin(command: string): Promise<string> {
    return this.backend.admin(command);
  }
}

/** The service on the main thread. It reaches leaders and coordinators on any node. */
export class MainService extends Service<MainBackend> {
  /** Whether this process has seen a topic of this name deleted; true if it cannot tell. */
  wasTopicDeleted(name: string): Promise<boolean> {
    return this.backend.wasTopicDeleted(name);
  }

  /** Calls the group's coordinator; null if it does not respond. */
  callGroup<M extends keyof GroupCalls>(
    method: M,
    groupId: string,
    request: GroupCalls[M][0],
    timeoutMs: number,
  ): Promise<GroupCalls[M][1] | null> {
    return this.backend.callGroup(method, groupId, request, timeoutMs);
  }

  /** Lists the groups of the cluster; null if any coordinator does not respond. */
  listGroups(): Promise<ListGroupsResponse['groups'] | null> {
    return this.backend.listGroups();
  }

  /** The reasons why this node is not ready; empty when it is. */
  unready(): readonly string[] {
    return this.backend.unready();
  }

  /** This node's metrics in the Prometheus text format. */
  metrics(): Promise<string> {
    return this.backend.metrics();
  }
}
