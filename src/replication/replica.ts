/**
 * One replica of a partition. It drives the pure Raft core against the log, the shard's WAL and the
 * peer links, processing each `Ready` in order. A sync error or a broken invariant permanently
 * stops this replica, but not the node. Shard thread.
 */
import { assert } from '../base/assert.js';
import type { CompactionLimits } from '../base/control-entry.js';
import { LograftError } from '../base/errors.js';
import { failStop } from '../base/fail-stop.js';
import type { PartitionKey, VoterId } from '../base/partition-key.js';
import { isSamePosition, type Position } from '../base/position.js';
import {
  LEADER_NONE,
  type LeaderEpoch,
  type MonotonicMs,
  type NodeId,
  type Offset,
} from '../base/units.js';
import type { StagedPrefix } from '../log/compaction/staged-prefix.js';
import type { PartitionLog } from '../log/partition-log.js';
import type { RaftMessage, SnapshotChunk } from '../raft/messages.js';
import { RaftGroup } from '../raft/raft-group.js';
import type { FollowerStatus, RaftEvent, RaftRole, Ready, SyncToken } from '../raft/ready.js';
import type { QuiescenceContext } from '../raft/quiescence.js';
import type { TargetVoters } from '../raft/membership-plan.js';
import { stampLeader } from '../records/batch.js';
import { appendFault } from './append-check.js';
import { defersToPreferredReplica } from './preferred-replica.js';
import { isReadableFollower, selectReadReplica } from './follower-reads.js';
import { inSyncOf } from './in-sync.js';
import { LogWriter } from './log-writer.js';
import { AppendSender } from './append-sender.js';
import { raftConfigOf, quiescenceContextOf, reportClosedLinks } from './raft-start.js';
import type { ReplicaEvent, ReplicaOptions } from './replica-ports.js';
import { CommitNotifier, Confirmations, RoleNotifier } from './replica-notifications.js';
import { SpaceRules } from './space-rules.js';
import { isDiskFull, storageFailure } from './storage-errors.js';
import { TransferTargets } from './transfer-targets.js';
import { SyncPipeline } from './sync-pipeline.js';

export type {
  PeerLiveness,
  PeerTransport,
  ReplicaEvent,
  ReplicaEvents,
  ReplicaOptions,
  ReplicationTuning,
  StateSnapshots,
} from './replica-ports.js';

/**
 * After a full disk, the replica does not campaign or repeat a leadership transfer for this long.
 */
const FULL_MS = 3_000;
/** From this size on, the cost of an append is in its bytes, so a longer delay saves nothing. */
const DELAYED_BYTES_MAX = 96 << 10;

export class Replica {
  readonly group: PartitionKey;
  readonly #options: ReplicaOptions;
  readonly #raft: RaftGroup;
  readonly #log: PartitionLog;
  readonly #writer: LogWriter;
  readonly #sender: AppendSender;
  readonly #syncs: SyncPipeline;
  readonly #space: SpaceRules;
  readonly #openedMs: MonotonicMs;
  /** The log end when this round of delayed appends began; -1 if none are delayed. */
  #roundEndOffset: Offset = -1;
  #delayedBytes = 0;
  #isDirty = false;
  #isClosed = false;
  #isRetiring = false;
  #failure: Error | null = null;
  readonly #confirmations = new Confirmations();
  readonly #applied: CommitNotifier;
  #fullUntilMs: MonotonicMs = Number.NEGATIVE_INFINITY;
  readonly #notifier: RoleNotifier;
  readonly #transferTargets = new TransferTargets();
  readonly #quiescenceContext: QuiescenceContext | null;
  /** The quiescence number last reported to the owner, or 0 while active. */
  #reportedQuiescence = 0;

  constructor(options: ReplicaOptions) {
    this.#options = options;
    this.group = options.group;
    this.#openedMs = options.clock.monotonicMs();
    this.#log = options.log;
    this.#raft = new RaftGroup(raftConfigOf(options));
    this.#raft.setCleanedOffset(this.#log.prefix.cleanedTo);
    this.#applied = new CommitNotifier(this.#log, options.events, this.#raft.commit);
    this.#writer = new LogWriter(options, this.#applied);
    this.#space = new SpaceRules(this.#raft, options);
    this.#sender = new AppendSender(this.#raft, options, this.#space, () => this.#holdSpares());
    this.#syncs = new SyncPipeline({
      log: this.#log,
      durability: options.durability,
      onSynced: (token) => this.#onSynced(token),
      onDone: (error, token) => this.#onSyncDone(error, token),
    });
    this.#quiescenceContext = quiescenceContextOf(options);
    this.#notifier = new RoleNotifier(options.events, this.role, this.leaderEpoch);
    this.#markDirty();
  }

  get role(): RaftRole {
    return this.#failure === null ? this.#raft.role : 'follower';
  }

  /** -1 if the leader is unknown. */
  get leaderId(): NodeId {
    return this.#failure === null ? this.#raft.leaderId : LEADER_NONE;
  }

  get leaderEpoch(): LeaderEpoch {
    return this.#raft.term;
  }

  /**
   * Whether this leader has committed its epoch start and, after a pause, been confirmed by a
   * quorum.
   */
  get isServing(): boolean {
    return this.#failure === null && this.#raft.isServingAt(this.#applied.position);
  }

  get highWatermark(): Offset {
    return this.#applied.position.offset;
  }

  get commitPosition(): Position {
    return this.#applied.position;
  }

  get logEnd(): Position {
    return this.#raft.end;
  }

  /** Everything below is durable on this node (`acks=1`). */
  get localSyncedOffset(): Offset {
    return this.#raft.syncedEnd.offset;
  }

  /**
   * On a leader, the offset below which `count` voters, counting itself, have synced everything.
   */
  offsetHeldBy(count: number): Offset {
    const followers = this.#raft.followers().filter(({ isVoter }) => isVoter);
    const ends = [this.localSyncedOffset, ...followers.map(({ match }) => match.offset)];
    return ends.sort((a, b) => b - a)[count - 1] ?? 0;
  }

  get isForgetful(): boolean {
    return this.#raft.isRecovering;
  }

  /** Whether {@link drain} has work. Always false once failed or closed. */
  get isDirty(): boolean {
    return this.#isDirty && this.#failure === null && !this.#isClosed;
  }

  get failure(): Error | null {
    return this.#failure;
  }

  /** Whether {@link append} would accept a batch now. */
  get mayAppend(): boolean {
    return this.#failure === null && !this.#isClosed && this.#raft.mayPropose;
  }

  setMinInSync(count: number): void {
    this.#space.minInSync = count;
  }

  /** See {@link SpaceRules.lacksSpace}. */
  lacksSpace(freeBytes = Infinity): boolean {
    return this.#space.lacksSpace(freeBytes);
  }

  /** See {@link SpaceRules.blockingFollowers}. Empty on a follower. */
  blockingFollowers(): NodeId[] {
    return this.role === 'leader' ? this.#space.blockingFollowers() : [];
  }

  lowVoters(): NodeId[] {
    return this.#space.lowVoters();
  }

  /**
   * Appends one validated batch: stamps its base offset and epoch in place and returns the offset.
   * Throws `NOT_LEADER`, `STORAGE_FULL` or `STORAGE_FAILED`; all three are definite.
   */
  append(bytes: Uint8Array, start: number, length: number): Offset {
    // A quiescent leader is unconfirmed after a pause. Wake it so that the client's retry succeeds.
    if (!this.mayAppend && this.isQuiescent) this.wake();
    if (!this.mayAppend) throw new LograftError('NOT_LEADER', 'this replica is not the leader');
    if (this.#raft.hasWrites) this.#guard(() => this.#processReadys());
    if (!this.mayAppend) throw new LograftError('NOT_LEADER', 'this replica is not the leader');
    const baseOffset = this.#raft.end.offset;
    assert(
      isSamePosition(this.#log.logEnd, this.#raft.end),
      'the log and the Raft core have the same end',
      {
        log: this.#log.logEnd,
        core: this.#raft.end,
      },
    );
    stampLeader(bytes, start, baseOffset, this.#raft.term);
    try {
      this.#raft.propose(this.#writer.appendBatch(bytes, start, length));
    } catch (error) {
      throw this.#onAppendError(error);
    }
    if (this.#roundEndOffset !== -1) this.#delayedBytes += length;
    this.#markDirty();
    return baseOffset;
  }

  /** The voters of the newest voters entry in the log, committed or not. */
  get voters(): readonly VoterId[] {
    return this.#raft.voters;
  }

  /** Sets the target voters. The leader moves towards them one change at a time. */
  setTargetVoters(target: TargetVoters): void {
    this.#raft.setTargetVoters(target);
    this.#markDirty();
  }

  /** See {@link RaftGroup.declareLost}. */
  declareLost(nodeIds: readonly NodeId[]): boolean {
    const isDeclared = this.#raft.declareLost(nodeIds);
    this.#markDirty();
    return isDeclared;
  }

  /** Sets the replicas that receive the log but will not become voters. */
  setLearners(ids: readonly VoterId[]): void {
    this.#raft.setLearners(ids);
    this.#markDirty();
  }

  /** Proposes a new log start offset. It takes effect when its control entry commits. */
  proposeLogStart(offset: Offset): boolean {
    if (!this.mayAppend || !this.#raft.proposeLogStart(offset)) return false;
    this.#markDirty();
    return true;
  }

  /** Proposes new compaction limits. They take effect when their control entry commits. */
  proposeCompaction(limits: CompactionLimits): boolean {
    // A quiescent leader is unconfirmed after a pause, until it wakes.
    this.wake();
    if (this.mayAppend) this.#raft.proposeCompaction(limits);
    return this.mayAppend;
  }

  /** The committed compaction limits. */
  get compaction(): CompactionLimits {
    return this.#applied.compaction;
  }

  /** How far the local log is durably compacted. */
  get cleanedOffset(): Offset {
    return this.#raft.cleanedOffset;
  }

  /** Set while this log ends below the leader's compacted prefix, which it must download. */
  get snapshotOffer(): SnapshotChunk | null {
    return this.#raft.snapshotOffer;
  }

  /** Replaces the whole log by a downloaded prefix. False if it is not on offer, or on an error. */
  installPrefix(staged: StagedPrefix): boolean {
    if (this.snapshotOffer?.position.offset !== staged.endOffset) return false;
    this.#guard(() => {
      this.#writer.staged = staged;
      this.#raft.acceptSnapshotOffer();
      this.#processReadys();
      this.#writer.staged = undefined;
    });
    this.#onPrefixChanged();
    return this.#failure === null && this.#log.prefix.endOffset === staged.endOffset;
  }

  /** Replaces the committed start of the log by a prefix. False if that is outdated. */
  swapPrefix(staged: StagedPrefix): boolean {
    if (staged.endOffset > this.highWatermark || !this.#log.swapPrefix(staged)) return false;
    this.#onPrefixChanged();
    return true;
  }

  /** Handles a peer's message. Its payload begins at `start` and is valid only during the call. */
  receive(message: RaftMessage, bytes: Uint8Array, start: number): void {
    if (this.#failure !== null || this.#isClosed) return;
    this.#guard(() => {
      if (message.type === 'append') {
        const fault = appendFault(message, bytes, start);
        if (fault !== null) {
          const from = message.from.nodeId;
          this.#emit({ kind: 'append-refused', from, reason: fault });
          return;
        }
        this.#writer.setPayload(message, bytes, start);
        this.#raft.step(message);
        this.#processReadys();
        this.#writer.clearPayload();
      } else {
        // A quiescent replica gets no ticks, so its eligibility may be stale.
        if (message.type === 'timeout-now') this.#updateEligibility();
        this.#raft.step(message);
      }
    });
    this.#markDirty();
  }

  /** False while the replica is quiescent. */
  get needsTicks(): boolean {
    return this.#failure === null && !this.#isClosed && this.#raft.needsTicks;
  }

  get isQuiescent(): boolean {
    return this.#failure === null && !this.#isClosed && this.#raft.isQuiescent;
  }

  /** Ends quiescence, for example when the nodes disagree about it. */
  wake(): void {
    this.#raft.wake();
    this.#markDirty();
  }

  /** Called by the shard every `tickMs`. No effect while quiescent. */
  tick(): void {
    if (!this.needsTicks) return;
    this.#updateEligibility();
    this.#guard(() => {
      const context = this.#quiescenceContext;
      const hasQuiesced = context !== null && this.#raft.maybeQuiesce(context);
      if (!hasQuiesced) this.#raft.tick(context?.hasManyActiveGroups());
    });
    if (this.#raft.hasWork || this.#sender.isThrottled) this.#markDirty();
    else this.#reportQuiescence();
  }

  /** Persists, sends and notifies at the end of a loop iteration. Cheap when idle. */
  drain(): void {
    if (this.#failure !== null || this.#isClosed) return;
    this.#isDirty = false;
    this.#guard(() => {
      this.#processReadys();
      // Last, so that this drain does not truncate or close a range that was read for a follower.
      this.#raft.setLogStart(this.#log.logStart);
      this.#sender.sendAll();
      this.#processReadys();
    });
    this.#settleConfirmations();
    this.#reportRole();
  }

  /** Whether small batches keep arriving, and those from before this round are committed. */
  mayDelayLonger(): boolean {
    const before = this.#roundEndOffset;
    this.#roundEndOffset = this.#raft.end.offset;
    // Consumers may be waiting at a follower.
    if (this.#options.tuning.raft.isCommitAnnounced) return false;
    const isFlowing = this.#roundEndOffset > before && this.highWatermark >= before;
    return isFlowing && this.#delayedBytes < DELAYED_BYTES_MAX;
  }

  /** Releases the delayed appends; see {@link DelayedAppends}. */
  sendDelayedAppends(): void {
    this.#roundEndOffset = -1;
    this.#delayedBytes = 0;
    this.#sender.areSparesDue = true;
    this.#markDirty();
  }

  onLinkDown(nodeId: NodeId, silentTicks = 0): void {
    this.#raft.peerDown(nodeId, silentTicks);
    this.#linksChanged();
  }

  /** The link is open, but has received nothing for `ticks`. */
  onLinkSilent(nodeId: NodeId, ticks: number): void {
    this.#raft.peerSilent(nodeId, ticks);
    this.#linksChanged();
  }

  /** See {@link RaftGroup.peerStalled}. */
  onPeerStalled(nodeId: NodeId): void {
    this.#raft.peerStalled(nodeId);
  }

  /** The link is up, or writable again after refusing a message. */
  onLinkUp(nodeId: NodeId): void {
    this.#raft.peerUp(nodeId);
    this.#linksChanged();
  }

  /**
   * The process paused for over an election timeout. Stops serving until a quorum confirms the
   * leader.
   */
  resumedAfterPause(): void {
    this.#raft.resumedAfterPause();
    this.#linksChanged();
    this.#reportRole();
  }

  /** The in-sync replicas, leader first. Empty on a follower. */
  inSync(): NodeId[] {
    return this.role === 'leader' ? inSyncOf(this.#options, this.#raft.followers()) : [];
  }

  /** Whether this is a follower that is current enough to serve consumers. */
  get isReadableFollower(): boolean {
    if (this.#failure !== null || this.#isClosed) return false;
    return isReadableFollower(this.#raft, this.#options.tuning);
  }

  /** On a leader, the follower among `nodeIds` that should serve a consumer at `offset`. */
  readReplica(nodeIds: readonly NodeId[], offset: Offset): NodeId | null {
    return selectReadReplica(this.#options, this.#raft.followers(), nodeIds, offset);
  }

  /** The length of the ticks in {@link followerProgress}. */
  get tickMs(): number {
    return this.#options.tuning.tickMs;
  }

  followerProgress(): FollowerStatus[] {
    return this.#raft.followers();
  }

  /** Confirms leadership with a heartbeat round that starts after this call. */
  confirmLeadership(done: (isConfirmed: boolean) => void): void {
    try {
      const round = this.#failure === null && !this.#isClosed ? this.#raft.requestRound() : -1;
      if (round === -1) {
        done(false);
        return;
      }
      this.#confirmations.add(round, this.#raft.term, done);
      this.#markDirty();
    } catch (error) {
      throw failStop(error);
    }
  }

  /**
   * Transfers leadership to `to`, or else to the most up-to-date follower that `mayLead`. Returns
   * false if there is no such target.
   */
  transferLeadership(to?: NodeId, mayLead: (nodeId: NodeId) => boolean = () => true): boolean {
    try {
      if (this.role !== 'leader') return false;
      if (to !== undefined && this.#options.lowDisks?.has(to) === true) return false;
      const successor = to ?? this.#transferTargets.best(this.#raft.followers(), mayLead);
      if (successor === null || !this.#raft.transferTo(successor)) return false;
      this.#markDirty();
      return true;
    } catch (error) {
      throw failStop(error);
    }
  }

  /** The disk has free space again, so the replica may campaign at once. */
  onSpaceAvailable(): void {
    this.#fullUntilMs = Number.NEGATIVE_INFINITY;
  }

  /** Steps down even if no follower has caught up, and lets the others campaign first. */
  stepDownAndYield(): void {
    if (this.role !== 'leader') return;
    this.#fullUntilMs = this.#options.clock.monotonicMs() + FULL_MS;
    this.#raft.setMayCampaign(false);
    this.#raft.stepDown();
    this.#markDirty();
  }

  /** The node is shutting down. The replica still votes and follows, but never campaigns again. */
  retire(): void {
    this.#isRetiring = true;
    this.#raft.setMayCampaign(false);
  }

  /** Fails pending leadership confirmations. The caller closes the log and the WAL. */
  close(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#reportQuiescence();
    this.#settleConfirmations();
  }

  /** Reports the cleaned offset only once a crash can no longer bring the old records back. */
  #onPrefixChanged(): void {
    const { cleanedTo } = this.#log.prefix;
    this.#markDirty();
    this.#log.syncTo((error) => {
      const isCurrent = error === null && cleanedTo === this.#log.prefix.cleanedTo;
      if (isCurrent) this.#raft.setCleanedOffset(cleanedTo);
      this.#onSyncDone(error, null);
    });
  }

  #holdSpares(): boolean {
    const { spares } = this.#options;
    // Producers may wait for more than a majority, and a low voter may be sent nothing.
    if (this.#space.minInSync > 2 || this.#space.isAnyNodeLow || spares === undefined) return false;
    if (this.#roundEndOffset !== -1) return true;
    this.#roundEndOffset = this.#raft.end.offset;
    return spares.hold(this);
  }

  /** Processes every Ready and starts syncs, which may complete synchronously. */
  #processReadys(): void {
    while (true) {
      const ready = this.#raft.takeReady();
      if (ready !== null) this.#process(ready);
      else if (!this.#syncs.start()) return;
    }
  }

  /** The order of these steps is part of the Ready contract. */
  #process(ready: Ready): void {
    const { wal, group, transport } = this.#options;
    if (ready.hardState !== null) wal.setHardState(group, ready.hardState);
    if (ready.writes.length > 0) this.#write(ready);
    if (ready.hasRecovered) this.#log.clearRecovering();
    if (ready.sync !== null) this.#syncs.want(ready.sync);
    for (const message of ready.messages) transport.send(message.to.nodeId, group, message, []);
    if (ready.commit !== null) this.#applied.advance(ready.commit);
    for (const event of ready.events) this.#emit(event);
  }

  #write(ready: Ready): void {
    try {
      for (const write of ready.writes) this.#writer.write(write);
    } catch (error) {
      if (!isDiskFull(error)) throw error;
      this.#onFull();
      this.#raft.writesFailed(this.#log.logStart, this.#log.logEnd);
    }
  }

  /** Usually runs outside a socket iteration. */
  #onSyncDone(error: Error | null, token: SyncToken | null): void {
    if (this.#isClosed || this.#failure !== null) return;
    if (error !== null) this.#fail(storageFailure(error));
    else if (token !== null) this.#guard(() => this.#onSynced(token));
    this.#markDirty();
  }

  #onSynced(token: SyncToken): void {
    const before = this.#raft.syncedEnd.offset;
    this.#raft.synced(token);
    if (this.#raft.syncedEnd.offset > before) this.#options.events.onSynced?.();
  }

  #onAppendError(error: unknown): Error {
    if (isDiskFull(error)) {
      this.#onFull();
      return new LograftError('STORAGE_FULL', 'the disk is full', undefined, { cause: error });
    }
    const failure = storageFailure(error);
    this.#fail(failure);
    return failure;
  }

  /** Moves leadership to a node with free space. Voters and acknowledged data are unaffected. */
  #onFull(): void {
    const nowMs = this.#options.clock.monotonicMs();
    if (nowMs < this.#fullUntilMs) return;
    this.#fullUntilMs = nowMs + FULL_MS;
    this.#emit({ kind: 'storage-full' });
    this.transferLeadership(undefined, (nodeId) => this.#options.lowDisks?.has(nodeId) !== true);
  }

  #settleConfirmations(): void {
    if (this.#confirmations.isEmpty) return;
    const isLost = this.#failure !== null || this.#isClosed || this.#raft.role !== 'leader';
    this.#confirmations.settle(isLost ? null : this.#raft.confirmedRound, this.#raft.term);
  }

  #reportRole(): void {
    this.#notifier.notify(this.role, this.leaderId, this.leaderEpoch, this.isServing);
  }

  #markDirty(): void {
    this.#reportQuiescence();
    if (this.#isDirty || this.#isClosed || this.#failure !== null) return;
    this.#isDirty = true;
    this.#options.events.onDirty();
  }

  /** A link event reaches every replica at once, so those that stay quiescent skip the drain. */
  #linksChanged(): void {
    if (!this.isQuiescent) this.#markDirty();
  }

  #updateEligibility(): void {
    const nowMs = this.#options.clock.monotonicMs();
    const isNew =
      this.#raft.term === 0 && defersToPreferredReplica(this.#options, nowMs - this.#openedMs);
    const isDiskUsable = nowMs >= this.#fullUntilMs && this.#options.isDiskHung?.() !== true;
    this.#raft.setMayCampaign(isDiskUsable && !this.#isRetiring && !isNew);
  }

  #reportQuiescence(): void {
    const { isQuiescent } = this;
    const number = isQuiescent ? this.#raft.quiescenceId : 0;
    if (number === this.#reportedQuiescence) return;
    this.#reportedQuiescence = number;
    const { leaderId, leaderEpoch } = this;
    const state = isQuiescent
      ? { leaderId, leaderEpoch, notified: this.#raft.quiescentPeers }
      : null;
    this.#options.events.onQuiescence?.(state);
  }

  #emit(event: RaftEvent | ReplicaEvent): void {
    this.#transferTargets.note(event);
    this.#options.events.onEvent?.(event);
  }

  /** Confines a broken invariant or a disk failure to this replica. */
  #guard(work: () => void): void {
    if (this.#failure !== null) return;
    try {
      const roleBefore = this.#raft.role;
      work();
      // At once: a link that reopens before the next drain would hide that its follower was away.
      if (roleBefore !== 'leader' && this.#raft.role === 'leader') {
        reportClosedLinks(this.#raft, this.#quiescenceContext);
      }
    } catch (error) {
      this.#fail(error instanceof Error ? error : new Error(String(error)));
    }
  }

  #fail(error: Error): void {
    if (this.#failure !== null || this.#isClosed) return;
    this.#failure = error;
    this.#reportQuiescence();
    this.#settleConfirmations();
    this.#reportRole();
    this.#options.events.onFailed(error);
  }
}
