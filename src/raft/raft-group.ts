/**
 * One member of a Raft group as a pure state machine: messages and ticks in, {@link Ready} out. It
 * has no I/O, clock or random source of its own, and serves both partitions and the metadata group.
 *
 *   learner  ◀─────▶  follower ──▶ candidate ──▶ leader
 *   (the log does        ▲  ◀── a leader, or a ──┘   │
 *    not name it)        └───── higher term ◀────────┘  also: no majority, asked to
 *
 * A new leader does not serve at once; see {@link RaftGroup.isServingAt}. A restarted leader is a
 * follower in its old term and can lead only a later one (R7).
 */
import { assert, unreachable } from '../base/assert.js';
import type { CompactionLimits } from '../base/control-entry.js';
import { isAmong, isSameVoter, type VoterId } from '../base/partition-key.js';
import { comparePositions, type Position } from '../base/position.js';
import { LEADER_NONE, type NodeId, type Offset } from '../base/units.js';
import { Core } from './core.js';
import { Election, type ElectionOutcome } from './election.js';
import { Follower } from './follower.js';
import { Leadership } from './leadership.js';
import {
  type Append,
  isLeaderMessage,
  type PreVote,
  type RaftMessage,
  type Slice,
  type SnapshotChunk,
  type Term,
  type TimeoutNow,
  type Vote,
} from './messages.js';
import { assertTuning, type RaftConfig } from './raft-config.js';
import type {
  ElectionReason,
  FollowerStatus,
  Need,
  Order,
  RaftRole,
  Ready,
  StepDownReason,
  SyncToken,
} from './ready.js';
import type { QuiescenceContext } from './quiescence.js';
import type { TargetVoters } from './membership-plan.js';

export class RaftGroup {
  readonly #core: Core;
  readonly #election: Election;
  readonly #follower: Follower;
  #leadership: Leadership | null = null;
  #mayCampaign = true;

  constructor(config: RaftConfig) {
    assertTuning(config.tuning);
    this.#core = new Core(config);
    this.#election = new Election(this.#core);
    this.#follower = new Follower(this.#core);
  }

  get role(): RaftRole {
    if (this.#leadership !== null) return 'leader';
    if (!this.#core.isVoter) return 'learner';
    return this.#election.isCampaigning ? 'candidate' : 'follower';
  }

  /** The leader of the current term, if known. */
  get leaderId(): NodeId {
    if (this.#leadership !== null) return this.#core.self.nodeId;
    return this.#follower.leader?.nodeId ?? LEADER_NONE;
  }

  get term(): Term {
    return this.#core.term;
  }

  get commit(): Position {
    return this.#core.log.commit;
  }

  get end(): Position {
    return this.#core.log.end;
  }

  /** Everything below is durable here. */
  get syncedEnd(): Position {
    return this.#core.log.synced;
  }

  get isRecovering(): boolean {
    return this.#core.isRecovering;
  }

  /** On a follower, the ticks since it last had all that a leader announced as committed. */
  get commitLagTicks(): number {
    return this.#core.nowTick - this.#follower.caughtUpTick;
  }

  /** Whether this is a leader whose epoch start is below `commit`, confirmed since any pause. */
  isServingAt(commit: Position): boolean {
    return this.#leadership?.isServingAt(commit) ?? false;
  }

  /** Whether this leader accepts entries: not during a transfer, nor unconfirmed after a pause. */
  get mayPropose(): boolean {
    const leadership = this.#leadership;
    return leadership !== null && !leadership.isTransferring && leadership.isConfirmedSincePause;
  }

  /** The latest round that a majority acknowledged; 0 unless leader. See {@link requestRound}. */
  get confirmedRound(): number {
    return this.#leadership?.confirmedRound ?? 0;
  }

  /** A quiescent replica counts no ticks and sends no messages. */
  get isQuiescent(): boolean {
    return this.#leadership === null
      ? this.#follower.isQuiescent
      : this.#leadership.quiescentPeers !== null;
  }

  get needsTicks(): boolean {
    return !this.isQuiescent;
  }

  /** The followers that a quiescent leader notified; otherwise empty. */
  get quiescentPeers(): readonly NodeId[] {
    return this.#leadership?.quiescentPeers ?? [];
  }

  /** Identifies the current period of quiescence: increases each time, and is 0 while active. */
  get quiescenceId(): number {
    return this.isQuiescent ? this.#core.quiescenceCount : 0;
  }

  /** See {@link RaftConfig.voters}. */
  get voters(): readonly VoterId[] {
    return this.#core.voters;
  }

  /** Sets the target voters. Called on all replicas, so that any later leader can apply them. */
  setTargetVoters(target: TargetVoters): void {
    if (this.#core.setTarget(target)) this.#leadership?.onTargetChanged();
  }

  /** Sets the permanent learners. Called on all replicas. */
  setLearners(ids: readonly VoterId[]): void {
    const { learners } = this.#core;
    if (ids.length === learners.length && ids.every((id) => isAmong(learners, id))) return;
    this.#core.learners = ids;
    this.#leadership?.onTargetChanged();
  }

  /**
   * Declares nodes permanently lost. If no majority remains without them, the survivors become the
   * only voters, and entries held only by the lost nodes are gone. Must be called on every
   * survivor, and never for a node that may return. Returns false if nothing changes.
   */
  declareLost(nodeIds: readonly NodeId[]): boolean {
    if (this.#leadership !== null || !this.#core.declareLost(nodeIds)) return false;
    this.wake();
    this.#core.emit({ kind: 'possible-data-loss', from: this.#core.log.end });
    return true;
  }

  followers(): FollowerStatus[] {
    return this.#leadership?.followers() ?? [];
  }

  /**
   * Makes an idle leader quiescent and returns whether it did. Called before a tick. The driver
   * must then report link changes through {@link peerDown}, {@link peerUp}, {@link peerSilent} and
   * {@link wake}. Other activity wakes the group automatically.
   */
  maybeQuiesce(context: QuiescenceContext): boolean {
    return this.#leadership?.maybeQuiesce(context) ?? false;
  }

  /** Leaves quiescence, for example because the nodes disagree on which groups are quiescent. */
  wake(): void {
    this.#leadership?.wake();
    if (!this.#follower.isQuiescent) return;
    this.#follower.isQuiescent = false;
    this.#election.postpone();
  }

  /**
   * Advances time by one tick, unless quiescent. See {@link QuiescenceContext.hasManyActiveGroups}.
   */
  tick(hasManyActiveGroups = false): void {
    if (!this.needsTicks) return;
    this.#core.nowTick++;
    if (this.#leadership === null) this.#maybeCampaign();
    else if (!this.#leadership.tick(hasManyActiveGroups)) this.#stopLeading('no-majority');
  }

  #maybeCampaign(): void {
    if (!this.#core.isVoter || !this.#election.isDue) return;
    if (!this.#mayCampaign) return this.#election.postpone();
    if (this.#election.isVoteSyncing) return;
    this.#follower.follow(null);
    this.#onOutcome(this.#election.startPreVote());
  }

  /**
   * Handles a message from another member, dropping stale or invalid ones. Throws only if a
   * leader's log contradicts itself or the local log, which violates an invariant and stops the
   * group.
   */
  step(message: RaftMessage): void {
    const { self } = this.#core;
    if (!isSameVoter(message.to, self) || isSameVoter(message.from, self)) return;
    if (!this.#core.isPlausibleTerm(message)) return;
    if (message.type === 'pre-vote') return this.#onPreVote(message);
    if (message.type === 'vote') return this.#onVote(message);
    // A response from a non-member must not advance the term.
    if (!isLeaderMessage(message) && !this.#isMember(message.from)) return;
    if (message.term > this.#core.term) this.#enterTerm(message);
    if (message.term < this.#core.term) {
      // Pre-vote responses are valid in any term. Other older messages are stale.
      if (message.type === 'pre-voted') this.#onMessage(message);
      else if (isLeaderMessage(message)) this.#follower.respondToStaleLeader(message.from);
      return;
    }
    this.#onMessage(message);
  }

  #isMember(id: VoterId): boolean {
    return isAmong(this.#core.voters, id) || this.#leadership?.knows(id) === true;
  }

  /** The driver made durable what the token covers. */
  synced(token: SyncToken): void {
    const { log } = this.#core;
    if (!log.onSynced(token)) return;
    this.#core.releaseHeld();
    this.#onOutcome(this.#election.onDurable());
    if (this.#leadership !== null) this.#leadership.maybeCommit();
    else this.#follower.onSynced();
  }

  /** The disk is full and some writes failed. The log now covers [start, end). */
  writesFailed(start: Position, end: Position): void {
    assert(this.#leadership === null, 'a leader writes before it proposes');
    this.#core.log.rollBackTo(start, end);
  }

  /**
   * The link to a node closed after `silentTicks` without traffic. If that node was the leader, an
   * election starts at once.
   */
  peerDown(nodeId: NodeId, silentTicks = 0): void {
    this.#leadership?.peerDown(nodeId, silentTicks);
    if (this.#loseLeader(nodeId, 'link-closed')) this.#maybeCampaign();
  }

  /**
   * The link to a node is open but has been silent for `ticks`. Followers of that node treat it as
   * closed, which is safe because voters still in contact refuse the pre-vote. A leader only
   * updates that voter's last contact.
   */
  peerSilent(nodeId: NodeId, ticks: number): void {
    this.#leadership?.peerSilent(nodeId, ticks);
    if (this.#loseLeader(nodeId, 'link-silent')) this.#maybeCampaign();
  }

  /**
   * A node is alive, but the thread that runs its replica is blocked. This holds off the election
   * timeout and check-quorum, for at most `stallTicksMax` after its last message. It confirms no
   * leadership and commits nothing, so safety does not depend on it.
   */
  peerStalled(nodeId: NodeId): void {
    if (this.#leadership !== null) this.#leadership.peerStalled(nodeId);
    else if (this.leaderId === nodeId) this.#election.onLeaderStalled();
  }

  /** The link to a node is up, or writable again. */
  peerUp(nodeId: NodeId): void {
    this.#leadership?.peerUp(nodeId);
  }

  /** The process paused for over an election timeout. A quiescent leader reconfirms on waking. */
  resumedAfterPause(): void {
    // A quiescent follower has no timer and relies on link events to detect leader loss.
    if (this.#leadership !== null) this.#leadership.onPause();
    else if (!this.isQuiescent) this.#election.onPause();
  }

  /** Records that the leader appended a batch of `records` records in the current term. */
  propose(records: number): void {
    assert(this.#leadership !== null, 'only a leader appends (R2)');
    this.#leadership.wake();
    this.#core.log.proposeBatch(records);
  }

  /** Queues a log-start entry. Returns false if this replica cannot accept proposals. */
  proposeLogStart(logStartOffset: Offset): boolean {
    if (!this.mayPropose || this.#leadership === null) return false;
    this.#leadership.proposeLogStart(logStartOffset);
    return true;
  }

  /** Queues a compaction entry. The caller has checked {@link mayPropose}. */
  proposeCompaction(limits: CompactionLimits): void {
    this.#mustLead().proposeCompaction(limits);
  }

  /** Sets how far the local log is compacted. A follower reports it to its leader. */
  setCleanedOffset(offset: Offset): void {
    // If the report is lost, the election timer wakes the leader.
    if (this.#follower.setCleanedOffset(offset)) this.wake();
  }

  get cleanedOffset(): Offset {
    return this.#follower.cleanedOffset;
  }

  /** The snapshot that the driver should download, if any. */
  get snapshotOffer(): SnapshotChunk | null {
    return this.#follower.offer;
  }

  /** Replaces the log by the state of {@link snapshotOffer}, which the driver has synced. */
  acceptSnapshotOffer(): void {
    const { offer } = this.#follower;
    assert(offer !== null, 'a snapshot is on offer');
    this.#follower.install(offer, null);
  }

  /** The log start advanced through a committed control entry or a local snapshot. */
  setLogStart(start: Position): void {
    this.#core.log.setStart(start);
  }

  /**
   * Asks for a heartbeat round that begins after this call. This leader led at the time of the call
   * once {@link confirmedRound} reaches the number returned, in the same term. -1 when not leading.
   */
  requestRound(): number {
    return this.#leadership?.requestRound() ?? -1;
  }

  /** Starts a leadership transfer. Returns false if that is not possible now. */
  transferTo(nodeId: NodeId): boolean {
    return this.#leadership?.transferTo(nodeId) ?? false;
  }

  /** Steps down without choosing a successor. */
  stepDown(): void {
    if (this.#leadership !== null) this.#stopLeading('asked');
  }

  /** Allows or forbids campaigning, for example while the disk is full. Voting is unaffected. */
  setMayCampaign(mayCampaign: boolean): void {
    this.#mayCampaign = mayCampaign;
  }

  /** Whether {@link takeReady} would return something; cheap. */
  get hasWork(): boolean {
    return this.#core.hasWork || (this.#leadership?.isHeartbeatDue ?? false);
  }

  /** Whether log writes are pending. They must be done before the leader appends another batch. */
  get hasWrites(): boolean {
    return this.#core.log.hasWrites;
  }

  /** Work to do, in the order of its fields; null when there is none. */
  takeReady(): Ready | null {
    const core = this.#core;
    this.#leadership?.flushHeartbeats();
    if (!core.hasWork) return null;
    const writes = core.log.takeWrites();
    return {
      hardState: core.takeHardState(),
      writes,
      hasRecovered: core.takeRecovered(),
      sync: core.log.takeSync(),
      messages: core.takeMessages(),
      // Reported in the next Ready, once these writes have succeeded.
      commit: writes.length > 0 ? null : core.log.takeCommit(),
      events: core.takeEvents(),
    };
  }

  /**
   * Returns what to read from the log and send; call until empty. `mayGo` can defer appends that no
   * commit waits for. They are offered again on the next call.
   */
  takeOrders(mayGo: (to: VoterId, need: Need) => boolean = () => true): Order[] {
    return this.#leadership?.takeOrders(mayGo) ?? [];
  }

  /** The message for an append order, with the slices that were read for it. Counts as sent. */
  appendMessage(to: VoterId, slices: readonly Slice[]): Append {
    return this.#mustLead().appendMessage(to, slices);
  }

  /** Completes a capture order with a snapshot that ends at `position`. */
  offerSnapshot(to: VoterId, position: Position, totalBytes: number, isOffer = false): void {
    this.#mustLead().offerSnapshot(to, position, totalBytes, isOffer);
  }

  /** The message for a chunk order. Counts as sent. */
  snapshotMessage(to: VoterId, start: number, bytes: Uint8Array): SnapshotChunk {
    return this.#mustLead().snapshotMessage(to, start, bytes);
  }

  /** The link refused the message for an order. */
  sendRefused(to: VoterId): void {
    this.#mustLead().onSendRefused(to);
  }

  /** Returns whether that node was the leader. */
  #loseLeader(nodeId: NodeId, reason: ElectionReason): boolean {
    const leader = this.#follower.leader;
    if (this.#leadership !== null || leader === null || leader.nodeId !== nodeId) return false;
    this.#follower.follow(null);
    this.#election.onLeaderLost(leader, reason);
    return true;
  }

  #onMessage(message: Exclude<RaftMessage, { type: 'pre-vote' | 'vote' }>): void {
    switch (message.type) {
      case 'pre-voted':
        return this.#onOutcome(this.#election.onPreVoted(message));
      case 'voted':
        if (this.#leadership !== null) return this.#leadership.onVoted(message);
        return this.#onOutcome(this.#election.onVoted(message));
      case 'appended':
        return this.#leadership?.onAppended(message);
      case 'snapshot-received':
        return this.#leadership?.onSnapshotReceived(message);
      case 'append':
        this.#onLeaderMessage(message.from);
        return this.#follower.onAppend(message);
      case 'heartbeat':
        this.#onLeaderMessage(message.from);
        return this.#follower.onHeartbeat(message);
      case 'snapshot':
        this.#onLeaderMessage(message.from);
        return this.#follower.onChunk(message);
      case 'timeout-now':
        return this.#onTimeoutNow(message);
      default:
        return unreachable(message);
    }
  }

  /** Becomes a follower in the message's higher term. */
  #enterTerm(message: RaftMessage): void {
    if (this.#leadership !== null) this.#stopLeading('higher-term');
    this.#core.enterTerm(message.term);
    this.#follower.follow(null);
    this.#election.onIdle();
  }

  #onLeaderMessage(from: VoterId): void {
    assert(this.#leadership === null, 'one leader per term (R1)', { term: this.#core.term });
    const known = this.#follower.leader;
    if (known === null) {
      this.#core.log.resetMatched();
      this.#follower.follow(from);
    } else {
      assert(isSameVoter(known, from), 'one leader per term (R1)', { term: this.#core.term });
    }
    this.#election.onLeaderHeard();
  }

  #onPreVote(message: PreVote): void {
    const leader = this.#follower.leader;
    // A pre-vote from the leader means that it stepped down, even though its link is up.
    const isLeaders = leader !== null && isSameVoter(leader, message.from);
    if (isLeaders && message.term > this.#core.term) {
      this.#loseLeader(leader.nodeId, 'timeout');
    }
    this.#leadership?.wake();
    this.#election.onPreVote(message, this.#leadership !== null);
  }

  #onVote(message: Vote): void {
    const { term } = this.#core;
    if (message.term < term) {
      this.#core.send(message.from, { type: 'voted', isGranted: false });
      return;
    }
    const hasLeader = this.#leadership !== null || this.#election.hasLiveLeader;
    if (message.term > term) {
      if (hasLeader && !message.isTransfer) return;
      this.#enterTerm(message);
    }
    this.#election.onVote(message);
  }

  #onTimeoutNow(message: TimeoutNow): void {
    const leader = this.#follower.leader;
    const isLeaders = leader !== null && isSameVoter(leader, message.from);
    const { isVoter: isOwnVoter, isRecovering } = this.#core;
    if (!isLeaders) return;
    if (isOwnVoter && !isRecovering && this.#mayCampaign) this.#startVote(true, false);
    else this.#core.send(message.from, { type: 'voted', isGranted: false });
  }

  #startVote(isTransfer: boolean, isRecovery: boolean): void {
    this.#follower.follow(null);
    this.#election.startVote(isTransfer, isRecovery);
  }

  #onOutcome(outcome: ElectionOutcome): void {
    switch (outcome) {
      case 'none':
        return;
      case 'campaign':
        return this.#startVote(false, false);
      case 'recovery-campaign':
        return this.#startVote(false, true);
      case 'won':
        return this.#lead();
      case 'recovery-won': {
        this.#core.emit({ kind: 'possible-data-loss', from: this.#core.log.end });
        if (this.#core.isRecovering) this.#core.completeRecovery();
        return this.#lead();
      }
      default:
        return unreachable(outcome);
    }
  }

  #lead(): void {
    const core = this.#core;
    assert(this.#leadership === null, 'a leader does not win another election');
    assert(core.isVoter && !core.isRecovering, 'a leader is a voter and is not recovering');
    assert(core.log.lastEpoch < core.term, 'a leader opens a new epoch (R7)', { term: core.term });
    assert(comparePositions(core.log.commit, core.log.end) <= 0, 'commit <= end');
    const reason = this.#election.onWon();
    this.#follower.follow(null);
    this.#leadership = new Leadership(core);
    core.emit({ kind: 'leader', term: core.term, reason });
  }

  #stopLeading(reason: StepDownReason): void {
    assert(this.#leadership !== null, 'only a leader steps down');
    this.#leadership = null;
    this.#core.log.resetMatched();
    this.#election.onIdle();
    this.#core.emit({ kind: 'stepped-down', term: this.#core.term, reason });
  }

  #mustLead(): Leadership {
    assert(this.#leadership !== null, 'orders are executed while still leader');
    return this.#leadership;
  }
}
