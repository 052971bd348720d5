/**
 * The control plane of one node. It applies committed metadata, publishes cluster images and
 * forwards operations to the controller, which is the serving leader of the metadata group and may
 * be this node. It owns no timers or sockets: the broker passes in commits, messages, link events
 * and ticks. Main thread.
 */
import { assert } from '../base/assert.js';
import type { Clock } from '../base/clock.js';
import { LograftError } from '../base/errors.js';
import { isAmong, type VoterId } from '../base/partition-key.js';
import type { Position } from '../base/position.js';
import {
  LEADER_NONE,
  type LeaderEpoch,
  type NodeId,
  type Offset,
  type TopicId,
} from '../base/units.js';
import type { ReportError } from '../observability/contained-errors.js';
import type { Logger } from '../observability/logger.js';
import { ActiveController, type ControllerResponse } from './controller/active-controller.js';
import { Announcer, type LeaderUpdate } from './announcer.js';
import type { TopicDecisionContext } from './controller/decide-topics.js';
import type { FullDelta, ImageDelta } from './image/delta.js';
import type { ClusterImage } from './image/image.js';
import { LeaderTable } from './image/leader-table.js';
import { REGISTRATION_TIMEOUT_MS } from './limits.js';
import { Membership, type Registration } from './membership.js';
import type { ControlMessage, HeartbeatMessage, LeaderEntry } from './messages.js';
import { MetadataState } from './metadata-state.js';
import type { ControlOp, ControlResult, RegisterBrokerOp } from './operations.js';
import type { ControlDisk, ControlTransport, MetadataLog, MetadataReplica } from './ports.js';
import { type RequestResult, Requests } from './requests.js';
import { Propagation } from './propagation.js';

export type ControlEvents = {
  /** Called for each new image, in order. Shards update their copies from `delta`. */
  onImage(image: ClusterImage, delta: ImageDelta): void;
  /** Changed leader entries, for each shard's LeaderTable. */
  onLeaders(entries: readonly LeaderEntry[]): void;
  /** The controller or this node's registration changed. */
  onState(): void;
  /** The metadata cannot be applied (a newer format, another cluster's): the node must stop. */
  onFailed(error: LograftError): void;
  /** A corrupt local snapshot was skipped. */
  onCorruption?(name: string): void;
  /** Call `done` when every shard has processed all that was published before. */
  barrier(done: () => void): void;
};

export type ControlSettings = {
  /** `broker.session.timeout.ms`, `broker.heartbeat.interval.ms` */
  readonly sessionTimeoutMs: number;
  readonly heartbeatIntervalMs: number;
  /** `metadata.log.max.record.bytes.between.snapshots` */
  readonly snapshotBytesMax: number;
  /** Highest feature level that this process supports. */
  readonly featureLevelMax: number;
};

export type ControlPlaneOptions = {
  readonly self: VoterId;
  /** The registration of this process. */
  readonly broker: Omit<RegisterBrokerOp, 'kind' | 'nodeId' | 'directoryId'>;
  /** From `meta.properties`; null in a fresh directory. */
  readonly clusterId: string | null;
  readonly settings: ControlSettings;
  readonly topics: TopicDecisionContext;
  readonly newUuid: () => string;
  readonly clock: Clock;
  readonly transport: ControlTransport;
  readonly disk: ControlDisk;
  /** The metadata log's directory, which also holds the snapshots. */
  readonly directory: string;
  readonly events: ControlEvents;
  readonly logger: Logger;
  readonly reportError?: ReportError;
  /** Schedules a microtask. */
  readonly soon: (run: () => void) => void;
};

export class ControlPlane {
  /** For the metadata group's Replica. */
  readonly snapshots: {
    capture(): { position: Position; bytes: Buffer };
    install(position: Position, bytes: Uint8Array): void;
  };
  readonly leaders = new LeaderTable();

  readonly #options: ControlPlaneOptions;
  readonly #state: MetadataState;
  readonly #requests: Requests;
  readonly #propagation: Propagation;
  readonly #announcer: Announcer;
  readonly #membership: Membership;
  #replica: MetadataReplica | null = null;
  #log: MetadataLog | null = null;
  #active: { readonly controller: ActiveController; readonly epoch: LeaderEpoch } | null = null;
  #isFailed = false;
  #controllerId: NodeId = LEADER_NONE;
  /** A node that may know the controller. */
  #hintId: NodeId = LEADER_NONE;
  readonly #linked = new Set<NodeId>();

  /** Loads the latest metadata snapshot. */
  constructor(options: ControlPlaneOptions) {
    const { self, clock, transport, events, newUuid, soon } = options;
    const { disk, directory, logger, settings } = options;
    const { snapshotBytesMax } = settings;
    const sendControl = (to: NodeId, message: ControlMessage): boolean =>
      transport.sendControl(to, message);
    this.#options = options;
    const onCorruption = (name: string): void => events.onCorruption?.(name);
    const files = { disk, directory, snapshotBytesMax, logger, onCorruption };
    this.#state = new MetadataState(files);
    this.#requests = new Requests({
      clock,
      newRequestId: newUuid,
      controllerId: () => this.#requestTargetId,
      send: (to, requestId, op) => this.#sendRequest(to, requestId, op),
    });
    this.#propagation = new Propagation({
      self: self.nodeId,
      clock,
      image: () => this.image,
      table: this.leaders,
      send: sendControl,
      barrier: (done) => events.barrier(done),
    });
    this.#announcer = new Announcer({ self: self.nodeId, send: sendControl });
    this.#membership = new Membership({
      self,
      broker: options.broker,
      ...settings,
      clock,
      controllerId: () => this.#requestTargetId,
      appliedOffset: () => this.image.appliedOffset,
      register: (op, done) => this.submit(op, REGISTRATION_TIMEOUT_MS, done),
      sendHeartbeat: (to, message) => this.#sendHeartbeat(to, message),
      onState: () => events.onState(),
      soon,
      logger,
    });
    this.snapshots = {
      capture: () => this.#state.capture(),
      install: (position, bytes) => this.#install(position, bytes),
    };
  }

  /**
   * Connects the metadata replica and log. The caller then forwards the replica's events to
   * {@link onCommitted} and {@link onRole}.
   * @throws LograftError CORRUPT if there is a gap between the snapshot and the log
   */
  attach(replica: MetadataReplica, log: MetadataLog): void {
    assert(this.#replica === null, 'a control plane has one replica');
    this.#state.attach(log);
    this.#replica = replica;
    this.#log = log;
    this.#updateQuorum();
    this.onCommitted();
  }

  /**
   * Disconnects a replica that is about to be reopened. The image stays, and may be ahead of the
   * reopened log, as a snapshot may be at startup.
   */
  detach(): void {
    const active = this.#active;
    this.#active = null;
    this.#replica = null;
    this.#log = null;
    active?.controller.close(LEADER_NONE);
  }

  get image(): ClusterImage {
    return this.#state.image;
  }

  /** The full image for a starting shard, which also needs the entries of `leaders`. */
  fullDelta(): FullDelta {
    return this.#state.fullDelta();
  }

  /** See {@link MetadataState.renew}. */
  renewSnapshot(done: (offset: Offset) => void): boolean {
    return this.#state.renew(done);
  }

  /** The metadata group's leader, or -1 if unknown. */
  get controllerId(): NodeId {
    return this.#replica?.leaderId ?? LEADER_NONE;
  }

  /**
   * The controller, or else a node that can redirect to it. An unregistered non-voter receives no
   * Raft messages, so it cannot learn the leader from its replica.
   */
  get #requestTargetId(): NodeId {
    const { controllerId } = this;
    return controllerId === LEADER_NONE ? this.#hintId : controllerId;
  }

  /** The metadata group's voters according to the local log. */
  get quorum(): readonly VoterId[] {
    return this.#replica?.voters ?? [];
  }

  get registration(): Registration {
    return this.#membership.registration;
  }

  /**
   * Submits an operation to the controller and resolves with its committed result. Rejects with
   * TIMED_OUT if the outcome is unknown.
   */
  request<K extends ControlOp['kind']>(
    op: Extract<ControlOp, { readonly kind: K }>,
    timeoutMs: number,
  ): Promise<ControlResult<K>> {
    return new Promise((resolve, reject) => {
      this.submit<K>(op, timeoutMs, (result) => {
        if (result instanceof LograftError) reject(result);
        else resolve(result);
      });
    });
  }

  /** As {@link request}; `done` is called once. */
  submit<K extends ControlOp['kind']>(
    op: Extract<ControlOp, { readonly kind: K }>,
    timeoutMs: number,
    done: (result: ControlResult<K> | LograftError) => void,
  ): void {
    this.#requests.submit(op, timeoutMs, done as (result: RequestResult) => void);
  }

  /**
   * Resolves true once every live broker (and each of its shards) has applied `offset` and knows a
   * serving leader of every partition of `topicIds`; false at the timeout. For a change of
   * routing, a broker that does not confirm has lost its metadata lease by then.
   */
  awaitPropagation(
    offset: Offset,
    topicIds: readonly TopicId[],
    timeoutMs: number,
    change?: { readonly isRouting: boolean },
  ): Promise<boolean> {
    return new Promise((resolve) =>
      this.whenPropagated(offset, topicIds, timeoutMs, resolve, change),
    );
  }

  /** As {@link awaitPropagation}; `done` is called once. */
  whenPropagated(
    offset: Offset,
    topicIds: readonly TopicId[],
    timeoutMs: number,
    done: (isEverywhere: boolean) => void,
    change?: { readonly isRouting: boolean },
  ): void {
    this.#propagation.waitForAll(offset, topicIds, timeoutMs, done, change);
  }

  /** The metadata group's high watermark may have moved. */
  onCommitted(): void {
    const replica = this.#replica;
    if (replica === null || this.#isFailed) return;
    try {
      for (;;) {
        const delta = this.#state.applyNext(replica.highWatermark);
        if (delta === null) break;
        this.#publish(delta);
      }
    } catch (error) {
      this.#fail(error);
      return;
    }
    this.#state.setCommitPosition(replica.commitPosition, replica.leaderEpoch);
    this.onRole();
    this.#active?.controller.onApplied(this.image.appliedOffset);
  }

  /** The metadata group's role, leader or serving state may have changed. */
  onRole(): void {
    this.#followRole();
    this.#followController();
  }

  onControl(from: NodeId, message: ControlMessage): void {
    switch (message.kind) {
      case 'request':
        this.#onRequest(from, message.requestId, message.op);
        return;
      case 'response':
        if (message.answer.kind === 'not-controller' && this.#linked.has(message.answer.leaderId)) {
          this.#hintId = message.answer.leaderId;
        }
        this.#requests.onResponse(from, message.requestId, message.answer);
        return;
      case 'heartbeat':
        this.#active?.controller.onHeartbeat(message);
        return;
      case 'leaders':
        this.#mergeLeaders(message.entries);
        return;
      case 'settle':
        this.#propagation.onSettle(from, message);
        return;
      case 'settled':
        this.#propagation.onSettled(from, message.id);
        return;
      default:
        // Newer nodes may send unknown message kinds.
        return;
    }
  }

  onLinkUp(nodeId: NodeId): void {
    this.#linked.add(nodeId);
    if (this.#hintId === LEADER_NONE) this.#hintId = nodeId;
    this.#announcer.onLinkUp(nodeId);
    if (nodeId === this.controllerId) this.#membership.heartbeatSoon();
  }

  onLinkDown(nodeId: NodeId): void {
    this.#linked.delete(nodeId);
    // Any other connected node can redirect to the controller.
    if (this.#hintId === nodeId) this.#hintId = [...this.#linked][0] ?? LEADER_NONE;
    this.#announcer.onLinkDown(nodeId);
    this.#propagation.onLinkDown(nodeId);
  }

  /** The main thread of a live node is blocked, within its grace period. */
  onPeerStalled(nodeId: NodeId): void {
    this.#active?.controller.onBrokerStalled(nodeId);
  }

  /** Call every 50 ms or so. */
  tick(): void {
    if (this.#isFailed) return;
    const nowMs = this.#options.clock.monotonicMs();
    this.onRole();
    this.#active?.controller.tick();
    this.#membership.tick(nowMs);
    this.#requests.tick();
    this.#propagation.tick();
    this.#announcer.tick(nowMs);
  }

  /** False while starting and while shutting down: the controller then fences this broker. */
  setReady(isReady: boolean): void {
    this.#membership.setReady(isReady);
  }

  /** Records that topic deletions below `offset` have been carried out on the local disk. */
  setReconciled(offset: Offset): void {
    this.#membership.setReconciled(offset);
    this.#propagation.onShardsApplied(offset);
  }

  /** Publishes leadership updates from the local shards. */
  announceLeaders(updates: readonly LeaderUpdate[]): void {
    // A replica of a deleted topic reports its closing after the topic has left the image.
    const known = updates.filter(({ topicId }) => this.image.topicsById.has(topicId));
    this.#mergeLeaders(this.#announcer.announce(known));
    this.#announcer.flush();
  }

  close(): void {
    this.#active?.controller.close(LEADER_NONE);
    this.#active = null;
    this.#requests.close();
    this.#propagation.close();
  }

  /** Rethrows, so that the replica does not reset its log to a snapshot that was not installed. */
  #install(position: Position, bytes: Uint8Array): void {
    try {
      const delta = this.#state.install(position, bytes);
      if (delta !== null) this.#publish(delta);
    } catch (error) {
      this.#fail(error);
      throw error;
    }
  }

  #publish(delta: ImageDelta): void {
    const { image } = this;
    this.#checkClusterId(image);
    if (delta.kind === 'full') this.leaders.removeDeleted(image);
    else this.#removeLeadersOf(delta.records);
    this.#membership.onImage(image);
    this.#updateQuorum();
    this.#options.events.onImage(image, delta);
    this.#propagation.onProgress();
  }

  /**
   * Passes the target voters to the replica and makes all other brokers learners. Deferred, because
   * this may run inside the replica's commit callback.
   */
  #updateQuorum(): void {
    const { quorum, brokers } = this.image;
    const replica = this.#replica;
    if (replica === null) return;
    this.#options.soon(() => {
      if (quorum !== null) replica.setTargetVoters(quorum);
      const ids = [...brokers.values()].map(({ nodeId, directoryId }) => ({ nodeId, directoryId }));
      replica.setLearners(ids.filter((id) => !isAmong(replica.voters, id)));
    });
  }

  #removeLeadersOf(records: Extract<ImageDelta, { kind: 'records' }>['records']): void {
    for (const record of records) {
      if (record.kind !== 'delete-topic') continue;
      this.leaders.removeTopic(record.topicId);
      this.#announcer.removeTopic(record.topicId);
    }
  }

  #checkClusterId({ clusterId }: ClusterImage): void {
    const own = this.#options.clusterId;
    if (clusterId === null || own === null || clusterId === own) return;
    throw new LograftError(
      'DIRECTORY_FOREIGN',
      `this node's directory belongs to cluster ${own}, its peers to cluster ${clusterId}`,
      'check the data directory and the peer addresses in cluster.yml',
    );
  }

  /** Starts or stops the active controller to match the replica's role. */
  #followRole(): void {
    const replica = this.#replica;
    const log = this.#log;
    if (replica === null || log === null) return;
    const { self, clock, topics, settings, clusterId, newUuid } = this.#options;
    const { logger, soon } = this.#options;
    const { isServing } = replica;
    // Decisions need the latest image, so the whole log must be applied first.
    const hasAll = this.image.appliedOffset === replica.logEnd.offset;
    const epoch = replica.leaderEpoch;
    if (this.#active !== null && (!isServing || this.#active.epoch !== epoch)) {
      const { controller } = this.#active;
      this.#active = null;
      controller.close(replica.leaderId);
    }
    if (this.#active !== null || !isServing || !hasAll) return;
    const controller = new ActiveController({
      self,
      image: this.image,
      replica,
      log,
      leaders: this.leaders,
      clock,
      context: { ...topics, newSecret: () => Buffer.from(newUuid() + newUuid()) },
      ...settings,
      newClusterId: () => clusterId ?? newUuid(),
      logger,
      reportError: this.#options.reportError,
    });
    this.#active = { controller, epoch };
    logger.info(
      { leaderEpoch: epoch, offset: this.image.appliedOffset },
      'this node is controller',
    );
    soon(() => this.#begin(controller));
  }

  /**
   * Deferred like local requests and heartbeats: it appends, which must not happen inside the
   * replica's commit callback.
   */
  #begin(controller: ActiveController): void {
    if (this.#active?.controller !== controller) return;
    controller.start();
    this.#membership.heartbeatSoon();
    this.#requests.retryNow();
  }

  #followController(): void {
    const { controllerId } = this;
    if (controllerId === this.#controllerId) return;
    this.#controllerId = controllerId;
    this.#membership.heartbeatSoon();
    this.#requests.tick();
    this.#options.events.onState();
  }

  #sendHeartbeat(to: NodeId, message: HeartbeatMessage): boolean {
    if (to !== this.#options.self.nodeId) return this.#options.transport.sendControl(to, message);
    this.#options.soon(() => this.#active?.controller.onHeartbeat(message));
    return this.#active !== null;
  }

  #sendRequest(to: NodeId, requestId: string, op: ControlOp): void {
    const { self, transport, soon } = this.#options;
    if (to === self.nodeId) soon(() => this.#onRequest(to, requestId, op));
    else transport.sendControl(to, { kind: 'request', requestId, op });
  }

  #onRequest(from: NodeId, requestId: string, op: ControlOp): void {
    const { self, transport } = this.#options;
    const answer = (answer: ControllerResponse): void => {
      if (from === self.nodeId) this.#requests.onResponse(from, requestId, answer);
      else transport.sendControl(from, { kind: 'response', requestId, answer });
    };
    if (this.#active !== null) this.#active.controller.handle(requestId, op, answer);
    else answer({ kind: 'not-controller', leaderId: this.controllerId });
  }

  #mergeLeaders(entries: readonly LeaderEntry[]): void {
    const { deletedTopics } = this.image;
    const changed = this.leaders.merge(entries.filter((e) => !deletedTopics.has(e.topicId)));
    if (changed.length === 0) return;
    this.#options.events.onLeaders(changed);
    this.#active?.controller.onLeaders(changed);
    this.#propagation.onProgress();
  }

  #fail(error: unknown): void {
    if (!(error instanceof LograftError)) throw error;
    this.#isFailed = true;
    this.close();
    this.#options.events.onFailed(error);
  }
}
