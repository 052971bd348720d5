/** Notifies the owner of a replica of role changes, commits and confirmed leadership. */
import { assert } from '../base/assert.js';
import { type CompactionLimits, NO_COMPACTION } from '../base/control-entry.js';
import { comparePositions, type Position } from '../base/position.js';
import { LEADER_NONE, type LeaderEpoch, type NodeId } from '../base/units.js';
import type { PartitionLog } from '../log/partition-log.js';
import type { RaftRole } from '../raft/ready.js';
import type { ReplicaEvents } from './replica-ports.js';

/** Reports each change of role, leader, epoch or serving state once. */
export class RoleNotifier {
  readonly #events: ReplicaEvents;
  #role: RaftRole;
  #leaderId: NodeId = LEADER_NONE;
  #leaderEpoch: LeaderEpoch;
  #isServing = false;

  constructor(events: ReplicaEvents, role: RaftRole, leaderEpoch: LeaderEpoch) {
    this.#events = events;
    this.#role = role;
    this.#leaderEpoch = leaderEpoch;
  }

  notify(role: RaftRole, leaderId: NodeId, leaderEpoch: LeaderEpoch, isServing: boolean): void {
    const isSame =
      role === this.#role &&
      leaderId === this.#leaderId &&
      leaderEpoch === this.#leaderEpoch &&
      isServing === this.#isServing;
    if (isSame) return;
    this.#role = role;
    this.#leaderId = leaderId;
    this.#leaderEpoch = leaderEpoch;
    this.#isServing = isServing;
    this.#events.onRole();
  }
}

/**
 * The commit position reported to the owner. It never decreases, and control entries are reported
 * before the high watermark that follows them.
 */
export class CommitNotifier {
  readonly #log: PartitionLog;
  readonly #events: ReplicaEvents;
  #position: Position;
  /** From the last committed compaction entry. */
  compaction: CompactionLimits = NO_COMPACTION;

  constructor(log: PartitionLog, events: ReplicaEvents, position: Position) {
    this.#log = log;
    this.#events = events;
    this.#position = position;
  }

  get position(): Position {
    return this.#position;
  }

  /** A snapshot replaced the log: everything below `to` is committed, and in the snapshot. */
  resetTo(to: Position): void {
    assert(
      comparePositions(this.#position, to) <= 0,
      'a snapshot is not behind the commit position',
      { to },
    );
    this.#position = to;
    this.#events.onReset();
  }

  advance(commit: Position): void {
    const before = this.#position;
    assert(comparePositions(before, commit) < 0, 'the commit position increases', {
      before,
      commit,
    });
    this.#position = commit;
    if (commit.marks > before.marks) {
      for (const entry of this.#log.controlEntriesBetween(before, commit)) {
        if (entry.kind === 'compaction') this.compaction = entry;
        this.#events.onControlEntryCommitted(entry);
      }
    }
    if (commit.offset > before.offset) this.#events.onCommitted(commit.offset);
  }
}

type Confirmation = {
  readonly round: number;
  readonly leaderEpoch: LeaderEpoch;
  readonly done: (isConfirmed: boolean) => void;
};

/**
 * Pending leadership confirmations. Each completes once: when a quorum acknowledges a heartbeat
 * round that started after the request, or when leadership is lost.
 */
export class Confirmations {
  #waiting: Confirmation[] = [];

  get isEmpty(): boolean {
    return this.#waiting.length === 0;
  }

  add(round: number, leaderEpoch: LeaderEpoch, done: (isConfirmed: boolean) => void): void {
    this.#waiting.push({ round, leaderEpoch, done });
  }

  /** `confirmedRound` is null if this replica is not the leader. */
  settle(confirmedRound: number | null, leaderEpoch: LeaderEpoch): void {
    const waiting = this.#waiting;
    this.#waiting = [];
    for (const confirmation of waiting) {
      const isLost = confirmedRound === null || confirmation.leaderEpoch !== leaderEpoch;
      if (isLost) confirmation.done(false);
      else if (confirmedRound >= confirmation.round) confirmation.done(true);
      else this.#waiting.push(confirmation);
    }
  }
}
