/**
 * The leader role for one term: follower progress, replication, commits and check-quorum. Only
 * entries of the current term are committed by counting replicas (R8), and only durable positions
 * count (R9).
 */
import { assert } from '../base/assert.js';
import type { CompactionLimits } from '../base/control-entry.js';
import type { VoterId } from '../base/partition-key.js';
import { comparePositions, isSamePosition, ORIGIN, type Position } from '../base/position.js';
import type { NodeId, Offset } from '../base/units.js';
import type { Core } from './core.js';
import {
  type Append,
  type Appended,
  EPOCH_NONE,
  type Rejection,
  type Slice,
  type SnapshotChunk,
  type SnapshotReceived,
  sliceEnd,
  type Voted,
} from './messages.js';
import { Peers } from './peers.js';
import type { Progress } from './progress.js';
import { quorumNumber, quorumPosition } from './quorum.js';
import { busyHeartbeatDelayTicks } from './raft-config.js';
import type { FollowerStatus, Need, Order } from './ready.js';
import { Quiescence, type QuiescenceContext } from './quiescence.js';
import { Transfer } from './transfer.js';
import { VoterChanges } from './voter-changes.js';

/** A follower that missed this many heartbeats cannot be a leadership transfer target. */
const MISSED_HEARTBEATS_MAX = 3;

export class Leadership {
  readonly #core: Core;
  readonly #peers: Peers;
  /** The end of this term's first entries. The leader serves only after they are committed. */
  readonly #servingFrom: Position;
  #round = 0;
  #isRoundDue = false;
  /** The latest round requested to confirm leadership. */
  #wantedRound = 0;
  #isCommitUnannounced = false;
  #nextHeartbeatTick = 0;
  readonly #transfer: Transfer;
  readonly #changes: VoterChanges;
  readonly #quiescence: Quiescence;
  /** After a process pause, the leader does not serve until this round is confirmed. */
  #pauseRound = 0;

  /** Appends the epoch start. The caller has won an election in the core's term. */
  constructor(core: Core) {
    this.#core = core;
    this.#transfer = new Transfer(core);
    const at = core.log.end;
    core.log.appendControlEntry({ kind: 'epoch-start', epoch: core.term, at });
    this.#removeLostVoters();
    this.#servingFrom = core.log.end;
    this.#peers = new Peers(core, at);
    this.#quiescence = new Quiescence(core, this.#peers.byNode);
    this.#changes = new VoterChanges(core, this.#peers, {
      isOpen: () => this.isServingAt(core.log.commit) && !this.isTransferring,
      isHeard: (progress) => this.#isHeard(progress),
      transferTo: (nodeId) => this.transferTo(nodeId),
    });
    this.#isRoundDue = true;
  }

  /** Records the removal of lost voters in the log, so that it survives a restart. */
  #removeLostVoters(): void {
    const { log, term: epoch, voters, loggedVoters } = this.#core;
    if (voters === loggedVoters) return;
    const wish = log.voters.newest?.wish ?? 0;
    log.appendControlEntry({ kind: 'voters', epoch, at: log.end, voters, wish });
    this.#core.emit({ kind: 'voters', voters });
  }

  /**
   * Whether `commit` covers the epoch start and leadership was confirmed since the last pause. The
   * caller passes the commit position it has applied. That can lag the core's within a turn, and
   * clients must never see less than an earlier leader exposed.
   */
  isServingAt(commit: Position): boolean {
    return comparePositions(commit, this.#servingFrom) >= 0 && this.isConfirmedSincePause;
  }

  get isConfirmedSincePause(): boolean {
    return this.#pauseRound === 0 || this.confirmedRound >= this.#pauseRound;
  }

  get isHeartbeatDue(): boolean {
    return this.#isRoundDue || this.#isCommitUnannounced;
  }

  get isTransferring(): boolean {
    return this.#transfer.isUnderWay;
  }

  /** The latest round acknowledged by a majority. This replica was leader when that round began. */
  get confirmedRound(): number {
    const rounds = this.#peers.voters.map((progress) => progress?.ackedRound ?? this.#round);
    return quorumNumber(rounds);
  }

  /** The number of a round that begins after this call. */
  requestRound(): number {
    this.wake();
    this.#isRoundDue = true;
    this.#wantedRound = this.#round + 1;
    return this.#wantedRound;
  }

  /** The followers notified of quiescence; null while the group is active. */
  get quiescentPeers(): readonly NodeId[] | null {
    return this.#quiescence.notified;
  }

  /** Announces quiescence if no work is pending. Returns whether it did. */
  maybeQuiesce(context: QuiescenceContext): boolean {
    const isBusy = this.isHeartbeatDue || this.isTransferring || this.#changes.isUnderWay;
    const isAsked = !this.isConfirmedSincePause || this.confirmedRound < this.#wantedRound;
    if (isBusy || isAsked || this.quiescentPeers !== null) return false;
    const notified = this.#quiescence.begin(context);
    if (notified === null) return false;
    for (const nodeId of notified) {
      const progress = this.#peers.byNode.get(nodeId);
      if (progress !== undefined) this.#sendHeartbeat(progress, true);
    }
    return true;
  }

  /** Leaves quiescence and schedules a heartbeat round. */
  wake(): void {
    if (this.#quiescence.wake()) this.#isRoundDue = true;
  }

  onPause(): void {
    this.#pauseRound =
      this.quiescentPeers === null ? this.requestRound() : Number.POSITIVE_INFINITY;
  }

  /**
   * Schedules heartbeats (less often when many groups are active) and expires leadership transfers.
   * Returns false if the leader has lost its quorum.
   */
  tick(hasManyActiveGroups: boolean): boolean {
    const { nowTick, config } = this.#core;
    if (!this.#hasMajority) return this.#resign();
    const pauseTicks = hasManyActiveGroups ? busyHeartbeatDelayTicks(config.tuning) : 0;
    if (nowTick >= this.#nextHeartbeatTick + pauseTicks) this.#isRoundDue = true;
    this.#transfer.tick();
    if (this.#changes.takeStep()) this.maybeCommit();
    return true;
  }

  /**
   * Check-quorum (R14): false after a mean election timeout without contact with a majority. That
   * is about when the others elect a leader, so waiting clients can be redirected. For silent links
   * the minimum timeout applies, because the others then campaign without waiting.
   */
  get #hasMajority(): boolean {
    const { nowTick, config } = this.#core;
    const { electionTicksMin, electionTicksMax } = config.tuning;
    const ticksMax = (electionTicksMin + electionTicksMax) / 2;
    const heard = this.#peers.voters.map((progress) => {
      if (progress === null) return nowTick;
      const aliveTick = Math.max(progress.lastHeardTick, progress.lastStalledTick);
      return progress.isSilent ? aliveTick - (ticksMax - electionTicksMin) : aliveTick;
    });
    return nowTick - quorumNumber(heard) < ticksMax;
  }

  /**
   * In a one-way partition, followers still receive heartbeats and would wait another election
   * timeout. Only one is asked to campaign, to avoid a split vote.
   */
  #resign(): false {
    const [best] = this.#peers.voters
      .filter((progress): progress is Progress => progress?.recoveryNonce === 0)
      .sort((a, b) => comparePositions(b.match, a.match) || b.lastHeardTick - a.lastHeardTick);
    if (best !== undefined) this.#core.send(best.id, { type: 'timeout-now' });
    return false;
  }

  /** Moves the commit position as far as durable positions of a majority allow. */
  maybeCommit(): void {
    const { log, term, config } = this.#core;
    const positions = this.#peers.voters.map((progress) => {
      if (progress === null) return log.synced;
      return progress.recoveryNonce === 0 ? progress.match : ORIGIN;
    });
    const reached = quorumPosition(positions);
    if (comparePositions(reached, log.commit) <= 0) return;
    const isOwnTerm = log.epochs.epochEndingAt(reached) === term;
    if (!isOwnTerm) return;
    const hasMoved = log.commitTo(reached);
    assert(hasMoved, 'the commit position advances');
    if (config.tuning.isCommitAnnounced) this.#isCommitUnannounced = true;
  }

  onAppended(message: Appended): void {
    const progress = this.#peers.of(message.from);
    if (progress === null || !this.#isSane(message)) return;
    // A follower that accepts quiescence does not respond.
    this.wake();
    progress.onHeard(message.round, this.#core.nowTick);
    progress.cleanedOffset = message.cleanedOffset ?? 0;
    if (message.forgetful !== 0 && message.forgetful !== progress.recoveryNonce) {
      progress.startRecovery(message.forgetful, this.#core.log.end);
      return;
    }
    if (message.forgetful === 0) progress.recoveryNonce = 0;
    if (message.rejection === null) {
      const { match, received, round } = message;
      progress.onAccepted(match, received, round, this.#round);
    } else {
      this.#onRejected(progress, message.rejection, message.round);
    }
    this.maybeCommit();
  }

  #onRejected(progress: Progress, rejection: Rejection, round: number): void {
    const { log } = this.#core;
    const meeting =
      rejection.epoch === EPOCH_NONE
        ? rejection.end
        : log.epochs.lastCommonPosition(rejection.epoch, rejection.end, log.end);
    if (progress.onRejected(rejection.position, meeting, round)) {
      this.#core.emit({
        kind: 'follower-lost-data',
        voter: progress.id,
        at: progress.match,
      });
    }
  }

  onSnapshotReceived(message: SnapshotReceived): void {
    const progress = this.#peers.of(message.from);
    if (progress === null) return;
    progress.onHeard(message.round, this.#core.nowTick);
    const transfer = progress.transfer;
    if (transfer === null || !isSamePosition(transfer.position, message.position)) return;
    if (message.receivedBytes > transfer.totalBytes) return;
    transfer.receivedBytes = message.receivedBytes;
    progress.resume();
  }

  peerDown(nodeId: NodeId, silentTicks: number): void {
    const progress = this.#peers.byNode.get(nodeId);
    if (progress === undefined) return;
    this.wake();
    // A quiescent group has not counted these ticks.
    progress.unheardSince(this.#core.nowTick - silentTicks);
    progress.leave(this.#round);
    this.#transfer.abandon(nodeId);
  }

  /** Handles a late vote, or a refusal by a transfer target that is closing, full or recovering. */
  onVoted({ from, isGranted }: Voted): void {
    if (!isGranted) this.#transfer.abandon(from.nodeId);
  }

  peerSilent(nodeId: NodeId, ticks: number): void {
    const progress = this.#peers.byNode.get(nodeId);
    if (progress === undefined) return;
    this.wake();
    progress.onSilence(this.#core.nowTick - ticks);
  }

  peerStalled(nodeId: NodeId): void {
    const { nowTick, config } = this.#core;
    const progress = this.#peers.byNode.get(nodeId);
    if (progress === undefined) return;
    if (nowTick - progress.lastHeardTick < config.tuning.stallTicksMax) {
      progress.lastStalledTick = nowTick;
    }
  }

  peerUp(nodeId: NodeId): void {
    const progress = this.#peers.byNode.get(nodeId);
    if (progress === undefined) return;
    // A follower that was unreachable when the group quiesced may be behind.
    if (this.quiescentPeers?.includes(nodeId) === false) this.wake();
    if (!progress.isPaused) return;
    progress.resume();
    this.#isRoundDue = true;
  }

  /**
   * Starts a leadership transfer. Returns false if one is in progress, or the target is not a voter
   * or has not responded recently. Proposals stop during a transfer, so an unreachable target would
   * stall producers.
   */
  transferTo(nodeId: NodeId): boolean {
    const progress = this.#peers.byNode.get(nodeId);
    if (progress === undefined || !progress.isVoter || progress.recoveryNonce !== 0) return false;
    if (this.isTransferring || !this.#isHeard(progress)) return false;
    this.wake();
    this.#transfer.begin(progress);
    return true;
  }

  knows(id: VoterId): boolean {
    return this.#peers.of(id) !== null;
  }

  /** Called when the target voters or the learners change. */
  onTargetChanged(): void {
    this.#peers.refresh(this.#core.log.end);
    this.wake();
  }

  /** Queues due heartbeats, and TimeoutNow for a transfer target. */
  flushHeartbeats(): void {
    this.#transfer.maybeAsk();
    if (this.#isRoundDue) {
      this.#isRoundDue = false;
      this.#round++;
      this.#pauseRound = Math.min(this.#pauseRound, this.#round);
      this.#nextHeartbeatTick = this.#core.nowTick + this.#core.config.tuning.heartbeatTicks;
      this.#quiescence.onRound(this.#round);
    } else if (!this.#isCommitUnannounced) return;
    this.#isCommitUnannounced = false;
    for (const progress of this.#peers.byNode.values()) this.#sendHeartbeat(progress, false);
  }

  #sendHeartbeat(progress: Progress, isQuiet: boolean): void {
    const { log, nowTick } = this.#core;
    const remembered = progress.recoveredNonce;
    const body = { round: this.#round, commit: log.commit, remembered, isQuiet };
    this.#core.send(progress.id, { type: 'heartbeat', ...body });
    progress.onHeartbeatSent(this.#round, log.end, nowTick);
  }

  /** Returns the sends that require reading the log; see {@link Order}. */
  takeOrders(mayGo: (to: VoterId, need: Need) => boolean): Order[] {
    const orders: Order[] = [];
    for (const progress of this.#peers.byNode.values()) {
      const order = this.#orderFor(progress);
      const isAwaited = order?.kind !== 'append' || order.need === 'majority';
      if (order !== null && (isAwaited || mayGo(order.to, order.need))) orders.push(order);
    }
    return orders;
  }

  #orderFor(progress: Progress): Order | null {
    const { log, config } = this.#core;
    if (progress.isPaused) return null;
    const isBelowLog = comparePositions(progress.next, log.start) < 0;
    if (progress.state !== 'snapshot' && isBelowLog) progress.becomeSnapshot();
    if (progress.state === 'snapshot') {
      const transfer = progress.transfer;
      // An offer is renewed in each heartbeat round, because the state behind it can change.
      const isOutdated = transfer === null || (transfer.isOffer && transfer.isSent);
      if (isOutdated) return { kind: 'capture', to: progress.id };
      const start = transfer.receivedBytes;
      const end = Math.min(transfer.totalBytes, start + config.tuning.snapshotChunkBytes);
      return { kind: 'chunk', to: progress.id, start, end };
    }
    if (!progress.mayAppend(config.tuning)) return null;
    const hasNewEntries = comparePositions(progress.next, log.end) < 0;
    if (progress.state === 'replicate' && !hasNewEntries) return null;
    return {
      kind: 'append',
      to: progress.id,
      need: this.isTransferring ? 'majority' : this.#peers.needOf(progress),
      from: progress.next,
      limit: log.end,
      bytesMax: progress.windowBytes(config.tuning),
    };
  }

  appendMessage(to: VoterId, slices: readonly Slice[]): Append {
    const progress = this.#peers.mustHave(to);
    const { log, self, term } = this.#core;
    const prevPosition = progress.next;
    const last = slices.at(-1);
    const end = last === undefined ? prevPosition : sliceEnd(last);
    const isInLog = comparePositions(end, log.end) <= 0;
    assert(isInLog, 'only what is in the log is sent', { end, logEnd: log.end });
    let bytes = 0;
    for (const slice of slices) if (slice.kind === 'batches') bytes += slice.byteLength;
    progress.onSent(end, bytes, this.#round);
    return {
      type: 'append',
      from: self,
      to,
      term,
      round: this.#round,
      prevEpoch: log.epochs.epochEndingAt(prevPosition),
      prevPosition,
      slices,
      commit: log.commit,
      remembered: progress.recoveredNonce,
    };
  }

  /**
   * Registers a snapshot that ends at `position`. The driver knows that it is committed even if
   * this log does not: after a restart the commit position advances only once the new epoch start
   * commits, which may require the follower that needs the snapshot.
   */
  offerSnapshot(to: VoterId, position: Position, totalBytes: number, isOffer: boolean): void {
    const progress = this.#peers.mustHave(to);
    const { log } = this.#core;
    assert(comparePositions(position, log.end) <= 0, 'a leader holds what is committed (R4, R15)');
    assert(comparePositions(position, log.start) >= 0, 'a snapshot reaches the log start');
    progress.transfer = { position, totalBytes, isOffer, isSent: false, receivedBytes: 0 };
  }

  snapshotMessage(to: VoterId, chunkStart: number, bytes: Uint8Array): SnapshotChunk {
    const progress = this.#peers.mustHave(to);
    const transfer = progress.transfer;
    assert(transfer !== null, 'a snapshot was offered');
    transfer.isSent = true;
    progress.pause(this.#round);
    return this.#core.envelope(to, {
      type: 'snapshot',
      round: this.#round,
      position: transfer.position,
      epochs: this.#core.log.epochs.below(transfer.position),
      voters: this.#core.log.voters.below(transfer.position),
      totalBytes: transfer.totalBytes,
      chunkStart,
      bytes,
      ...(transfer.isOffer && { isOffer: true }),
    }) as SnapshotChunk;
  }

  /** The link refused an append or chunk. Sending resumes from `match` when it is writable. */
  onSendRefused(to: VoterId): void {
    const progress = this.#peers.mustHave(to);
    if (progress.state === 'replicate') progress.becomeProbe();
    progress.pause(this.#round);
  }

  followers(): FollowerStatus[] {
    const { nowTick } = this.#core;
    const followers = [...this.#peers.byNode.values()];
    return followers.map((progress) => progress.status(nowTick, this.#isHeard(progress)));
  }

  #isHeard(progress: Progress): boolean {
    const { nowTick, config } = this.#core;
    return progress.wasHeardWithin(MISSED_HEARTBEATS_MAX * config.tuning.heartbeatTicks, nowTick);
  }

  /** Appends a log-start entry. Clients see the new start once it is committed. */
  proposeLogStart(logStartOffset: Offset): void {
    const { log, term } = this.#core;
    assert(logStartOffset <= log.commit.offset, 'log start <= high watermark', { logStartOffset });
    this.wake();
    log.appendControlEntry({ kind: 'log-start', epoch: term, at: log.end, logStartOffset });
  }

  proposeCompaction({ pointOffset, horizonOffset, cleaned }: CompactionLimits): void {
    const { log, term: epoch } = this.#core;
    assert(pointOffset <= log.commit.offset, 'compaction point <= high watermark', { pointOffset });
    this.wake();
    const at = log.end;
    log.appendControlEntry({ kind: 'compaction', epoch, at, pointOffset, horizonOffset, cleaned });
  }

  /** Rejects a response that claims more than the leader has. */
  #isSane(message: Appended): boolean {
    const { match, received } = message;
    const isSane =
      comparePositions(match, received) <= 0 &&
      comparePositions(received, this.#core.log.end) <= 0 &&
      message.round <= this.#round;
    if (!isSane) {
      this.#core.emit({ kind: 'malformed', from: message.from, detail: 'appended' });
    }
    return isSane;
  }
}
