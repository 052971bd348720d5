/**
 * The service layer: the broker's operations, bound to one session. Front ends never see a backend,
 * so every client write, read, group call and admin call passes through a method of this file.
 * Rules that hold for all protocols, such as authorization and quotas, belong here.
 *
 * Every operation authorizes itself. A denial is the error of its result, or an AccessDenied
 * rejection. Only `image`, `leaders` and `configs` are unfiltered: a front end checks `access`
 * before it reveals their contents, including whether a topic exists.
 */
import type { TimerClock } from '../base/clock.js';
import type { PartitionKey } from '../base/partition-key.js';
import { isPinned } from '../base/pinned-id.js';
import type { NodeId, Offset, TopicId } from '../base/units.js';
import { type ClusterImage, liveBrokers } from '../control/image/image.js';
import type { LeaderTable } from '../control/image/leader-table.js';
import type { ControlOp, ControlResult } from '../control/operations.js';
import type { ListGroupsRequest, ListGroupsResponse } from '../groups/group-types.js';
import type { ErrorBoundary } from '../observability/error-boundary.js';
import {
  type Acks,
  type DeleteOutcome,
  deleteFailure,
  type PartitionError,
  type ProduceOptions,
  type ProduceOutcome,
  type ProducersResult,
  produceFailure,
  type TransactionMarker,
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
import { Connections } from './connections.js';
import { ContainedReader } from './contained-reader.js';
import type { BatchSearch, RecordAtQuery } from './record-at.js';
import { type Replies, repliesOf } from './replies.js';
import type { Session } from './session.js';
import { Access } from './access/access.js';
import { authorizeControl } from './access/control-rules.js';
import { planGroupCall, visibleGroups } from './access/group-rules.js';
import {
  guardReader,
  markerDenial,
  partitionDenial,
  type PartitionReader,
  transactionalWriteDenial,
} from './access/partition-rules.js';
import { transactionDenial, withVisibleTopics } from './access/transaction-rules.js';
import { SecurityAdmin } from './admin/security-admin.js';
import { RoutedPublisher } from './amqp/routed-publisher.js';
import { AtomicCommits } from './atomic/atomic-commits.js';
import { ClientGroups } from './client-groups/client-groups.js';
import { ClusterService } from './cluster/cluster-service.js';
import type { Trace } from '../base/trace-types.js';
import { tasksOf } from './tasks.js';
import { TraceLookup, type TraceQuery } from './trace/trace-lookup.js';
import { Backlogs } from './backlogs/backlogs.js';
import type { BacklogSampler } from './backlogs/sampler.js';
import { DeliveryService } from './delivery/delivery-service.js';
import { Destinations } from './destinations/destinations.js';
import { ensurePartitionNumbers } from './ensure-partition-numbers.js';
import { HalfMessages } from './half/half-messages.js';
import { ensureOffsetsTopic, ensureTransactionsTopic } from './internal-topics.js';
import { PartitionLogs } from './logs/partition-logs.js';
import type { Authenticator } from '../security/sasl/authenticator.js';
import { MqttSessions } from './mqtt/mqtt-sessions.js';
import { PubSub } from './pubsub/pubsub.js';
import type { OutgoingMessage, SendOutcome } from './queues/queue-types.js';
import { Queues } from './queues/queues.js';
import { sendMessage } from './queues/send.js';
import { SessionQuota } from './quota/session-quota.js';
import { ScheduledMessages } from './scheduled/scheduled-messages.js';
import { Topology } from './topology/topology.js';
import { type Turns, turnsOf } from './turns.js';

/** Lacks the partition's `isInternal` option: clients never write to internal topics. */
type PublishOptions = { readonly acks: Acks; readonly timeoutMs: number };

/** The encoded size of an empty record, which must not be free under a quota. */
const RECORD_OVERHEAD_BYTES = 7;

/** The operations that are available on every thread. */
export class Service<B extends Backend = Backend> {
  readonly session: Session;
  /** The connection's on a shard, and else the thread's. Callbacks and timers run inside it. */
  readonly boundary: ErrorBoundary;
  readonly access: Access;
  readonly quota: SessionQuota;
  readonly nodeId: NodeId;
  readonly clock: TimerClock;
  readonly settings: ServiceSettings;
  readonly configs: ConfigReader;
  protected readonly backend: B;

  constructor(backend: B, session: Session, boundary = tasksOf(backend)) {
    this.boundary = boundary;
    this.backend = backend;
    this.session = session;
    this.access = new Access(backend.authorizer, session, boundary);
    const isSuperUser = backend.settings.hasAuthorization && this.access.isUnrestricted;
    this.quota = new SessionQuota(backend, session.principal, isSuperUser, session.connection);
    this.nodeId = backend.nodeId;
    this.clock = boundary.clock;
    this.settings = backend.settings;
    this.configs = backend.configs;
  }

  /** Checks credentials. Pass the principal of a login to {@link withPrincipal}. */
  get authenticator(): Authenticator {
    return this.backend.authenticator;
  }

  /** Consumes from subscriptions. */
  get delivery(): DeliveryService {
    return new DeliveryService(this.backend, this);
  }

  get connections(): Connections {
    return new Connections(this.backend, this.access);
  }

  /** Users and ACLs. */
  get security(): SecurityAdmin {
    return new SecurityAdmin(this.backend, this);
  }

  /** Reads partitions by offset, time or key, wherever their leaders are. */
  get turns(): Turns {
    return turnsOf(this.backend);
  }

  get logs(): PartitionLogs {
    return new PartitionLogs(this.backend, this.access);
  }

  get replies(): Replies {
    return repliesOf(this.backend);
  }

  get halfMessages(): HalfMessages {
    return new HalfMessages(this.backend, this);
  }

  /** Commits sends and acks together. */
  get atomic(): AtomicCommits {
    return new AtomicCommits(this.backend, this);
  }

  /** Delayed messages for offset-based consumers. */
  get scheduled(): ScheduledMessages {
    return new ScheduledMessages(this.backend, this);
  }

  /** Administers queues and subscriptions, and sends to them. */
  get queues(): Queues {
    return new Queues(this, this.backend, this instanceof MainService ? this : null);
  }

  /** The history of the newest messages that match. Throws like {@link queues}. */
  async trace(topic: string, query: TraceQuery, countMax: number): Promise<Trace> {
    const main = this instanceof MainService ? this : null;
    return new TraceLookup(this, this.backend, main, topic).run(query, countMax);
  }

  /** Publishes through the exchanges of a virtual host. */
  routedPublisher(vhost: string): RoutedPublisher {
    return new RoutedPublisher(this.backend, this, vhost);
  }

  /** AMQP's virtual hosts, exchanges, queues, bindings and policies. */
  get topology(): Topology {
    return new Topology(this.backend, this.access);
  }

  /** A service of the same kind for this connection, acting as another principal. */
  withPrincipal(principal: string | null): this {
    const Kind = this.constructor as new (...args: [B, Session, ErrorBoundary]) => this;
    this.session.connection.principal = principal;
    return new Kind(this.backend, { ...this.session, principal }, this.boundary);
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
   * partition, a shard responds NOT_LEADER and the main thread forwards the batch. `isRetry` marks
   * a front end's own repetition, which is not charged to the client's quota again.
   */
  publish(
    key: PartitionKey,
    bytes: Uint8Array,
    start: number,
    length: number,
    options: PublishOptions & Pick<ProduceOptions, 'transaction'>,
    done: (outcome: ProduceOutcome) => void,
    isRetry = false,
  ): void {
    const transactionalId = options.transaction?.transactionalId ?? null;
    const denial =
      transactionalWriteDenial(this.access, bytes, start, length, transactionalId) ??
      partitionDenial(this.access, 'WRITE', key);
    if (denial !== null) return done(produceFailure(denial, null));
    if (!isRetry) this.quota.charge('produce', length);
    this.backend.partition(key).produce(bytes, start, length, options, this.boundary.guard(done));
  }

  /** Read access to the leader on any node. Without a leader, reads fail with NOT_LEADER. */
  leader(key: PartitionKey): PartitionReader {
    return guardReader(
      this.access,
      key,
      new ContainedReader(this.backend.leader(key), this.boundary),
    );
  }

  /** Accounts for sent records. `bytes` were read, of which a page may deliver only some. */
  sent(topicId: TopicId, bytes: number, records: number, deliveredBytes = bytes): void {
    this.quota.charge('fetch', deliveredBytes);
    if (!isPinned(topicId)) this.backend.counters.topic(topicId).out(bytes, records);
  }

  /** Runs an operation on the controller. */
  control<K extends ControlOp['kind']>(
    operation: Extract<ControlOp, { kind: K }>,
    timeoutMs: number,
  ): Promise<ControlResult<K>> {
    return authorizeControl<K>({
      access: this.access,
      image: this.image(),
      operation,
      send: (allowed) => this.backend.control(allowed, timeoutMs) as Promise<ControlResult<K>>,
    });
  }

  /** The broker creates internal topics on its own behalf, so this needs no permission. */
  ensureOffsetsTopic(): Promise<void> {
    return ensureOffsetsTopic(this.backend);
  }

  ensureTransactionsTopic(): Promise<void> {
    return ensureTransactionsTopic(this.backend);
  }

  /**
   * Resolves once this thread's image has a number for each partition of the topic. This is the
   * broker's own request, and needs no permission.
   * @throws LograftError TIMED_OUT, NOT_FOUND, or INVALID_REQUEST below feature level 3
   */
  ensurePartitionNumbers(topicId: TopicId): Promise<void> {
    return ensurePartitionNumbers(this.backend, topicId);
  }

  /** This node's status document as JSON. */
  async status(): Promise<string> {
    this.access.require('DESCRIBE', 'CLUSTER');
    return this.backend.status(this.session.listener.name);
  }
}

/** The service on a shard thread. Callbacks may run before the call returns. */
export class ShardService extends Service<ShardBackend> {
  #pubsub: PubSub | null = null;

  /** Publish-subscribe topics. It is one object, which keeps the session's publishes in order. */
  get pubsub(): PubSub {
    this.#pubsub ??= new PubSub(this.backend, this);
    return this.#pubsub;
  }

  get mqttSessions(): MqttSessions {
    return new MqttSessions(this.backend, this);
  }

  /** ActiveMQ's queues and topics. */
  get destinations(): Destinations {
    const node = new ShardService(
      this.backend,
      { ...this.session, isInternal: true },
      this.boundary,
    );
    return new Destinations({ backend: this.backend, service: this, node });
  }

  /** Consumer groups whose clients divide the partitions themselves. */
  get clientGroups(): ClientGroups {
    return new ClientGroups(this.backend, this);
  }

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
    const denial = partitionDenial(this.access, 'WRITE', key);
    if (denial !== null) return done(denial, null, -1);
    this.quota.charge('produce', RECORD_OVERHEAD_BYTES + options.bytes);
    this.backend.batches.add(key, record, options, this.boundary.guard(done));
  }

  /** Like {@link publishRecord} for pre-encoded records, which must not change until `done`. */
  publishBlocks(
    key: PartitionKey,
    blocks: WaitingBlocks,
    options: PublishOptions,
    done: RecordDone,
  ): void {
    const denial = partitionDenial(this.access, 'WRITE', key);
    if (denial !== null) return done(denial, null, -1);
    this.quota.charge('produce', blocks.blocks.length);
    this.backend.batches.addBlocks(key, blocks, options, this.boundary.guard(done));
  }

  /**
   * Like {@link publishRecord} for a queue message: validates its attributes and chooses its
   * partition. The bytes must not change until `done`.
   */
  sendMessage(topic: string, message: OutgoingMessage, done: (outcome: SendOutcome) => void): void {
    sendMessage(this, topic, message, done);
  }

  /** Read access to this node's replica, on whichever shard it is. */
  partition(key: PartitionKey): PartitionReader {
    return guardReader(
      this.access,
      key,
      new ContainedReader(this.backend.partition(key), this.boundary),
    );
  }

  describeProducers(key: PartitionKey, done: (result: ProducersResult) => void): void {
    const error = partitionDenial(this.access, 'READ', key);
    if (error !== null) return done({ error, producers: [] });
    this.backend.partition(key).describeProducers(this.boundary.guard(done));
  }

  isOnThisShard(key: PartitionKey): boolean {
    return this.backend.isOnThisShard(key);
  }

  /** Searches a compressed batch by timestamp; null if the batch cannot be read now. */
  recordAt(query: RecordAtQuery, done: (found: BatchSearch | null) => void): void {
    if (partitionDenial(this.access, 'DESCRIBE', query.group) !== null) return done(null);
    this.backend.recordAt(query, this.boundary.guard(done));
  }

  /** Whether this process has seen a topic of this name deleted. */
  wasTopicDeleted(name: string): boolean {
    return this.backend.wasTopicDeleted(name);
  }

  /** Whether the nodes that have free space are no longer a majority of the live ones. */
  isLowOnDisk(): boolean {
    const { length } = this.backend.lowDisks();
    return length > 0 && 2 * length >= liveBrokers(this.image()).length;
  }

  /** Whether the link to a node has closed, so that its partitions are about to change leader. */
  isLost(nodeId: NodeId): boolean {
    return this.backend.isLost(nodeId);
  }

  /** Calls `then` once: when the image or a leader changes, or after `msMax`. */
  afterMetadataChange(msMax: number, then: () => void): void {
    this.backend.afterMetadataChange(msMax, this.boundary.guard(then));
  }

  /** Calls the group's coordinator; the response is null if that is not on this node. */
  callGroup<M extends keyof GroupCalls>(
    method: M,
    groupId: string,
    request: GroupCalls[M][0],
    done: (response: GroupCalls[M][1] | null) => void,
  ): void {
    const plan = planGroupCall(this.access, method, request);
    if ('denial' in plan) return done(plan.denial);
    this.backend.callGroup(
      method,
      groupId,
      plan.request,
      this.boundary.guard((response) => {
        return done(response === null ? null : (plan.finish?.(response) ?? response));
      }),
    );
  }

  /** Lists the groups that this node coordinates. */
  listGroups(request: ListGroupsRequest, done: (response: ListGroupsResponse) => void): void {
    if (this.access.isLoading) return done({ error: 'COORDINATOR_LOAD_IN_PROGRESS', groups: [] });
    this.backend.listGroups(
      request,
      this.boundary.guard(({ error, groups }) => {
        done({ error, groups: visibleGroups(this.access, groups) });
      }),
    );
  }

  /** Calls the transactional id's coordinator; NOT_COORDINATOR if that is not on this node. */
  callTransaction<M extends keyof TransactionCalls>(
    method: M,
    request: TransactionCalls[M][0],
    done: Respond<TransactionCalls[M][1]>,
  ): void {
    const denial = transactionDenial(this.access, method, request);
    if (denial !== null) return done(denial);
    this.backend.transactions.call(
      method,
      request,
      this.boundary.guard((result) => {
        done(typeof result === 'string' ? result : withVisibleTopics(this.access, result));
      }),
    );
  }

  /** Lists the transactional ids that this node coordinates. */
  listTransactions(filter: TransactionFilter, done: Respond<ListedTransaction[]>): void {
    if (this.access.isLoading) return done('COORDINATOR_LOAD_IN_PROGRESS');
    const isVisible = ({ transactionalId }: ListedTransaction): boolean =>
      this.access.allows('DESCRIBE', 'TRANSACTIONAL_ID', transactionalId);
    this.backend.transactions.list(
      filter,
      this.boundary.guard((result) => {
        done(typeof result === 'string' ? result : result.filter(isVisible));
      }),
    );
  }

  /** Aborts a transaction in one partition that this node leads, without its coordinator. */
  abortTransaction(
    key: PartitionKey,
    marker: Omit<TransactionMarker, 'isCommit' | 'decidedAtMs'>,
    done: (error: PartitionError | null) => void,
  ): void {
    const denial = markerDenial(this.access);
    if (denial !== null) return done(denial);
    this.backend.transactions.appendMarker(
      key,
      { ...marker, isCommit: false },
      this.boundary.guard(done),
    );
  }

  /** WRITE on any topic is enough (KIP-679). */
  async nextProducerId(): Promise<number> {
    if (!this.access.allowsAny('WRITE', 'TOPIC'))
      this.access.require('IDEMPOTENT_WRITE', 'CLUSTER');
    return this.backend.nextProducerId();
  }

  /** Deletes the records below `before`; -1 stands for the high watermark. */
  deleteRecords(
    key: PartitionKey,
    before: Offset | -1,
    timeoutMs: number,
    done: (outcome: DeleteOutcome) => void,
  ): void {
    const denial = partitionDenial(this.access, 'DELETE', key);
    if (denial !== null) return done(deleteFailure(denial));
    this.backend.partition(key).deleteRecords(before, timeoutMs, this.boundary.guard(done));
  }

  /** Asks the partition's leader, on any node, to transfer leadership. */
  transferLeadership(key: PartitionKey, to: NodeId, done: (isTransferring: boolean) => void): void {
    if (!this.access.authorize('ALTER', 'CLUSTER')) return done(false);
    this.backend.transferLeadership(key, to, this.boundary.guard(done));
  }

  async logDir(): Promise<LogDir> {
    this.access.require('DESCRIBE', 'CLUSTER');
    return this.backend.logDir();
  }

  /** Runs an administrative command. The command and its result are JSON. */
  async admin(command: string): Promise<string> {
    this.access.require('ALTER', 'CLUSTER');
    return this.backend.admin(command);
  }
}

/** The service on the main thread. It reaches leaders and coordinators on any node. */
export class MainService extends Service<MainBackend> {
  get cluster(): ClusterService {
    return new ClusterService(this.backend.cluster, this.access);
  }

  /** Whether this process has seen a topic of this name deleted; true if it cannot tell. */
  wasTopicDeleted(name: string): Promise<boolean> {
    return this.backend.wasTopicDeleted(name);
  }

  /** Calls the group's coordinator; null if it does not respond. */
  async callGroup<M extends keyof GroupCalls>(
    method: M,
    groupId: string,
    request: GroupCalls[M][0],
    timeoutMs: number,
  ): Promise<GroupCalls[M][1] | null> {
    const plan = planGroupCall(this.access, method, request);
    if ('denial' in plan) return plan.denial;
    const response = await this.backend.callGroup(method, groupId, plan.request, timeoutMs);
    return response === null ? null : (plan.finish?.(response) ?? response);
  }

  /** Lists the groups of the cluster; null if any coordinator does not respond. */
  async listGroups(): Promise<ListGroupsResponse['groups'] | null> {
    const groups = this.access.isLoading ? null : await this.backend.listGroups();
    return groups && visibleGroups(this.access, groups);
  }

  /** The node samples on its own behalf, and the session sees what it may describe. */
  backlogs(sampler: BacklogSampler): Backlogs {
    const node = new MainService(this.backend, { ...this.session, isInternal: true });
    return new Backlogs(sampler, this.access, node, this.backend);
  }

  /** The reasons why this node is not ready; empty when it is. */
  unready(): readonly string[] {
    return this.backend.unready();
  }

  /** Whether a node is known to have less than log.free.bytes.min free. */
  isDiskLow(nodeId: NodeId): boolean {
    return this.backend.isDiskLow(nodeId);
  }

  /** This node's metrics in the Prometheus text format. */
  async metrics(): Promise<string> {
    this.access.require('DESCRIBE', 'CLUSTER');
    return this.backend.metrics();
  }
}
