/**
 * One member of one Raft group, as a value: messages and ticks in, {@link Ready} out. No clock,
 * socket, file, promise or random source of its own; the same code serves every partition and the
 * metadata group.
 *
 *   learner  ◀─────▶  follower ──▶ candidate ──▶ leader
 *   (the log does        ▲  ◀── a leader, or a ──┘   │
 *    not name it)        └───── higher term ◀────────┘  also: no majority, asked to
 *
 * Elected is not yet serving: see {@link RaftGroup.isServingAt}. A restarted leader starts as a
 * follower of its old term and can only lead a later one (R7).
 */
import { assert, unreachable } from '../base/assert.js';
import { isAmong, isSameVoter, type VoterId } from '../base/group.js';
import { comparePositions, type Position } from '../base/position.js';
import { LEADER_NONE, type NodeId, type Offset } from '../base/units.js';
import { Core } from './core.js';
import { Election, type ElectionOutcome } from './election.js';
import { Following } from './following.js';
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
import { assertKnobs, type RaftConfig } from './raft-config.js';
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
import type { Surroundings } from './rest.js';
import type { VoterWish } from './voter-change.js';

export class RaftGroup {
  readonly #core: Core;
  readonly #election: Election;
  readonly #following: Following;
  #leadership: Leadership | null = null;
  #mayStand = true;

  constructor(config: RaftConfig) {
    assertKnobs(config.knobs);
    this.#core = new Core(config);
    this.#election = new Election(this.#core);
    this.#following = new Following(this.#core);
  }

  get role(): RaftRole {
    if (this.#leadership !== null) return 'leader';
    if (!this.#core.isVoter) return 'learner';
    return this.#election.isStanding ? 'candidate' : 'follower';
  }

  /** Who leads the newest term, as far as known. */
  get leaderId(): NodeId {
    if (this.#leadership !== null) return this.#core.self.nodeId;
    return this.#following.leader?.nodeId ?? LEADER_NONE;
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

  get isForgetful(): boolean {
    return this.#core.isForgetful;
  }

  /** A leader whose epoch start is committed, as far as its owner knows, and sure since a gap. */
  isServingAt(commit: Position): boolean {
    return this.#leadership?.isServingAt(commit) ?? false;
  }

  /** A leader that takes entries: not handing over, not back from a gap unconfirmed. */
  get mayPropose(): boolean {
    const leadership = this.#leadership;
    return leadership !== null && !leadership.isTransferring && leadership.isConfirmedSinceGap;
  }

  /** Newest round that a majority answered, see {@link requestRound}; 0 when not leading. */
  get confirmedRound(): number {
    return this.#leadership?.confirmedRound ?? 0;
  }

  /** Nothing happens here until there is news: no time passes, nothing is said. */
  get isQuiet(): boolean {
    return this.#leadership === null
      ? this.#following.isQuiet
      : this.#leadership.quietPeers !== null;
  }

  /** Time means something here: {@link tick} is to be called. */
  get needsTicks(): boolean {
    return !this.isQuiet;
  }

  /** Whom a quiet leader has told; nobody else's. */
  get quietPeers(): readonly NodeId[] {
    return this.#leadership?.quietPeers ?? [];
  }

  /** Names a rest: 0 while awake, and larger each time. */
  get quietNumber(): number {
    return this.isQuiet ? this.#core.quiets : 0;
  }

  /** See {@link RaftConfig.voters}. */
  get voters(): readonly VoterId[] {
    return this.#core.voters;
  }

  /** Who is to vote: told to all replicas, and seen to by the one that leads, now or later. */
  setWish(wish: VoterWish): void {
    if (this.#core.takeWish(wish)) this.#leadership?.onWish();
  }

  /** Who is sent the log without being meant to vote: told to all, as the wish is. */
  setLearners(ids: readonly VoterId[]): void {
    const { learners } = this.#core;
    if (ids.length === learners.length && ids.every((id) => isAmong(learners, id))) return;
    this.#core.learners = ids;
    this.#leadership?.onWish();
  }

  /**
   * These nodes never come back. Where no majority of the voters is left without them, the others
   * vote alone from now on, and what only the lost ones had is gone; so it must be said to all who
   * are left, and never of a node that may return. False where there is nothing to give up.
   */
  giveUp(nodeIds: readonly NodeId[]): boolean {
    if (this.#leadership !== null || !this.#core.giveUp(nodeIds)) return false;
    this.wake();
    this.#core.emit({ kind: 'possible-data-loss', from: this.#core.log.end });
    return true;
  }

  followers(): FollowerStatus[] {
    return this.#leadership?.followers() ?? [];
  }

  /**
   * Goes quiet if this replica leads and nothing is left to say; false while something is. Asked
   * before a tick. The driver wakes it when it hears of the other nodes, see {@link peerDown},
   * {@link peerUp}, {@link peerSilent} and {@link wake}; everything else wakes it by itself.
   */
  maybeRest(surroundings: Surroundings): boolean {
    return this.#leadership?.maybeRest(surroundings) ?? false;
  }

  /** The nodes do not agree on who is quiet: this replica looks for itself. */
  wake(): void {
    this.#leadership?.wake();
    if (!this.#following.isQuiet) return;
    this.#following.isQuiet = false;
    this.#election.postpone();
  }

  /** One unit of time has passed; not for who is quiet. See {@link Surroundings.isCrowded}. */
  tick(isCrowded = false): void {
    if (!this.needsTicks) return;
    this.#core.nowTick++;
    if (this.#leadership === null) this.#maybeStand();
    else if (!this.#leadership.tick(isCrowded)) this.#stopLeading('no-majority');
  }

  #maybeStand(): void {
    if (!this.#core.isVoter || !this.#election.isDue) return;
    if (!this.#mayStand) return this.#election.postpone();
    this.#following.follow(null);
    this.#onOutcome(this.#election.startPreVote());
  }

  /**
   * A message of another member. What is of no use is dropped. Nothing from outside throws, except
   * that a leader whose log contradicts itself or ours breaks an invariant, which stops the group.
   */
  step(message: RaftMessage): void {
    const { self } = this.#core;
    if (!isSameVoter(message.to, self) || isSameVoter(message.from, self)) return;
    if (!this.#core.believes(message)) return;
    if (message.type === 'pre-vote') return this.#onPreVote(message);
    if (message.type === 'vote') return this.#onVote(message);
    // Who is left out of the group, or was never in it, ends no term with an answer.
    if (!isLeaderMessage(message) && !this.#isMember(message.from)) return;
    if (message.term > this.#core.term) this.#enterTerm(message);
    if (message.term < this.#core.term) {
      // Answers to pre-votes are given in any term; the rest of the past is over.
      if (message.type === 'pre-voted') this.#onMessage(message);
      else if (isLeaderMessage(message)) this.#following.answerStale(message.from);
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
    else this.#following.onSynced();
  }

  /** The driver could not write all (its disk is full): the log is what lies in [start, end). */
  writesFailed(start: Position, end: Position): void {
    assert(this.#leadership === null, 'a leader writes before it proposes');
    this.#core.log.retreatTo(start, end);
  }

  /**
   * The link to a node closed, after so many ticks in which nothing came over it. If the node led,
   * the group looks for a new leader at once.
   */
  peerDown(nodeId: NodeId, silentTicks = 0): void {
    this.#leadership?.peerDown(nodeId, silentTicks);
    if (this.#loseLeader(nodeId, 'link-closed')) this.#maybeStand();
  }

  /**
   * The link to a node stands, but nothing came over it for so many ticks. If the node led, this is
   * as good as a closed link: whoever still hears it refuses to elect another one. To a leader it
   * says how long that voter has not been heard, and no more.
   */
  peerSilent(nodeId: NodeId, ticks: number): void {
    this.#leadership?.peerSilent(nodeId, ticks);
    if (this.#loseLeader(nodeId, 'link-silent')) this.#maybeStand();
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

  /** The link to a node is up, or takes bytes again. */
  peerUp(nodeId: NodeId): void {
    this.#leadership?.peerUp(nodeId);
  }

  /** Time stood still for longer than an election. A leader at rest asks when it is woken. */
  resumedAfterGap(): void {
    // A quiet follower has no time to lose, and its leader's links tell what became of it.
    if (this.#leadership !== null) this.#leadership.onGap();
    else if (!this.isQuiet) this.#election.onGap();
  }

  /** A batch of `records` records was written behind the end of the log, in the own term. */
  propose(records: number): void {
    assert(this.#leadership !== null, 'only a leader appends (R2)');
    this.#leadership.wake();
    this.#core.log.proposeBatch(records);
  }

  /** Queues a mark that moves the log start. Returns false when this is no (willing) leader. */
  proposeLogStart(logStartOffset: Offset): boolean {
    if (!this.mayPropose || this.#leadership === null) return false;
    this.#leadership.proposeLogStart(logStartOffset);
    return true;
  }

  /** The log's start moved, by a committed mark or below a local snapshot. */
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

  /** Hands over to a voter that will be waited for; false when that is not possible. */
  transferTo(nodeId: NodeId): boolean {
    return this.#leadership?.transferTo(nodeId) ?? false;
  }

  /** Stops leading, without a successor in mind. */
  stepDown(): void {
    if (this.#leadership !== null) this.#stopLeading('asked');
  }

  /** Whether this replica may try to lead (its disk takes writes). It votes in any case. */
  setMayStand(mayStand: boolean): void {
    this.#mayStand = mayStand;
  }

  /** Whether {@link takeReady} would return something; cheap. */
  get hasWork(): boolean {
    return this.#core.hasWork || (this.#leadership?.isBeatDue ?? false);
  }

  /** True when log writes wait in a Ready: a leader's next batch must come behind them. */
  get hasWrites(): boolean {
    return this.#core.log.hasWrites;
  }

  /** Work to do, in the order of its fields; null when there is none. */
  takeReady(): Ready | null {
    const core = this.#core;
    this.#leadership?.flushBeats();
    if (!core.hasWork) return null;
    const writes = core.log.takeWrites();
    return {
      hardState: core.takeHardState(),
      writes,
      hasRemembered: core.takeRemembered(),
      sync: core.log.takeSync(),
      messages: core.takeMessages(),
      // Told in the next one, when these writes are known to have been possible.
      commit: writes.length > 0 ? null : core.log.takeCommit(),
      events: core.takeEvents(),
    };
  }

  /**
   * What to read from the log and send; ask again until it is empty. `mayGo` is asked where
   * nobody waits for a replica that lacks something; what it refuses is there again the next time.
   */
  takeOrders(mayGo: (to: VoterId, need: Need) => boolean = () => true): Order[] {
    return this.#leadership?.takeOrders(mayGo) ?? [];
  }

  /** The message for an append order, with the slices that were read for it. Counts as sent. */
  appendMessage(to: VoterId, slices: readonly Slice[]): Append {
    return this.#mustLead().appendMessage(to, slices);
  }

  /** Answers a capture order: the state ends at `position`. */
  offerSnapshot(to: VoterId, position: Position, totalBytes: number): void {
    this.#mustLead().offerSnapshot(to, position, totalBytes);
  }

  /** The message for a chunk order. Counts as sent. */
  snapshotMessage(to: VoterId, start: number, bytes: Uint8Array): SnapshotChunk {
    return this.#mustLead().snapshotMessage(to, start, bytes);
  }

  /** The link did not take what an order asked for. */
  sendRefused(to: VoterId): void {
    this.#mustLead().onSendRefused(to);
  }

  /** Whether that node led until now. */
  #loseLeader(nodeId: NodeId, reason: ElectionReason): boolean {
    const leader = this.#following.leader;
    if (this.#leadership !== null || leader === null || leader.nodeId !== nodeId) return false;
    this.#following.follow(null);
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
        this.#hearLeader(message.from);
        return this.#following.onAppend(message);
      case 'heartbeat':
        this.#hearLeader(message.from);
        return this.#following.onHeartbeat(message);
      case 'snapshot':
        this.#hearLeader(message.from);
        return this.#following.onChunk(message);
      case 'timeout-now':
        return this.#onTimeoutNow(message);
      default:
        return unreachable(message);
    }
  }

  /** A later term exists: whatever this replica was, it now follows. */
  #enterTerm(message: RaftMessage): void {
    if (this.#leadership !== null) this.#stopLeading('higher-term');
    this.#core.enterTerm(message.term);
    this.#following.follow(null);
    this.#election.onIdle();
  }

  #hearLeader(from: VoterId): void {
    assert(this.#leadership === null, 'one leader a term (R1)', { term: this.#core.term });
    const known = this.#following.leader;
    if (known === null) {
      this.#core.log.resetMatched();
      this.#following.follow(from);
    } else {
      assert(isSameVoter(known, from), 'one leader a term (R1)', { term: this.#core.term });
    }
    this.#election.onLeaderHeard();
  }

  #onPreVote(message: PreVote): void {
    const leader = this.#following.leader;
    // In a later term than the one it led: it does not lead any more, whatever its links say.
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
    const hasLeader = this.#leadership !== null || this.#election.hearsLeader;
    if (message.term > term) {
      if (hasLeader && !message.isTransfer) return;
      this.#enterTerm(message);
    }
    this.#election.onVote(message);
  }

  #onTimeoutNow(message: TimeoutNow): void {
    const leader = this.#following.leader;
    const isLeaders = leader !== null && isSameVoter(leader, message.from);
    const { isVoter: isOwnVoter, isForgetful } = this.#core;
    if (!isLeaders) return;
    if (isOwnVoter && !isForgetful && this.#mayStand) this.#startVote(true, false);
    else this.#core.send(message.from, { type: 'voted', isGranted: false });
  }

  #startVote(isTransfer: boolean, isRecovery: boolean): void {
    this.#following.follow(null);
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
        if (this.#core.isForgetful) this.#core.remember();
        return this.#lead();
      }
      default:
        return unreachable(outcome);
    }
  }

  #lead(): void {
    const core = this.#core;
    assert(this.#leadership === null, 'nobody leads twice');
    assert(core.isVoter && !core.isForgetful, 'a leader is a voter that forgot nothing');
    assert(core.log.lastEpoch < core.term, 'a leader opens a new epoch (R7)', { term: core.term });
    assert(comparePositions(core.log.commit, core.log.end) <= 0, 'commit <= end');
    const reason = this.#election.onWon();
    this.#following.follow(null);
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
    assert(this.#leadership !== null, 'orders are worked off in the turn they were taken in');
    return this.#leadership;
  }
}
