/**
 * What the roles of one group share: term and vote, the log, the outbox and the tick count. The
 * outbox keeps the ordering promise of `Ready`: a message that rests on a term, a vote or a cleared
 * flag waits here until that is durable (R6), whoever made it.
 */
import { assert } from '../base/assert.js';
import { isAmong, isSameVoter, type VoterId } from '../base/group.js';
import { isSamePosition, ORIGIN } from '../base/position.js';
import type { NodeId } from '../base/units.js';
import type { RaftConfig } from './raft-config.js';
import type { RaftMessage, Term } from './messages.js';
import { RaftLog } from './raft-log.js';
import type { HardState, RaftEvent } from './ready.js';
import type { VoterWish } from './voter-change.js';

/** Kafka's leader epoch is an int32. */
const TERM_MAX = 2 ** 31 - 1;
/** An election a second takes 34 years to come here. */
const LIKELY_TERM_MAX = 2 ** 30;
/** A group that did come here goes on: of larger terms those near the own one are believed. */
const NEAR_TERMS_MAX = 2 ** 20;

type Held = { readonly message: RaftMessage; readonly walSequence: number };

/** A message without its envelope: the core adds who, to whom, and the term. */
type Body<M extends RaftMessage> = M extends RaftMessage ? Omit<M, 'from' | 'to' | 'term'> : never;
export type MessageBody = Body<RaftMessage>;

export class Core {
  readonly config: RaftConfig;
  readonly log: RaftLog;
  /** Ticks since this group was opened: the core's only time. */
  nowTick = 0;
  /** How often this replica has gone quiet. */
  quiets = 0;
  #hard: HardState;
  /** The hard state must be handed to the driver. */
  #isHardDirty = false;
  /** Number in the write-ahead log of the newest hard state. */
  #hardSequence = 0;
  #held: Held[] = [];
  #outbox: RaftMessage[] = [];
  #events: RaftEvent[] = [];
  /** Names this replica's forgetfulness until a leader has cured it; 0 when it forgot nothing. */
  #forgetNonce: number;
  #hasRemembered = false;
  /** Said by {@link giveUp}. */
  #isAsWholeAsCanBe = false;
  #wish: VoterWish | null = null;
  /** Are sent the log though nobody wants them to vote. */
  learners: readonly VoterId[] = [];
  /** Those of `named` that are left vote alone, see {@link giveUp}. */
  #survivors: { readonly named: readonly VoterId[]; readonly left: readonly VoterId[] } | null =
    null;
  /** The voters for which `#isVoter` was found out. */
  #judged: readonly VoterId[] = [];
  #isVoter = false;

  constructor(config: RaftConfig) {
    this.config = config;
    this.log = new RaftLog(config.log);
    this.#hard = config.hardState ?? { term: 0, votedFor: null };
    // What was recovered may have come from the page cache: write it again before resting on it.
    if (config.hardState !== null) this.#noteHardChange();
    this.#forgetNonce = config.isForgetful ? config.random.int(1, 2 ** 31) : 0;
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
   * In replica order; as the newest mark in the log has them, committed or not. Only without those
   * that were given up, until a leader has left them out of the log, too.
   */
  get voters(): readonly VoterId[] {
    const { named } = this;
    const survivors = this.#survivors;
    return survivors?.named === named ? survivors.left : named;
  }

  /** As the log has them. */
  get named(): readonly VoterId[] {
    return this.log.voters.newest?.voters ?? this.config.voters;
  }

  /** False when a majority is left without them, or nobody. */
  giveUp(nodeIds: readonly NodeId[]): boolean {
    const { named, isInPart, isVoter } = this;
    // Whoever had more is gone, too.
    this.#isAsWholeAsCanBe = true;
    const left = named.filter(({ nodeId }) => !nodeIds.includes(nodeId));
    if (left.length === 0 || left.length * 2 > named.length) return isInPart && isVoter;
    this.#survivors = { named, left };
    return true;
  }

  /** Else this replica is a learner: it is sent the log, and neither stands nor counts. */
  get isVoter(): boolean {
    const { voters } = this;
    if (voters !== this.#judged) {
      this.#judged = voters;
      this.#isVoter = isAmong(voters, this.self);
    }
    return this.#isVoter;
  }

  /** Who is to vote; null when nobody said so, or when the log follows a newer wish already. */
  get wish(): VoterWish | null {
    const isOld = (this.#wish?.number ?? 0) < (this.log.voters.newest?.wish ?? 0);
    return isOld ? null : this.#wish;
  }

  /** False when it is no news. */
  takeWish(wish: VoterWish): boolean {
    assert(wish.voters.length > 0, 'somebody is to vote', { number: wish.number });
    if (wish.number <= (this.#wish?.number ?? 0)) return false;
    this.#wish = wish;
    return true;
  }

  /** The newest mark says so, see `voter-change.ts`; it may not be committed yet. */
  get isWishMet(): boolean {
    const { wish } = this;
    const newest = this.log.voters.newest;
    if (wish === null) return true;
    if (newest === null || newest.wish !== wish.number) return false;
    return (
      newest.voters.length === wish.voters.length &&
      wish.voters.every((id) => isAmong(newest.voters, id))
    );
  }

  get votedFor(): VoterId | null {
    return this.#hard.votedFor;
  }

  get isForgetful(): boolean {
    return this.#forgetNonce !== 0;
  }

  /** It holds the beginning of a longer log: the voters that it knows of may be old ones. */
  get isInPart(): boolean {
    const mayGrow = this.isForgetful && this.config.isLate && !this.#isAsWholeAsCanBe;
    return mayGrow && !isSamePosition(this.log.end, ORIGIN);
  }

  get forgetNonce(): number {
    return this.#forgetNonce;
  }

  /** True when term and vote as they are now would survive a power cut. */
  get isHardStateDurable(): boolean {
    return this.log.walSynced >= this.#hardSequence;
  }

  /**
   * False when the term of a message can only be a wrong number: entered, and so made durable, it
   * would leave no terms for the elections to come.
   */
  believes({ type, from, term }: RaftMessage): boolean {
    if (term <= Math.max(LIKELY_TERM_MAX, this.#hard.term + NEAR_TERMS_MAX)) return true;
    this.emit({ kind: 'malformed', from, detail: `${type} of term ${term}` });
    return false;
  }

  /** Enters a later term, with nobody voted for. */
  enterTerm(term: Term): void {
    assert(Number.isInteger(term) && term <= TERM_MAX, 'a term is an int32', { term });
    assert(term > this.#hard.term, 'terms rise', { term, own: this.#hard.term });
    this.#hard = { term, votedFor: null };
    this.#noteHardChange();
    // Answers given in an older term are of no use to anybody.
    this.#held = [];
    this.log.resetMatched();
  }

  voteFor(voter: VoterId): void {
    const before = this.#hard.votedFor;
    if (before !== null) {
      assert(isSameVoter(before, voter), 'one vote a term', { term: this.#hard.term });
      return;
    }
    this.#hard = { term: this.#hard.term, votedFor: voter };
    this.#noteHardChange();
  }

  /** A leader says that this replica holds again what it may have forgotten. */
  remember(): void {
    assert(this.#forgetNonce !== 0, 'only who forgot remembers');
    this.#forgetNonce = 0;
    this.#hasRemembered = true;
    this.#noteHardChange();
    this.emit({ kind: 'remembered' });
  }

  /** Sends in the current term; leaves when term, vote and flag as they are now are durable. */
  send(to: VoterId, body: MessageBody): void {
    this.post(this.envelope(to, body));
  }

  /** {@link send} of a message that has its envelope. */
  post(message: RaftMessage): void {
    if (this.isHardStateDurable) this.#outbox.push(message);
    else this.#held.push({ message, walSequence: this.#hardSequence });
  }

  /** Sends what promises nothing: pre-votes and their answers. */
  sendEarly(to: VoterId, body: MessageBody, term: Term): void {
    this.#outbox.push({ from: this.self, to, term, ...body } as RaftMessage);
  }

  envelope(to: VoterId, body: MessageBody): RaftMessage {
    // The body last: copied first, and grown afterwards, it takes five times as long.
    return { from: this.self, to, term: this.#hard.term, ...body } as RaftMessage;
  }

  emit(event: RaftEvent): void {
    this.#events.push(event);
  }

  /** Lets go of what waited for the disk. */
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
      this.#hasRemembered ||
      this.log.hasWork
    );
  }

  takeHardState(): HardState | null {
    if (!this.#isHardDirty) return null;
    this.#isHardDirty = false;
    return this.#hard;
  }

  takeRemembered(): boolean {
    const hasRemembered = this.#hasRemembered;
    this.#hasRemembered = false;
    return hasRemembered;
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
