/**
 * State shared by all roles of a Raft replica: term, vote, log, outbox and tick count. The outbox
 * holds back any message that depends on a term, a vote or a cleared recovering flag until that
 * state is durable (R6).
 */
import { assert } from '../base/assert.js';
import { isAmong, isSameVoter, type VoterId } from '../base/partition-key.js';
import { isSamePosition, ORIGIN } from '../base/position.js';
import type { NodeId } from '../base/units.js';
import type { RaftConfig } from './raft-config.js';
import type { RaftMessage, Term } from './messages.js';
import { RaftLog } from './raft-log.js';
import type { HardState, RaftEvent } from './ready.js';
import type { TargetVoters } from './membership-plan.js';

/** Kafka's leader epoch is an int32. */
const TERM_MAX = 2 ** 31 - 1;
/** One election per second takes 34 years to reach this term. */
const LIKELY_TERM_MAX = 2 ** 30;
/** Above LIKELY_TERM_MAX, a term is accepted only if it is this close to the local term. */
const NEAR_TERMS_MAX = 2 ** 20;

type Held = { readonly message: RaftMessage; readonly walSequence: number };

/** A message without sender, recipient and term, which the core adds. */
type Body<M extends RaftMessage> = M extends RaftMessage ? Omit<M, 'from' | 'to' | 'term'> : never;
export type MessageBody = Body<RaftMessage>;

export class Core {
  readonly config: RaftConfig;
  readonly log: RaftLog;
  /** Ticks since the group was opened. The core has no other clock. */
  nowTick = 0;
  /** How many times this replica has become quiescent. */
  quiescenceCount = 0;
  #hard: HardState;
  /** The hard state must be handed to the driver. */
  #isHardDirty = false;
  /** State WAL sequence number of the latest hard state. */
  #hardSequence = 0;
  #held: Held[] = [];
  #outbox: RaftMessage[] = [];
  #events: RaftEvent[] = [];
  /** Identifies this replica's data loss until a leader confirms recovery; 0 if not recovering. */
  #recoveryNonce: number;
  #hasRecovered = false;
  /** Set by {@link declareLost}: no replica with a longer log will return. */
  #isLongestSurvivingLog = false;
  #target: TargetVoters | null = null;
  /** Replicas that receive the log but are not meant to vote. */
  learners: readonly VoterId[] = [];
  /** After {@link declareLost}, only `remaining` vote until the log has other voters. */
  #survivors: {
    readonly loggedVoters: readonly VoterId[];
    readonly remaining: readonly VoterId[];
  } | null = null;
  /** The voter list for which `#isVoter` was computed. */
  #isVoterComputedFor: readonly VoterId[] = [];
  #isVoter = false;

  constructor(config: RaftConfig) {
    this.config = config;
    this.log = new RaftLog(config.log);
    this.#hard = config.hardState ?? { term: 0, votedFor: null };
    // Recovered state may exist only in the page cache, so write it again before relying on it.
    if (config.hardState !== null) this.#noteHardChange();
    this.#recoveryNonce = config.isForgetful ? config.random.int(1, 2 ** 31) : 0;
    assert(
      config.log.epochs.every((entry) => entry.epoch <= this.#hard.term),
      'epochs <= term',
      {
        term: this.#hard.term,
      },
    );
  }

  get self(): VoterId {
    return this.config.self;
  }

  get term(): Term {
    return this.#hard.term;
  }

  /**
   * The voters of the latest voters entry, committed or not, in replica order. Excludes nodes
   * declared lost, until a leader removes them in the log too.
   */
  get voters(): readonly VoterId[] {
    const { loggedVoters } = this;
    const survivors = this.#survivors;
    return survivors?.loggedVoters === loggedVoters ? survivors.remaining : loggedVoters;
  }

  /** The voters according to the log, including nodes declared lost. */
  get loggedVoters(): readonly VoterId[] {
    return this.log.voters.newest?.voters ?? this.config.voters;
  }

  /** Declares nodes lost. Returns false if a majority, or no voter at all, remains without them. */
  declareLost(nodeIds: readonly NodeId[]): boolean {
    const { loggedVoters, hasPartialLog, isVoter } = this;
    this.#isLongestSurvivingLog = true;
    const remaining = loggedVoters.filter(({ nodeId }) => !nodeIds.includes(nodeId));
    if (remaining.length === 0 || remaining.length * 2 > loggedVoters.length)
      return hasPartialLog && isVoter;
    this.#survivors = { loggedVoters, remaining };
    return true;
  }

  /** False for a learner, which receives the log but neither campaigns nor counts for a quorum. */
  get isVoter(): boolean {
    const { voters } = this;
    if (voters !== this.#isVoterComputedFor) {
      this.#isVoterComputedFor = voters;
      this.#isVoter = isAmong(voters, this.self);
    }
    return this.#isVoter;
  }

  /** The target voters; null if none were set or the log already follows a newer target. */
  get target(): TargetVoters | null {
    const isOld = (this.#target?.number ?? 0) < (this.log.voters.newest?.wish ?? 0);
    return isOld ? null : this.#target;
  }

  /** Returns false unless the target is newer than the current one. */
  setTarget(target: TargetVoters): boolean {
    assert(target.voters.length > 0, 'the target voter set is not empty', {
      number: target.number,
    });
    if (target.number <= (this.#target?.number ?? 0)) return false;
    this.#target = target;
    return true;
  }

  /** Whether the latest voters entry, which may be uncommitted, matches the target. */
  get isTargetReached(): boolean {
    const { target } = this;
    const newest = this.log.voters.newest;
    if (target === null) return true;
    if (newest === null || newest.wish !== target.number) return false;
    return (
      newest.voters.length === target.voters.length &&
      target.voters.every((id) => isAmong(newest.voters, id))
    );
  }

  get votedFor(): VoterId | null {
    return this.#hard.votedFor;
  }

  get isRecovering(): boolean {
    return this.#recoveryNonce !== 0;
  }

  /** The replica holds only a prefix of the group's log, so its voter list may be outdated. */
  get hasPartialLog(): boolean {
    const mayGrow = this.isRecovering && this.config.isLate && !this.#isLongestSurvivingLog;
    return mayGrow && !isSamePosition(this.log.end, ORIGIN);
  }

  get recoveryNonce(): number {
    return this.#recoveryNonce;
  }

  /** Whether the current term and vote would survive a power failure. */
  get isHardStateDurable(): boolean {
    return this.log.walSynced >= this.#hardSequence;
  }

  /** Rejects an implausibly large term. Persisting it would leave no terms for future elections. */
  isPlausibleTerm({ type, from, term }: RaftMessage): boolean {
    if (term <= Math.max(LIKELY_TERM_MAX, this.#hard.term + NEAR_TERMS_MAX)) return true;
    this.emit({ kind: 'malformed', from, detail: `${type} of term ${term}` });
    return false;
  }

  /** Advances the term and clears the vote. */
  enterTerm(term: Term): void {
    assert(Number.isInteger(term) && term <= TERM_MAX, 'a term is an int32', { term });
    assert(term > this.#hard.term, 'terms increase', { term, own: this.#hard.term });
    this.#hard = { term, votedFor: null };
    this.#noteHardChange();
    // Responses from an older term are obsolete.
    this.#held = [];
    this.log.resetMatched();
  }

  voteFor(voter: VoterId): void {
    const before = this.#hard.votedFor;
    if (before !== null) {
      assert(isSameVoter(before, voter), 'one vote per term', { term: this.#hard.term });
      return;
    }
    this.#hard = { term: this.#hard.term, votedFor: voter };
    this.#noteHardChange();
  }

  /** Ends the recovering state, once the replica again holds everything it may have lost. */
  completeRecovery(): void {
    assert(this.#recoveryNonce !== 0, 'only a recovering replica completes recovery');
    this.#recoveryNonce = 0;
    this.#hasRecovered = true;
    this.#noteHardChange();
    this.emit({ kind: 'remembered' });
  }

  /** Sends in the current term, as soon as the term, vote and recovering flag are durable. */
  send(to: VoterId, body: MessageBody): void {
    this.post(this.envelope(to, body));
  }

  /** Like {@link send}, for a complete message. */
  post(message: RaftMessage): void {
    if (this.isHardStateDurable) this.#outbox.push(message);
    else this.#held.push({ message, walSequence: this.#hardSequence });
  }

  /** Sends without waiting for the disk. Only for pre-vote requests and responses. */
  sendEarly(to: VoterId, body: MessageBody, term: Term): void {
    this.#outbox.push({ from: this.self, to, term, ...body } as RaftMessage);
  }

  envelope(to: VoterId, body: MessageBody): RaftMessage {
    // Spread the body last: copying it first and then adding fields is five times slower.
    return { from: this.self, to, term: this.#hard.term, ...body } as RaftMessage;
  }

  emit(event: RaftEvent): void {
    this.#events.push(event);
  }

  /** Moves messages whose state is now durable to the outbox. */
  releaseHeld(): void {
    if (this.#held.length === 0) return;
    const synced = this.log.walSynced;
    const isFree = (held: Held): boolean => held.walSequence <= synced;
    for (const held of this.#held) if (isFree(held)) this.#outbox.push(held.message);
    this.#held = this.#held.filter((held) => !isFree(held));
  }

  get hasWork(): boolean {
    return (
      this.#isHardDirty ||
      this.#outbox.length > 0 ||
      this.#events.length > 0 ||
      this.#hasRecovered ||
      this.log.hasWork
    );
  }

  takeHardState(): HardState | null {
    if (!this.#isHardDirty) return null;
    this.#isHardDirty = false;
    return this.#hard;
  }

  takeRecovered(): boolean {
    const hasRecovered = this.#hasRecovered;
    this.#hasRecovered = false;
    return hasRecovered;
  }

  takeMessages(): readonly RaftMessage[] {
    const messages = this.#outbox;
    if (messages.length > 0) this.#outbox = [];
    return messages;
  }

  takeEvents(): readonly RaftEvent[] {
    const events = this.#events;
    if (events.length > 0) this.#events = [];
    return events;
  }

  #noteHardChange(): void {
    this.#isHardDirty = true;
    this.#hardSequence = this.log.noteWalChange();
  }
}
