/**
 * The state transitions of a classic group: membership, generations and rebalances.
 *
 *           first join                     all rejoined, or timeout
 *     Empty ─────────▶ PreparingRebalance ─────────────────────────▶ CompletingRebalance
 *       ▲                │    ▲    ▲                                    │       │
 *       └── no members ──┘    │    └── membership or metadata change ───┘       │
 *                             └──────────── Stable ◀──── leader's assignment ───┘
 *
 * Unlike in Kafka, a generation is committed before any member receives it, so generations also
 * increase across a failover (G2). This open generation is written without assignments and with
 * timestamp -1, and the next coordinator resumes it. Pure: time and writes go through the
 * environment.
 */
import { assert } from '../../base/assert.js';
import { CONSUMER_PROTOCOL_TYPE } from './consumer-subscription.js';
import type { Deadline } from '../../base/deadlines.js';
import { Departures } from './departures.js';
import { joinResponseOf, metadataOf, metadataWithout, topicsOf } from './generation.js';
import type { GroupEnvironment, StoreDone } from '../group-environment.js';
import type { GroupMetadata } from '../group-records.js';
import {
  EMPTY_BYTES,
  type GroupError,
  type GroupState,
  joinFailure,
  syncFailure,
} from '../group-types.js';
import { InitialDelay } from './initial-delay.js';
import {
  type GroupMember,
  type MemberIdentity,
  Members,
  type MemberConfig,
  newMember,
} from './members.js';
import { PendingMembers } from './pending-members.js';

export class Rebalance {
  readonly groupId: string;
  readonly members = new Members();
  readonly pending: PendingMembers;
  state: GroupState = 'Empty';
  /** Only increases (G2), unless the group expires and is created again. */
  generation = 0;
  protocolType: string | null = null;
  protocolName: string | null = null;
  leaderId: string | null = null;
  /** Wall time of the last state change; -1 if the record has none. */
  stateTimestamp: number;
  /** Topics of all members; null when that is not known. */
  topics: ReadonlySet<string> | null = null;
  /** CompletingRebalance: the record that opens the generation is not committed yet. */
  isOpening = false;
  /** CompletingRebalance: the leader's assignment is being written. */
  isStoring = false;
  readonly #env: GroupEnvironment;
  readonly #joinDeadline: Deadline;
  readonly #syncDeadline: Deadline;
  /** Members of this generation that have not sent SyncGroup yet. */
  readonly #pendingSync = new Set<string>();
  /** Incremented on each transition, so that callbacks of earlier writes can be ignored. */
  #stateVersion = 0;
  /** PreparingRebalance began in Empty. */
  #isInitial = false;
  readonly #initialDelay = new InitialDelay();
  readonly #departures: Departures;

  constructor(groupId: string, env: GroupEnvironment) {
    this.groupId = groupId;
    this.#env = env;
    this.stateTimestamp = env.wallMs();
    this.#joinDeadline = env.deadlines.create(() => this.#onJoinTimeout());
    this.#syncDeadline = env.deadlines.create(() => this.#onSyncTimeout());
    this.pending = new PendingMembers(env, () => {
      this.completeIfAllJoined();
      this.notifyIfUnused();
    });
    this.#departures = new Departures((last, done) =>
      env.store(groupId, metadataWithout(this, last), done),
    );
  }

  /** Restores the group from its metadata record. */
  restore(metadata: GroupMetadata): void {
    const { protocol } = metadata;
    this.generation = metadata.generation;
    this.protocolType = metadata.protocolType === '' ? null : metadata.protocolType;
    this.protocolName = protocol;
    this.leaderId = metadata.leader;
    this.stateTimestamp = metadata.currentStateTimestamp;
    const staying = metadata.members.filter(({ sessionTimeoutMs }) => sessionTimeoutMs > 0);
    for (const { subscription, assignment, ...identity } of staying) {
      const protocols = new Map([[protocol ?? '', subscription]]);
      const member = this.createMember(identity, { ...identity, protocols });
      member.isNew = false;
      member.assignment = assignment;
      this.members.add(member);
      this.touch(member);
    }
    this.#readTopics();
    if (this.members.size === 0) return;
    this.state = 'Stable';
    if (metadata.currentStateTimestamp === -1) {
      this.#transition('CompletingRebalance');
      this.#expectSyncs();
    }
    const wasPreparing = staying.length < metadata.members.length;
    if (wasPreparing || this.members.size > this.#env.settings.groupMaxSize) this.prepare();
  }

  createMember(identity: MemberIdentity, terms: MemberConfig): GroupMember {
    const session = this.#env.deadlines.create(() => this.#onSessionTimeout(member));
    const member = newMember(identity, terms, session);
    return member;
  }

  addMember(member: GroupMember, protocolType: string): void {
    if (this.members.size === 0) this.protocolType = protocolType;
    this.leaderId ??= member.memberId;
    this.members.add(member);
    this.pending.drop(member.memberId);
    if (this.state === 'PreparingRebalance') this.#initialDelay.noteNewMember();
  }

  /** Replaces a restarted static member and fences its previous instance. */
  replaceMember(old: GroupMember, replacement: GroupMember): void {
    this.#failWaiting(old, 'FENCED_INSTANCE_ID', old.memberId);
    this.#remove(old);
    replacement.assignment = old.assignment;
    replacement.isNew = old.isNew;
    this.members.add(replacement);
    if (this.leaderId === old.memberId) this.leaderId = replacement.memberId;
    this.touch(replacement);
  }

  /** Removes a member. Its waiting requests fail with UNKNOWN_MEMBER_ID, so that it joins again. */
  dropMember(member: GroupMember): void {
    this.#failWaiting(member, 'UNKNOWN_MEMBER_ID', '');
    this.#remove(member);
    if (!member.isNew) this.#departures.note(member);
    if (this.leaderId !== member.memberId) return;
    const next = this.members.all().next().value;
    this.leaderId = next === undefined ? null : next.memberId;
  }

  /** Renews the member's session. */
  touch(member: GroupMember, timeoutMs: number = member.config.sessionTimeoutMs): void {
    this.#env.deadlines.set(member.session, this.#env.now() + timeoutMs);
  }

  notifyIfUnused(): void {
    if (this.state !== 'Empty' || this.pending.size > 0) return;
    this.#env.onUnused(this.groupId);
  }

  /** After a membership change, starts a rebalance or tries to complete the current join phase. */
  rebalanceOrComplete(): void {
    if (this.state === 'PreparingRebalance') this.completeIfAllJoined();
    else this.prepare();
    this.#departures.store();
  }

  /** Starts a rebalance, in which all members must rejoin. */
  prepare(): void {
    assert(this.state !== 'Dead' && this.state !== 'PreparingRebalance', 'cannot rebalance', {
      groupId: this.groupId,
      state: this.state,
    });
    const wasEmpty = this.state === 'Empty';
    const wasCompleting = this.state === 'CompletingRebalance';
    this.#pendingSync.clear();
    this.#env.deadlines.cancel(this.#syncDeadline);
    this.#transition('PreparingRebalance');
    this.#isInitial = wasEmpty;
    if (wasCompleting) this.#completeSyncs('REBALANCE_IN_PROGRESS');
    const timeoutMs = this.members.rebalanceTimeoutMs();
    const delayMs = this.#env.settings.groupInitialRebalanceDelayMs;
    // An empty group has no known members to wait for, so it waits for the initial delay.
    const isReady = wasEmpty ? delayMs === 0 : this.#haveAllJoined();
    if (isReady) this.#completeJoin();
    else if (wasEmpty)
      this.#setIn(this.#joinDeadline, this.#initialDelay.begin(delayMs, timeoutMs));
    else this.#setIn(this.#joinDeadline, timeoutMs);
  }

  completeIfAllJoined(): void {
    if (this.state !== 'PreparingRebalance' || this.#isInitial) return;
    if (this.#haveAllJoined()) this.#completeJoin();
  }

  syncArrived(member: GroupMember): void {
    this.#pendingSync.delete(member.memberId);
    if (this.#pendingSync.size === 0) this.#env.deadlines.cancel(this.#syncDeadline);
  }

  /**
   * Writes the leader's assignment. On commit the group becomes Stable and waiting syncs complete.
   */
  storeAssignment(assignments: ReadonlyMap<string, Buffer>): void {
    if (this.isStoring) return;
    this.isStoring = true;
    const version = this.#stateVersion;
    const value = metadataOf(this, assignments, this.#env.wallMs());
    this.#env.store(this.groupId, value, (error) => {
      if (version !== this.#stateVersion) return;
      if (error !== null) {
        this.failAssignment(error);
        return;
      }
      for (const member of this.members.all()) {
        member.assignment = assignments.get(member.memberId) ?? EMPTY_BYTES;
      }
      this.#transition('Stable');
      this.#completeSyncs(null);
    });
  }

  /** Fails the waiting SyncGroup requests and starts a new rebalance. */
  failAssignment(error: GroupError): void {
    this.#completeSyncs(error);
    this.prepare();
  }

  /** Persists a static member's new id. `done` is not called if a rebalance starts first. */
  storeUnchanged(done: StoreDone): void {
    const version = this.#stateVersion;
    const assignments = new Map<string, Buffer>();
    for (const member of this.members.all()) assignments.set(member.memberId, member.assignment);
    const value = metadataOf(this, assignments, this.stateTimestamp);
    this.#env.store(this.groupId, value, (error) => {
      if (version === this.#stateVersion) done(error);
    });
  }

  /** Fails all waiting requests, when the group is deleted or the coordinator loses leadership. */
  kill(error: GroupError): void {
    this.#transition('Dead');
    const { deadlines } = this.#env;
    deadlines.cancel(this.#joinDeadline);
    deadlines.cancel(this.#syncDeadline);
    this.pending.clear();
    for (const member of this.members.all()) {
      deadlines.cancel(member.session);
      this.#failWaiting(member, error, member.memberId);
    }
  }

  #transition(state: GroupState): void {
    this.#stateVersion += 1;
    this.state = state;
    this.stateTimestamp = this.#env.wallMs();
    this.isOpening = false;
    this.isStoring = false;
    if (state !== 'PreparingRebalance') this.#departures.forget();
  }

  #onJoinTimeout(): void {
    if (this.state !== 'PreparingRebalance') return;
    const delayMs = this.#env.settings.groupInitialRebalanceDelayMs;
    const nextMs = this.#isInitial ? this.#initialDelay.next(delayMs) : null;
    if (nextMs === null) this.#completeJoin();
    else this.#setIn(this.#joinDeadline, nextMs);
  }

  #completeJoin(): void {
    this.#env.deadlines.cancel(this.#joinDeadline);
    // Dynamic members that did not rejoin are removed. Static ones stay until their session
    // expires.
    for (const member of [...this.members.all()]) {
      if (member.join === null && member.groupInstanceId === null) this.dropMember(member);
    }
    if (this.members.size === 0) {
      this.#becomeEmpty();
      return;
    }
    const leaderId = this.members.firstWaiting(this.leaderId);
    if (leaderId === null) {
      // Only static members remain and none has rejoined. Wait for a join or for their sessions to
      // expire.
      this.#setIn(this.#joinDeadline, this.members.rebalanceTimeoutMs());
      return;
    }
    this.leaderId = leaderId;
    this.generation += 1;
    this.protocolName = this.members.selectProtocol();
    this.#readTopics();
    this.#transition('CompletingRebalance');
    this.#open();
  }

  #becomeEmpty(): void {
    this.generation += 1;
    this.protocolName = null;
    this.leaderId = null;
    this.#readTopics();
    this.#transition('Empty');
    // No request waits for this write. If it is lost, a failover restores the last members until
    // their sessions expire, which is safe.
    const value = metadataOf(this, new Map(), this.stateTimestamp);
    this.#env.store(this.groupId, value, null);
    this.notifyIfUnused();
  }

  /** Commits the new generation, then responds to the waiting joins. */
  #open(): void {
    this.isOpening = true;
    const version = this.#stateVersion;
    const opened: StoreDone = (error) => {
      if (version !== this.#stateVersion) return;
      this.isOpening = false;
      for (const member of this.members.all()) {
        const done = this.members.takeJoin(member);
        this.touch(member);
        if (error === null) member.isNew = false;
        if (done === null) continue;
        done(error === null ? joinResponseOf(this, member) : joinFailure(error, member.memberId));
      }
      if (error === null) this.#expectSyncs();
      else this.prepare();
    };
    this.#env.store(this.groupId, metadataOf(this, new Map(), -1), opened);
  }

  #expectSyncs(): void {
    for (const member of this.members.all()) this.#pendingSync.add(member.memberId);
    this.#setIn(this.#syncDeadline, this.members.rebalanceTimeoutMs());
  }

  #onSyncTimeout(): void {
    if (this.#pendingSync.size === 0) return;
    if (this.state !== 'CompletingRebalance' && this.state !== 'Stable') return;
    for (const memberId of [...this.#pendingSync]) {
      const member = this.members.get(memberId);
      if (member !== undefined) this.dropMember(member);
    }
    this.rebalanceOrComplete();
  }

  #onSessionTimeout(member: GroupMember): void {
    // A member blocked in a join or sync cannot send heartbeats. Only a first join times out.
    if (!member.isNew && (member.join !== null || member.sync !== null)) return;
    this.dropMember(member);
    this.rebalanceOrComplete();
  }

  #completeSyncs(error: GroupError | null): void {
    for (const member of this.members.all()) {
      if (error !== null) member.assignment = EMPTY_BYTES;
      const done = member.sync;
      if (done === null) continue;
      member.sync = null;
      this.touch(member);
      if (error !== null) {
        done(syncFailure(error));
        continue;
      }
      const { protocolType, protocolName } = this;
      done({ error: null, protocolType, protocolName, assignment: member.assignment });
    }
  }

  #failWaiting(member: GroupMember, error: GroupError, memberId: string): void {
    const join = this.members.takeJoin(member);
    const { sync } = member;
    member.sync = null;
    if (join !== null) join(joinFailure(error, memberId));
    if (sync !== null) sync(syncFailure(error));
  }

  #remove(member: GroupMember): void {
    this.#env.deadlines.cancel(member.session);
    this.#pendingSync.delete(member.memberId);
    this.members.remove(member);
  }

  #haveAllJoined(): boolean {
    return this.members.awaitingJoin === this.members.size && this.pending.awaited === 0;
  }

  #readTopics(): void {
    this.topics = this.protocolType === CONSUMER_PROTOCOL_TYPE ? topicsOf(this) : null;
  }

  #setIn(deadline: Deadline, delayMs: number): void {
    this.#env.deadlines.set(deadline, this.#env.now() + delayMs);
  }
}
