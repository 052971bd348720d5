/**
 * Leader election: timeouts, campaigns and vote granting.
 *
 *     follower ──timeout──▶ pre-vote ──majority──▶ vote ──majority──▶ leader
 *                              └──▶ recovery vote ──unanimous───────────┘
 *
 * A replica votes once per term, only for a log at least as up to date as its own, and never while
 * it has a live leader. The response is sent once the vote is durable. Membership is checked by the
 * candidate, which may hold a newer voters entry: a replica responds to any candidate, and the
 * candidate counts only its own voters.
 */
import { assert } from '../base/assert.js';
import { isAmong, isSameVoter, type VoterId } from '../base/partition-key.js';
import { comparePositions, type Position } from '../base/position.js';
import type { LeaderEpoch, NodeId } from '../base/units.js';
import type { Core } from './core.js';
import type { PreVote, PreVoted, Term, Vote, Voted } from './messages.js';
import { majorityOf } from './quorum.js';
import type { ElectionReason } from './ready.js';

/** A pre-vote refused this recently is re-evaluated when the leader is lost. */
const RECONSIDER_TICKS = 2;
/** Pre-votes that start within this window count as simultaneous, and one candidate yields. */
const CONTEST_TICKS = 2;
/** Quick retries of a failed pre-vote before falling back to the election timeout. */
const QUICK_RETRIES_MAX = 3;

type VoteResponse = {
  readonly isGranted: boolean;
  readonly hasLeader: boolean;
  readonly isForgetful: boolean;
  readonly lastEpoch: LeaderEpoch;
  readonly lastPosition: Position;
};

type Ballot = {
  readonly phase: 'pre-vote' | 'vote';
  /** The current term. A pre-vote does not advance it. */
  readonly term: Term;
  readonly nonce: number;
  readonly isRecovery: boolean;
  readonly startTick: number;
  readonly responses: Map<NodeId, VoteResponse>;
  /** The candidate's own vote counts once it is durable. */
  hasOwnVote: boolean;
};

export type ElectionOutcome = 'none' | 'campaign' | 'recovery-campaign' | 'won' | 'recovery-won';

export class Election {
  readonly #core: Core;
  #ballot: Ballot | null = null;
  /** The election deadline. */
  #campaignTick: number;
  #heardLeaderTick = Number.NEGATIVE_INFINITY;
  /** Like `#heardLeaderTick`, but stall notices do not advance it. */
  #leaderMessageTick = Number.NEGATIVE_INFINITY;
  /** When this replica cast a vote that is not durable yet; else null. */
  #unsyncedVoteTick: number | null = null;
  #quickRetries = 0;
  #hasYielded = false;
  /** The last pre-vote refused because a leader was alive. */
  #refused: { readonly message: PreVote; readonly atTick: number } | null = null;
  /** The reason for the current or next campaign. */
  #reason: ElectionReason = 'start';

  constructor(core: Core) {
    this.#core = core;
    this.#campaignTick = core.nowTick + this.#firstTimeout();
  }

  get isCampaigning(): boolean {
    return this.#ballot !== null;
  }

  /** Whether the leader was in contact so recently that votes must be refused. */
  get hasLiveLeader(): boolean {
    const { nowTick, config } = this.#core;
    return nowTick - this.#heardLeaderTick < config.tuning.electionTicksMin;
  }

  get isDue(): boolean {
    return this.#core.nowTick >= this.#campaignTick;
  }

  /** A new campaign would discard a vote that only waits for the disk. */
  get isVoteSyncing(): boolean {
    return this.#unsyncedVoteTick !== null;
  }

  /** Resets the election timer on a message from the current leader. */
  onLeaderHeard(): void {
    this.#ballot = null;
    this.#heardLeaderTick = this.#core.nowTick;
    this.#leaderMessageTick = this.#core.nowTick;
    this.#unsyncedVoteTick = null;
    this.#campaignTick = this.#core.nowTick + this.#randomTimeout();
    this.#quickRetries = 0;
    this.#hasYielded = false;
    this.#reason = 'timeout';
  }

  onLeaderStalled(): void {
    const { nowTick, config } = this.#core;
    if (nowTick - this.#leaderMessageTick >= config.tuning.stallTicksMax) return;
    this.#heardLeaderTick = nowTick;
    this.#campaignTick = nowTick + this.#randomTimeout();
  }

  /**
   * The link to the leader closed or went silent. The first remaining voter campaigns at once. A
   * replica that refused that pre-vote just before noticing the loss responds again.
   */
  onLeaderLost(leader: VoterId, reason: ElectionReason): void {
    const { voters, nowTick } = this.#core;
    const others = voters.filter((voter) => !isSameVoter(voter, leader));
    this.#heardLeaderTick = Number.NEGATIVE_INFINITY;
    this.#reason = reason;
    this.#campaignTick = Math.min(this.#campaignTick, nowTick + this.#staggerTicks(others));
    const refused = this.#refused;
    this.#refused = null;
    if (refused === null || nowTick - refused.atTick > RECONSIDER_TICKS) return;
    this.onPreVote(refused.message, false);
  }

  /** Returns the reason for the campaign and resets it. */
  onWon(): ElectionReason {
    const reason = this.#reason;
    this.onIdle();
    this.#reason = 'timeout';
    return reason;
  }

  /** Called when leadership or a campaign ends without a known leader. */
  onIdle(): void {
    this.#ballot = null;
    this.#heardLeaderTick = Number.NEGATIVE_INFINITY;
    this.#campaignTick = this.#core.nowTick + this.#randomTimeout();
  }

  /** After a process pause, restarts the timer so that buffered messages are read first. */
  onPause(): void {
    this.#campaignTick = this.#core.nowTick + this.#randomTimeout();
  }

  /** Cancels any campaign and restarts the timer, for example while the disk is full. */
  postpone(): void {
    this.#ballot = null;
    this.#campaignTick = this.#core.nowTick + this.#randomTimeout();
  }

  startPreVote(): ElectionOutcome {
    const { voters, log, term, self } = this.#core;
    // The previous campaign failed.
    if (this.#reason === 'transfer' || this.#reason === 'recovery') this.#reason = 'timeout';
    const ballot = this.#open('pre-vote', false);
    ballot.hasOwnVote = true;
    this.#core.emit({ kind: 'pre-vote' });
    for (const voter of voters) {
      if (isSameVoter(voter, self)) continue;
      const body = {
        nonce: ballot.nonce,
        lastEpoch: log.lastEpoch,
        lastPosition: log.end,
        isForgetful: this.#core.isRecovering,
      };
      this.#core.sendEarly(voter, { type: 'pre-vote', ...body }, term + 1);
    }
    return this.#evaluate();
  }

  /** Campaigns in a new term. Requests are sent once the term and vote are durable (R6). */
  startVote(isTransfer: boolean, isRecovery: boolean): void {
    const core = this.#core;
    assert(core.isVoter, 'only voters campaign');
    assert(!core.isRecovering || isRecovery, 'a recovering replica needs a recovery election');
    if (isTransfer) this.#reason = 'transfer';
    else if (isRecovery) this.#reason = 'recovery';
    core.enterTerm(core.term + 1);
    this.#castVote(core.self);
    this.#open('vote', isRecovery);
    core.emit({ kind: 'campaign', term: core.term });
    for (const voter of core.voters) {
      if (isSameVoter(voter, core.self)) continue;
      const body = { lastEpoch: core.log.lastEpoch, lastPosition: core.log.end };
      core.send(voter, { type: 'vote', ...body, isTransfer, isRecovery });
    }
  }

  /** Called after a sync, which may have made the candidate's own vote durable. */
  onDurable(): ElectionOutcome {
    this.#allowForSlowSync();
    if (this.#ballot === null || this.#ballot.hasOwnVote) return 'none';
    if (!this.#core.isHardStateDurable) return 'none';
    this.#ballot.hasOwnVote = true;
    return this.#evaluate();
  }

  onPreVoted(message: PreVoted): ElectionOutcome {
    const ballot = this.#ballot;
    if (ballot === null || ballot.phase !== 'pre-vote') return 'none';
    if (ballot.nonce !== message.nonce || !isAmong(this.#core.voters, message.from)) return 'none';
    ballot.responses.set(message.from.nodeId, message);
    return this.#evaluate();
  }

  onVoted(message: Voted): ElectionOutcome {
    const ballot = this.#ballot;
    if (ballot === null || ballot.phase !== 'vote') return 'none';
    if (!isAmong(this.#core.voters, message.from)) return 'none';
    assert(message.term === this.#core.term, 'responses of other terms were dropped');
    ballot.responses.set(message.from.nodeId, {
      isGranted: message.isGranted,
      hasLeader: false,
      isForgetful: false,
      lastEpoch: -1,
      lastPosition: this.#core.log.start,
    });
    return this.#evaluate();
  }

  /** Responds to a pre-vote without changing the term or the vote. */
  onPreVote(message: PreVote, isLeader: boolean): void {
    const { log, term, isRecovering } = this.#core;
    const hasLeader = isLeader || this.hasLiveLeader;
    const isLongEnough = this.#isUpToDate(message.lastEpoch, message.lastPosition);
    const isGranted =
      !isRecovering &&
      !message.isForgetful &&
      !hasLeader &&
      isLongEnough &&
      message.term > term &&
      this.#yieldsTo(message);
    this.#refused = hasLeader ? { message, atTick: this.#core.nowTick } : null;
    if (!hasLeader && !isLongEnough) this.#campaignSoon();
    const body = { nonce: message.nonce, isGranted, hasLeader, isForgetful: isRecovering };
    const own = { lastEpoch: log.lastEpoch, lastPosition: log.end };
    this.#core.sendEarly(message.from, { type: 'pre-voted', ...body, ...own }, term);
  }

  /** The caller has entered the term of the request. */
  onVote(message: Vote): void {
    const { votedFor, isRecovering, term } = this.#core;
    assert(message.term === term, 'requests of other terms were dropped', { term });
    const isFree = votedFor === null || isSameVoter(votedFor, message.from);
    const isGranted =
      isFree &&
      (!isRecovering || message.isRecovery) &&
      this.#isUpToDate(message.lastEpoch, message.lastPosition);
    if (isGranted) {
      this.#castVote(message.from);
      this.#ballot = null;
      this.#campaignTick = this.#core.nowTick + this.#randomTimeout();
    }
    this.#core.send(message.from, { type: 'voted', isGranted });
  }

  #castVote(candidate: VoterId): void {
    const core = this.#core;
    core.voteFor(candidate);
    if (!core.isHardStateDurable) this.#unsyncedVoteTick ??= core.nowTick;
  }

  /**
   * An election takes two syncs in a row: the candidate's and a voter's. If they outlasted the
   * timeout, no election would ever finish, so the timeout grows by twice the local sync.
   */
  #allowForSlowSync(): void {
    const { nowTick, isHardStateDurable, config } = this.#core;
    if (this.#unsyncedVoteTick === null || !isHardStateDurable) return;
    const syncTicks = nowTick - this.#unsyncedVoteTick;
    this.#unsyncedVoteTick = null;
    if (2 * syncTicks < config.tuning.electionTicksMin) return;
    this.#campaignTick += syncTicks + Math.min(syncTicks, config.tuning.stallTicksMax);
  }

  #isUpToDate(epoch: LeaderEpoch, end: Position): boolean {
    return this.#core.log.isAtMost(epoch, end);
  }

  /** Breaks a tie between simultaneous pre-votes: the longer log wins, then the lower node id. */
  #yieldsTo(message: PreVote): boolean {
    const ballot = this.#ballot;
    const { nowTick, self, log } = this.#core;
    if (ballot === null || ballot.phase !== 'pre-vote') return true;
    if (nowTick - ballot.startTick >= CONTEST_TICKS) return true;
    const isEven =
      message.lastEpoch === log.lastEpoch && comparePositions(message.lastPosition, log.end) === 0;
    if (isEven && self.nodeId < message.from.nodeId) return false;
    if (!this.#hasYielded) {
      this.#hasYielded = true;
      this.#ballot = null;
      this.#campaignTick = nowTick + this.#retryTicks();
    }
    return true;
  }

  /** Campaigns early, because a replica with a shorter log is campaigning. */
  #campaignSoon(): void {
    if (this.#core.isRecovering || this.#ballot !== null) return;
    const soon = this.#core.nowTick + 1 + this.#core.config.random.int(0, 2);
    this.#campaignTick = Math.min(this.#campaignTick, soon);
  }

  #open(phase: Ballot['phase'], isRecovery: boolean): Ballot {
    const { nowTick, config } = this.#core;
    const ballot: Ballot = {
      phase,
      term: this.#core.term,
      nonce: config.random.int(1, 2 ** 31),
      isRecovery,
      startTick: nowTick,
      responses: new Map(),
      hasOwnVote: false,
    };
    const isQuick = phase === 'pre-vote' && this.#quickRetries < QUICK_RETRIES_MAX;
    if (isQuick) this.#quickRetries++;
    this.#campaignTick = nowTick + (isQuick ? this.#retryTicks() : this.#randomTimeout());
    this.#ballot = ballot;
    return ballot;
  }

  #evaluate(): ElectionOutcome {
    const ballot = this.#ballot;
    assert(ballot !== null, 'an open ballot is counted');
    assert(ballot.term === this.#core.term, 'a ballot ends with its term', { term: ballot.term });
    const { voters } = this.#core;
    const granted = [...ballot.responses.values()].filter((response) => response.isGranted).length;
    if (ballot.phase === 'vote') {
      const votes = granted + (ballot.hasOwnVote ? 1 : 0);
      if (ballot.isRecovery) return votes === voters.length ? 'recovery-won' : 'none';
      return votes >= majorityOf(voters.length) ? 'won' : 'none';
    }
    const own = this.#core.isRecovering ? 0 : 1;
    if (own === 1 && granted + own >= majorityOf(voters.length)) return 'campaign';
    return this.#mayRecover(ballot) ? 'recovery-campaign' : 'none';
  }

  /**
   * A recovery election requires that all voters responded, none has a leader, too many are
   * recovering to form a majority, and this log is the longest.
   */
  #mayRecover(ballot: Ballot): boolean {
    const { voters, log, self, isRecovering, hasPartialLog } = this.#core;
    if (hasPartialLog) return false;
    let kept = isRecovering ? 0 : 1;
    for (const voter of voters) {
      if (isSameVoter(voter, self)) continue;
      const response = ballot.responses.get(voter.nodeId);
      if (response === undefined || response.hasLeader) return false;
      if (!response.isForgetful) kept++;
      const order =
        response.lastEpoch - log.lastEpoch || comparePositions(response.lastPosition, log.end);
      if (order > 0 || (order === 0 && voter.nodeId < self.nodeId)) return false;
    }
    return kept < majorityOf(voters.length);
  }

  /** A pre-vote cannot disrupt a live leader, so a starting replica need not wait. */
  #firstTimeout(): number {
    const { config, voters } = this.#core;
    return config.tuning.isEager ? 1 + this.#staggerTicks(voters) : this.#randomTimeout();
  }

  /** Staggers campaigns in voter order. The first voter does not wait. */
  #staggerTicks(voters: readonly VoterId[]): number {
    const { config, self } = this.#core;
    const index = voters.findIndex((voter) => isSameVoter(voter, self));
    return index < 1 ? 0 : index * config.tuning.campaignStaggerTicks + config.random.int(0, 2);
  }

  #randomTimeout(): number {
    const { electionTicksMin, electionTicksMax } = this.#core.config.tuning;
    return this.#core.config.random.int(electionTicksMin, electionTicksMax);
  }

  #retryTicks(): number {
    const { campaignStaggerTicks } = this.#core.config.tuning;
    return this.#core.config.random.int(campaignStaggerTicks, 2 * campaignStaggerTicks + 1);
  }
}
