/**
 * The follower role: matches and appends entries, acknowledges them, tracks the commit position and
 * installs snapshots. An acknowledgement covers only entries that match the leader's log and are
 * durable locally (R9).
 */
import { assert } from '../base/assert.js';
import type { VoterId } from '../base/partition-key.js';
import {
  comparePositions,
  type EpochEntry,
  isSamePosition,
  minPosition,
  ORIGIN,
  type Position,
} from '../base/position.js';
import type { Offset } from '../base/units.js';
import type { Core } from './core.js';
import {
  type Append,
  type Appended,
  EPOCH_NONE,
  type Heartbeat,
  type Rejection,
  type SnapshotChunk,
  type Slice,
  sliceEnd,
  sliceEpoch,
  sliceStart,
  type Term,
} from './messages.js';

type Assembly = {
  readonly term: Term;
  readonly position: Position;
  readonly totalBytes: number;
  readonly chunks: Uint8Array[];
  receivedBytes: number;
};

export class Follower {
  readonly #core: Core;
  /** The latest heartbeat round of this term. Responses echo it to confirm the leadership. */
  #round = 0;
  /** An acknowledgement is waiting for a sync. */
  #isAckDue = false;
  #assembly: Assembly | null = null;
  #offer: SnapshotChunk | null = null;
  #cleanedOffset: Offset = 0;
  /** The leader of the current term; null while unknown. */
  leader: VoterId | null = null;
  /** The leader announced quiescence and this replica agreed. */
  isQuiescent = false;
  /** This replica has committed everything that a leader had announced by this tick. */
  caughtUpTick = Number.NEGATIVE_INFINITY;
  /** The oldest announced commit position that this replica has not reached. */
  #goal: { readonly commit: Position; readonly tick: number } | null = null;

  constructor(core: Core) {
    this.#core = core;
  }

  /** Resets the state for a new term or a newly discovered leader. */
  follow(leader: VoterId | null): void {
    this.leader = leader;
    this.isQuiescent = false;
    this.#round = 0;
    this.#isAckDue = false;
    this.#assembly = null;
    this.#offer = null;
  }

  onAppend(message: Append): void {
    const { log } = this.#core;
    this.#noteLeader(message);
    if (!isWellFormed(message)) {
      this.#core.emit({ kind: 'malformed', from: message.from, detail: 'append' });
      return;
    }
    const { prevEpoch, prevPosition } = message;
    if (!log.hasEntryAt(prevEpoch, prevPosition)) {
      this.#respond(log.rejectionOf(prevEpoch, prevPosition));
      return;
    }
    log.accept(prevPosition, message.slices);
    this.#learnCommit(message.commit);
    this.#trackLag(message.commit);
    this.#acknowledge();
  }

  onHeartbeat(message: Heartbeat): void {
    this.#noteLeader(message);
    this.#learnCommit(message.commit);
    this.#trackLag(message.commit);
    if (message.isQuiet && this.#agrees(message.commit)) {
      this.isQuiescent = true;
      this.#core.quiescenceCount++;
    } else this.#respond(null);
  }

  /** Whether the local log ends exactly at `end` and is fully synced and committed. */
  #agrees(end: Position): boolean {
    const { log, isRecovering, isHardStateDurable } = this.#core;
    const all = [log.end, log.matched, log.synced, log.commit];
    return !isRecovering && isHardStateDurable && all.every((own) => isSamePosition(own, end));
  }

  onChunk(message: SnapshotChunk): void {
    const { log } = this.#core;
    this.#noteLeader(message);
    const { position } = message;
    this.#offer = null;
    if (this.#hasEntriesOf(message)) {
      log.accept(position, []);
      this.#learnCommit(position);
      this.#acknowledge();
      return;
    }
    const assembly = this.#assemblyFor(message);
    if (assembly === null) return;
    if (message.isOffer === true) {
      this.#offer = message;
      return;
    }
    if (assembly.receivedBytes < assembly.totalBytes) {
      const { receivedBytes } = assembly;
      const body = { round: this.#round, position, receivedBytes };
      this.#core.send(message.from, { type: 'snapshot-received', ...body });
      return;
    }
    this.install(message, concat(assembly));
  }

  /** The current leader's latest offer, while this log lacks its entries. */
  get offer(): SnapshotChunk | null {
    return this.#offer === null || this.#hasEntriesOf(this.#offer) ? null : this.#offer;
  }

  install({ position, epochs, voters }: SnapshotChunk, state: Uint8Array | null): void {
    this.#assembly = null;
    this.#offer = null;
    this.#cleanedOffset = 0;
    this.#core.log.reset({ to: position, epochs, voters }, state);
    this.#acknowledge();
  }

  get cleanedOffset(): Offset {
    return this.#cleanedOffset;
  }

  /** Returns whether it sent the leader a changed offset. */
  setCleanedOffset(offset: Offset): boolean {
    if (offset === this.#cleanedOffset) return false;
    this.#cleanedOffset = offset;
    if (this.leader !== null) this.#respond(null);
    return this.leader !== null;
  }

  #hasEntriesOf({ epochs, position }: SnapshotChunk): boolean {
    return this.#core.log.hasEntryAt(epochs.at(-1)?.epoch ?? EPOCH_NONE, position);
  }

  /** Sends the acknowledgement that was waiting for a sync. */
  onSynced(): void {
    if (this.#isAckDue && this.leader !== null) this.#acknowledge();
  }

  /** Sends the current term to a stale leader, so that it steps down. */
  respondToStaleLeader(from: VoterId): void {
    const forgetful = this.#core.recoveryNonce;
    const nothing = { match: ORIGIN, received: ORIGIN, rejection: null };
    this.#core.send(from, { type: 'appended', round: 0, forgetful, ...nothing });
  }

  #noteLeader(message: Append | Heartbeat | SnapshotChunk): void {
    assert(message.term === this.#core.term, 'leaders of other terms are not followed');
    this.isQuiescent = false;
    this.#round = Math.max(this.#round, message.round);
    if (message.type === 'snapshot') return;
    const nonce = this.#core.recoveryNonce;
    if (nonce !== 0 && message.remembered === nonce) this.#core.completeRecovery();
  }

  #learnCommit(commit: Position): void {
    const { log } = this.#core;
    log.commitTo(minPosition(commit, log.matched));
  }

  /** Under load the announced position keeps moving, so a goal is kept until it is reached. */
  #trackLag(announced: Position): void {
    const { log, nowTick, term } = this.#core;
    // Until its epoch start commits, a leader may announce less than its predecessors did.
    if (this.caughtUpTick === nowTick || log.epochs.epochEndingAt(log.commit) !== term) return;
    if (comparePositions(log.commit, announced) >= 0) {
      this.caughtUpTick = nowTick;
      this.#goal = null;
    } else if (this.#goal === null || comparePositions(log.commit, this.#goal.commit) >= 0) {
      this.caughtUpTick = this.#goal?.tick ?? this.caughtUpTick;
      this.#goal = { commit: announced, tick: nowTick };
    }
  }

  /** Acknowledges now if all matched entries are durable, otherwise after the sync. */
  #acknowledge(): void {
    const { log } = this.#core;
    const isDurable = comparePositions(log.synced, log.matched) >= 0;
    this.#isAckDue = !isDurable;
    if (!this.#isAckDue) this.#respond(null);
  }

  #respond(rejection: Rejection | null): void {
    const { log, self, term } = this.#core;
    assert(this.leader !== null, 'responses go to a known leader');
    const match = minPosition(log.synced, log.matched);
    // Runs for every append, so the message is built without the copy that `send` makes.
    const message: Appended = {
      type: 'appended',
      from: self,
      to: this.leader,
      term,
      round: this.#round,
      match,
      received: log.matched,
      forgetful: this.#core.recoveryNonce,
      rejection,
    };
    const cleanedOffset = this.#cleanedOffset;
    this.#core.post(cleanedOffset === 0 ? message : { ...message, cleanedOffset });
  }

  /** The transfer that this chunk starts or continues; null if the chunk is invalid. */
  #assemblyFor(chunk: SnapshotChunk): Assembly | null {
    const { position, totalBytes, chunkStart, bytes, term } = chunk;
    const end = chunkStart + bytes.length;
    const isSane =
      totalBytes <= this.#core.config.tuning.snapshotBytesMax &&
      end <= totalBytes &&
      epochsIncrease(chunk.epochs, position);
    if (!isSane) {
      this.#core.emit({ kind: 'malformed', from: chunk.from, detail: 'snapshot' });
      return null;
    }
    let assembly = this.#assembly;
    const isSame =
      assembly !== null &&
      assembly.term === term &&
      isSamePosition(assembly.position, position) &&
      assembly.totalBytes === totalBytes;
    if (assembly === null || !isSame) {
      assembly = { term, position, totalBytes, chunks: [], receivedBytes: 0 };
      this.#assembly = assembly;
    }
    if (chunkStart === assembly.receivedBytes && bytes.length > 0) {
      // Copy the bytes, because the receive buffer is reused.
      assembly.chunks.push(new Uint8Array(bytes));
      assembly.receivedBytes = end;
    }
    return assembly;
  }
}

function concat(assembly: Assembly): Uint8Array {
  assert(assembly.receivedBytes === assembly.totalBytes, 'a snapshot is complete');
  const all = new Uint8Array(assembly.totalBytes);
  let at = 0;
  for (const chunk of assembly.chunks) {
    all.set(chunk, at);
    at += chunk.length;
  }
  return all;
}

/** Slices must be contiguous, and the epoch may change only at an epoch-start entry. */
function isWellFormed(message: Append): boolean {
  let at = message.prevPosition;
  let epoch = message.prevEpoch;
  if (epoch > message.term) return false;
  for (const slice of message.slices) {
    if (!isSamePosition(sliceStart(slice), at)) return false;
    if (!isNextEpoch(slice, epoch, message.term)) return false;
    if (slice.kind === 'batches') {
      const { from, to } = slice;
      if (to.marks !== from.marks || to.offset <= from.offset) return false;
    }
    at = sliceEnd(slice);
    epoch = sliceEpoch(slice);
  }
  return true;
}

function isNextEpoch(slice: Slice, epoch: Term, term: Term): boolean {
  const next = sliceEpoch(slice);
  if (next > term) return false;
  const isStart = slice.kind === 'mark' && slice.mark.kind === 'epoch-start';
  return isStart ? next > epoch : next === epoch;
}

function epochsIncrease(epochs: readonly EpochEntry[], below: Position): boolean {
  let epoch = EPOCH_NONE;
  let last: Position | null = null;
  for (const entry of epochs) {
    if (entry.epoch <= epoch || comparePositions(entry.start, below) >= 0) return false;
    if (last !== null && comparePositions(last, entry.start) >= 0) return false;
    epoch = entry.epoch;
    last = entry.start;
  }
  return true;
}
