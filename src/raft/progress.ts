/**
 * One follower as its leader sees it, and the flow control of what is sent to it.
 *
 *            rejected                      accepted
 *   probe ◀──────────── replicate      probe ────────▶ replicate     one append at a time in probe,
 *     ▲  ◀─ lost, link down ─┘           │ below the log's start     a window of them in replicate
 *     └──────── installed ── snapshot ◀──┘
 *
 * Invariant: `match <= next`; in `replicate` the in-flight appends lie between them.
 */
import { assert } from '../base/assert.js';
import type { VoterId } from '../base/partition-key.js';
import {
  comparePositions,
  maxPosition,
  minPosition,
  ORIGIN,
  type Position,
} from '../base/position.js';
import type { Offset } from '../base/units.js';
import type { RaftTuning } from './raft-config.js';
import type { FollowerStatus } from './ready.js';

type InFlight = { readonly end: Position; readonly bytes: number };

/** The position that the follower must have received when it responds to this heartbeat round. */
type SentHeartbeat = { round: number; next: Position };

/** The leader's log end at a tick. A follower that reaches it was in sync as of that tick. */
type Goal = { readonly end: Position; readonly tick: number };

export type SnapshotTransfer = {
  readonly position: Position;
  readonly totalBytes: number;
  /** See `SnapshotChunk.isOffer`. */
  readonly isOffer: boolean;
  isSent: boolean;
  receivedBytes: number;
};

export class Progress {
  readonly id: VoterId;
  isVoter = false;
  state: 'probe' | 'replicate' | 'snapshot' = 'probe';
  /** Matches the leader's log and is durable on the follower. Counts towards commits. */
  match: Position = ORIGIN;
  /** Where the next append begins. */
  next: Position;
  /** Sending is paused until a response arrives or the link recovers. */
  #isPaused = false;
  /** The round in which sending paused. A response to a later round means the append was lost. */
  #pausedRound = 0;
  /** The end of the in-flight probe. Its response either covers this or is a rejection. */
  #probeEnd = ORIGIN;
  /** The round in which `match` last advanced. Only a later rejection can contradict it. */
  #matchRound = 0;
  lastHeardTick: number;
  /** When its node last reported a stall that was within the grace period. */
  lastStalledTick = Number.NEGATIVE_INFINITY;
  /** The link to its node went silent, and the follower has not responded since. */
  isSilent = false;
  /** Whether it responded in this term. Until then, `lastHeardTick` is the creation tick. */
  #hasResponded = false;
  ackedRound = 0;
  /** As last reported. It decreases if the follower loses or replaces its log. */
  cleanedOffset: Offset = 0;
  /** The nonce of a recovering follower, which counts only after it has caught up; otherwise 0. */
  recoveryNonce = 0;
  recoveredAt: Position = ORIGIN;
  /** Null while the driver has not captured one yet. */
  transfer: SnapshotTransfer | null = null;
  /**
   * The follower holds everything that the leader had at this tick. Optimistic until
   * {@link hasCaughtUp} is set.
   */
  caughtUpTick: number;
  /** The follower has caught up at least once. */
  hasCaughtUp = false;
  /** Its link closed and it has not caught up since. */
  hasLeft = false;
  /** Its link closed and it has not responded since. */
  #isAway = false;
  #goal: Goal | null = null;
  #heartbeat: SentHeartbeat = { round: 0, next: ORIGIN };
  #inflight: InFlight[] = [];
  #inflightBytes = 0;

  constructor(id: VoterId, next: Position, nowTick: number) {
    this.id = id;
    this.next = next;
    this.lastHeardTick = nowTick;
    this.caughtUpTick = nowTick;
  }

  get isPaused(): boolean {
    return this.#isPaused;
  }

  pause(round: number): void {
    this.#isPaused = true;
    this.#pausedRound = round;
  }

  resume(): void {
    this.#isPaused = false;
  }

  /** The follower's recovery nonce once it has caught up; otherwise 0. */
  get recoveredNonce(): number {
    return comparePositions(this.match, this.recoveredAt) >= 0 ? this.recoveryNonce : 0;
  }

  /** Whether the flow control window allows another append. */
  mayAppend(tuning: RaftTuning): boolean {
    if (this.#isPaused || this.state === 'snapshot') return false;
    if (this.state === 'probe') return true;
    return (
      this.#inflight.length < tuning.inflightMessagesMax &&
      this.#inflightBytes < tuning.inflightBytesMax
    );
  }

  /** Whether the follower counts towards commits, is reachable and accepts more appends. */
  isKeepingUp(tuning: RaftTuning): boolean {
    const isCounted = this.state === 'replicate' && this.recoveryNonce === 0;
    return isCounted && !this.isSilent && this.mayAppend(tuning);
  }

  windowBytes(tuning: RaftTuning): number {
    return Math.min(tuning.appendBytesMax, tuning.inflightBytesMax - this.#inflightBytes);
  }

  onSent(end: Position, bytes: number, round: number): void {
    assert(comparePositions(end, this.next) >= 0, 'appends go forward', { end });
    if (this.state === 'probe') {
      this.pause(round);
      this.#probeEnd = end;
      return;
    }
    assert(this.state === 'replicate', 'nothing is appended during a snapshot');
    this.next = end;
    this.#inflight.push({ end, bytes });
    this.#inflightBytes += bytes;
  }

  /** Records a sent heartbeat. Its response shows whether all earlier appends arrived. */
  onHeartbeatSent(round: number, logEnd: Position, nowTick: number): void {
    // Keep the goal until it is reached. Under load the log end keeps moving, so a follower whose
    // sync outlasts a heartbeat interval would otherwise never be in sync.
    this.#goal ??= { end: logEnd, tick: nowTick };
    if (this.#heartbeat.round <= this.ackedRound) this.#heartbeat = { round, next: this.next };
  }

  status(nowTick: number, isHeard: boolean): FollowerStatus {
    return {
      id: this.id,
      isVoter: this.isVoter,
      state: this.state,
      match: this.match,
      // A snapshot is about to replace what it has cleaned.
      cleanedOffset: this.state === 'snapshot' ? 0 : this.cleanedOffset,
      isForgetful: this.recoveryNonce !== 0,
      ticksBehind: nowTick - this.caughtUpTick,
      hasCaughtUp: this.hasCaughtUp,
      hasLeft: this.hasLeft,
      isHeard,
      ticksUnheard: this.#hasResponded ? nowTick - this.lastHeardTick : null,
    };
  }

  wasHeardWithin(ticks: number, nowTick: number): boolean {
    return this.#hasResponded && nowTick - this.lastHeardTick <= ticks;
  }

  onHeard(round: number, nowTick: number): void {
    this.#hasResponded = true;
    this.isSilent = false;
    if (this.#isAway) {
      this.#isAway = false;
      // The follower must reach the current log end, not the one from before it disconnected.
      this.#goal = null;
    }
    this.lastHeardTick = nowTick;
    this.ackedRound = Math.max(this.ackedRound, round);
  }

  /** Its link closed, in heartbeat round `round`. */
  leave(round: number): void {
    this.hasLeft = true;
    this.#isAway = true;
    if (this.state !== 'snapshot') this.becomeProbe();
    this.pause(round);
  }

  /** Whether the follower lacks entries that the leader had `ticks` ticks ago. */
  isBehind(ticks: number, nowTick: number): boolean {
    return this.hasLeft || nowTick - this.caughtUpTick > ticks;
  }

  /** Backdates the last contact to when the link went silent. */
  onSilence(sinceTick: number): void {
    this.isSilent = true;
    this.unheardSince(sinceTick);
  }

  unheardSince(tick: number): void {
    this.lastHeardTick = Math.min(this.lastHeardTick, tick);
    this.lastStalledTick = Math.min(this.lastStalledTick, tick);
  }

  /** Handles a successful response from `round` while the leader is in `leaderRound`. */
  onAccepted(match: Position, received: Position, round: number, leaderRound: number): void {
    assert(comparePositions(match, received) <= 0, 'what is synced was received', { match });
    if (comparePositions(match, this.match) > 0) {
      this.match = match;
      this.#matchRound = leaderRound;
      this.next = maxPosition(this.next, match);
    }
    if (this.#goal !== null && comparePositions(this.match, this.#goal.end) >= 0) {
      this.caughtUpTick = Math.max(this.caughtUpTick, this.#goal.tick);
      this.hasCaughtUp = true;
      this.hasLeft = false;
      this.#goal = null;
    }
    if (round > this.#pausedRound) this.#isPaused = false;
    if (this.state === 'snapshot') {
      const isInstalled =
        this.transfer !== null && comparePositions(this.match, this.transfer.position) >= 0;
      if (isInstalled) this.becomeProbe();
      return;
    }
    if (this.state === 'probe') {
      // An older response may cover only the start of the probe, so wait for the probe's own.
      const awaited = this.#isPaused ? this.#probeEnd : this.next;
      const reached = maxPosition(received, this.match);
      if (comparePositions(reached, awaited) >= 0) this.#becomeReplicate(reached);
      return;
    }
    this.next = maxPosition(this.next, received);
    this.#freeTo(received);
    const isLost =
      this.ackedRound >= this.#heartbeat.round &&
      comparePositions(received, this.#heartbeat.next) < 0;
    if (isLost) this.becomeProbe();
  }

  /**
   * Handles a rejection at `position`. The logs may agree up to `meeting`, which is null if they
   * share no known epoch. Returns true if the follower lost entries that it had acknowledged.
   */
  onRejected(position: Position, meeting: Position | null, round: number): boolean {
    if (this.state === 'snapshot') return false;
    const isBelowMatch = comparePositions(position, this.match) <= 0;
    // The follower has since acknowledged this position, so the rejection is stale.
    if (isBelowMatch && round <= this.#matchRound) return false;
    if (this.state === 'replicate') {
      if (isBelowMatch) return false;
      this.becomeProbe();
    } else if (comparePositions(position, this.next) !== 0) {
      return false;
    }
    const isLoss = isBelowMatch && this.recoveryNonce === 0;
    const isCloser = meeting !== null && comparePositions(meeting, position) < 0;
    const guess = isCloser ? meeting : ORIGIN;
    if (isBelowMatch) this.match = minPosition(this.match, guess);
    this.next = maxPosition(this.match, guess);
    this.#isPaused = false;
    return isLoss;
  }

  /** The follower restarted and may have lost acknowledged entries. */
  startRecovery(nonce: number, logEnd: Position): void {
    assert(nonce !== 0, 'a recovery nonce is not zero');
    this.recoveryNonce = nonce;
    this.recoveredAt = logEnd;
    this.hasCaughtUp = false;
    this.match = ORIGIN;
    this.becomeProbe();
    this.next = logEnd;
  }

  becomeProbe(): void {
    this.state = 'probe';
    this.next = this.match;
    this.#isPaused = false;
    this.transfer = null;
    this.#clearFlight();
    // Earlier appends are being resent and must not be detected as lost again.
    this.#heartbeat.next = ORIGIN;
  }

  becomeSnapshot(): void {
    assert(this.state !== 'snapshot', 'one snapshot at a time');
    this.state = 'snapshot';
    this.#isPaused = false;
    this.transfer = null;
    this.#clearFlight();
  }

  #becomeReplicate(next: Position): void {
    assert(comparePositions(this.match, next) <= 0, 'match <= next', {
      match: this.match,
      next,
    });
    this.state = 'replicate';
    this.next = next;
    this.#isPaused = false;
    this.#clearFlight();
  }

  #freeTo(received: Position): void {
    while (true) {
      const first = this.#inflight[0];
      if (first === undefined || comparePositions(first.end, received) > 0) return;
      this.#inflight.shift();
      this.#inflightBytes -= first.bytes;
    }
  }

  #clearFlight(): void {
    this.#inflight = [];
    this.#inflightBytes = 0;
  }
}
