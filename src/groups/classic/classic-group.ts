/**
 * Request handling for one group of the classic protocol. Validation is in group-rules.ts and the
 * state transitions are in rebalance.ts. Join and sync call `done` exactly once, possibly
 * synchronously. Pure.
 */
import { joinResponseOf } from './generation.js';
import type { GroupMetadata } from '../group-records.js';
import {
  type ClientContext,
  type DescribedGroup,
  type GroupError,
  type HeartbeatRequest,
  type JoinRequest,
  joinFailure,
  type LeaveRequest,
  type LeaveResponse,
  type SyncRequest,
  syncFailure,
} from '../group-types.js';
import { describeGroup } from '../group-description.js';
import {
  type CommitIdentity,
  commitError,
  hasCapacityFor,
  isSubscribedTo,
  memberError,
  supports,
  syncError,
  unusedSince,
} from './group-rules.js';
import { GROUP_RECORD_BYTES_MAX, NEW_MEMBER_JOIN_TIMEOUT_MS } from '../limits.js';
import {
  type GroupMember,
  isSameProtocols,
  type JoinDone,
  type MemberIdentity,
  type MemberConfig,
  type SyncDone,
  memberConfigOf,
} from './members.js';
import type { GroupEnvironment } from '../group-environment.js';
import { Rebalance } from './rebalance.js';

export class ClassicGroup {
  readonly type = 'classic';
  readonly groupId: string;
  readonly #env: GroupEnvironment;
  readonly #group: Rebalance;
  /** Returns a unique, unguessable suffix for a member id. */
  readonly #newId: () => string;

  constructor(groupId: string, env: GroupEnvironment, newId: () => string) {
    this.groupId = groupId;
    this.#env = env;
    this.#newId = newId;
    this.#group = new Rebalance(groupId, env);
  }

  /** Restores the group from its metadata record. */
  restore(metadata: GroupMetadata): void {
    this.#group.restore(metadata);
  }

  // --- JoinGroup ---------------------------------------------------------------------------

  /** The coordinator has checked group id and session timeout. */
  join(request: JoinRequest, context: ClientContext, done: JoinDone): void {
    const { memberId } = request;
    const group = this.#group;
    if (!this.#checkCapacity(memberId, done)) return;
    if (!supports(group, request)) {
      done(joinFailure('INCONSISTENT_GROUP_PROTOCOL', memberId));
      return;
    }
    const config = memberConfigOf(request);
    if (memberId === '') {
      this.#joinNew(request, config, context, done);
      return;
    }
    if (group.pending.has(memberId)) {
      // A pending member got its id by a dynamic join: it cannot have become static since.
      if (request.groupInstanceId !== null) done(joinFailure('UNKNOWN_MEMBER_ID', memberId));
      else this.#addMember({ memberId, groupInstanceId: null, ...context }, request, config, done);
      return;
    }
    const error = memberError(group.members, memberId, request.groupInstanceId);
    const member = group.members.get(memberId);
    if (error !== null || member === undefined) {
      done(joinFailure(error ?? 'UNKNOWN_MEMBER_ID', memberId));
      return;
    }
    this.#rejoin(member, config, done);
  }

  #joinNew(
    request: JoinRequest,
    config: MemberConfig,
    context: ClientContext,
    done: JoinDone,
  ): void {
    const { groupInstanceId } = request;
    const memberId = `${groupInstanceId ?? context.clientId}-${this.#newId()}`;
    const identity = { memberId, groupInstanceId, ...context };
    if (groupInstanceId !== null) {
      const holder = this.#group.members.staticMemberId(groupInstanceId);
      const old = holder === undefined ? undefined : this.#group.members.get(holder);
      if (old === undefined) this.#addMember(identity, request, config, done);
      else this.#replaceStatic(old, identity, request, config, done);
      return;
    }
    if (request.requireKnownMemberId) {
      // KIP-394: if this response is lost, no orphaned member is left in the group.
      this.#group.pending.add(memberId, request.sessionTimeoutMs);
      done(joinFailure('MEMBER_ID_REQUIRED', memberId));
      return;
    }
    this.#addMember(identity, request, config, done);
  }

  #addMember(
    identity: MemberIdentity,
    request: JoinRequest,
    config: MemberConfig,
    done: JoinDone,
  ): void {
    const group = this.#group;
    if (!group.members.hasBytesFor(identity, config, null)) {
      done(joinFailure('GROUP_MAX_SIZE_REACHED', ''));
      return;
    }
    const member = group.createMember(identity, config);
    group.addMember(member, request.protocolType);
    group.members.awaitJoin(member, done);
    group.touch(member, NEW_MEMBER_JOIN_TIMEOUT_MS);
    group.rebalanceOrComplete();
  }

  /** Handles a join from a known member. Rebalances only if the assignment could change. */
  #rejoin(member: GroupMember, config: MemberConfig, done: JoinDone): void {
    const group = this.#group;
    const isSame = isSameProtocols(member.config.protocols, config.protocols);
    const isLeader = group.leaderId === member.memberId;
    switch (group.state) {
      case 'PreparingRebalance':
        break;
      case 'CompletingRebalance':
        // The previous response may have been lost, so return the same generation.
        if (!isSame) break;
        if (!group.isOpening) return this.#repeatJoinResponse(member, done);
        return this.#awaitJoin(member, done);
      case 'Stable':
        // The leader may need a rebalance without a metadata change, as for new partitions.
        if (isLeader || !isSame) break;
        return this.#repeatJoinResponse(member, done);
      default:
        done(joinFailure('UNKNOWN_MEMBER_ID', member.memberId));
        return;
    }
    if (!this.#setConfig(member, config, done)) return;
    this.#awaitJoin(member, done);
    group.rebalanceOrComplete();
  }

  #repeatJoinResponse(member: GroupMember, done: JoinDone): void {
    const { memberId } = member;
    this.#confirm(member, (error, isOver) => {
      if (error !== null) done(joinFailure(error, memberId));
      else if (!isOver) done(joinResponseOf(this.#group, member));
      // The client abandoned this request and sent another.
      else if (member.join !== null) done(joinFailure('REBALANCE_IN_PROGRESS', memberId));
      // Join the rebalance that has started. Some clients treat an error as the end of their
      // session.
      else if (this.#checkCapacity(memberId, done)) this.#rejoin(member, member.config, done);
    });
  }

  /**
   * Confirms leadership before repeating a response, since another coordinator may have a later
   * generation (G1, G2). `isOver` is true if the generation ended in the meantime.
   */
  #confirm(
    member: GroupMember,
    respond: (error: GroupError | null, isOver: boolean) => void,
  ): void {
    const group = this.#group;
    const { generation } = group;
    this.#env.confirm((isCoordinator) => {
      const isOver = group.state === 'PreparingRebalance' || group.generation !== generation;
      // The group was upgraded to the consumer protocol in the meantime.
      if (isCoordinator && group.state === 'Dead') return respond('REBALANCE_IN_PROGRESS', true);
      const error = memberError(group.members, member.memberId, member.groupInstanceId);
      respond(isCoordinator ? error : 'NOT_COORDINATOR', isOver);
    });
  }

  /** Replaces a restarted static member's old id with a new one (KIP-345). */
  #replaceStatic(
    old: GroupMember,
    identity: MemberIdentity,
    request: JoinRequest,
    config: MemberConfig,
    done: JoinDone,
  ): void {
    const group = this.#group;
    if (!group.members.hasBytesFor(identity, config, old)) {
      done(joinFailure('GROUP_MAX_SIZE_REACHED', ''));
      return;
    }
    const oldLeaderId = group.leaderId ?? '';
    const member = group.createMember(identity, config);
    group.replaceMember(old, member);
    this.#awaitJoin(member, done);
    if (group.state === 'PreparingRebalance') {
      group.completeIfAllJoined();
      return;
    }
    if (group.state !== 'Stable' || group.members.selectProtocol() !== group.protocolName) {
      // The leader may be assigning to the old id right now, or the protocol changes.
      group.prepare();
      return;
    }
    group.storeUnchanged((error) => {
      const respond = group.members.takeJoin(member);
      group.touch(member);
      if (respond === null) return;
      if (error !== null) {
        respond(joinFailure(error, ''));
        return;
      }
      const response = joinResponseOf(group, member);
      // An older client that is named leader would compute an assignment outside a rebalance, so as
      // in Kafka the old id is returned as leader. Newer clients skip the assignment (KIP-814).
      respond(
        request.supportSkippingAssignment
          ? { ...response, skipAssignment: group.leaderId === member.memberId }
          : { ...response, leader: oldLeaderId, members: [] },
      );
    });
  }

  #awaitJoin(member: GroupMember, done: JoinDone): void {
    // An earlier request that the client abandoned still needs a response on its connection.
    this.#group.members.takeJoin(member)?.(joinFailure('REBALANCE_IN_PROGRESS', member.memberId));
    this.#group.members.awaitJoin(member, done);
  }

  #setConfig(member: GroupMember, config: MemberConfig, done: JoinDone): boolean {
    const { members } = this.#group;
    if (!members.hasBytesFor(member, config, member)) {
      done(joinFailure('GROUP_MAX_SIZE_REACHED', member.memberId));
      return false;
    }
    members.setConfig(member, config);
    return true;
  }

  /** If the group is full, removes the member and fails its join. */
  #checkCapacity(memberId: string, done: JoinDone): boolean {
    const group = this.#group;
    if (hasCapacityFor(group, memberId, this.#env.settings.groupMaxSize)) return true;
    group.pending.drop(memberId);
    const member = group.members.get(memberId);
    if (member !== undefined) group.dropMember(member);
    group.completeIfAllJoined();
    done(joinFailure('GROUP_MAX_SIZE_REACHED', ''));
    return false;
  }

  // --- SyncGroup, Heartbeat, LeaveGroup ----------------------------------------------------

  sync(request: SyncRequest, done: SyncDone): void {
    const group = this.#group;
    const member = group.members.get(request.memberId);
    const error = syncError(group, request);
    if (error !== null || member === undefined) {
      done(syncFailure(error ?? 'UNKNOWN_MEMBER_ID'));
      return;
    }
    group.syncArrived(member);
    if (group.state === 'Stable') {
      return this.#confirm(member, (changed, isOver) => {
        const { protocolType, protocolName } = group;
        const { assignment } = member;
        if (changed !== null) done(syncFailure(changed));
        else if (isOver) done(syncFailure('REBALANCE_IN_PROGRESS'));
        else done({ error: null, protocolType, protocolName, assignment });
      });
    }
    member.sync?.(syncFailure('REBALANCE_IN_PROGRESS'));
    member.sync = done;
    if (group.leaderId === member.memberId) this.#assign(request);
  }

  #assign(request: SyncRequest): void {
    const group = this.#group;
    const assignments = new Map<string, Buffer>();
    let bytes = group.members.recordBytes(group.protocolName ?? '');
    for (const { memberId, assignment } of request.assignments) {
      if (!group.members.has(memberId)) continue;
      bytes += assignment.length;
      assignments.set(memberId, Buffer.from(assignment));
    }
    if (bytes > GROUP_RECORD_BYTES_MAX) {
      group.failAssignment('MESSAGE_TOO_LARGE');
      return;
    }
    group.storeAssignment(assignments);
  }

  heartbeat(request: HeartbeatRequest): GroupError | null {
    const { state, generation, members } = this.#group;
    const error = memberError(this.#group.members, request.memberId, request.groupInstanceId);
    if (error !== null) return error;
    if (request.generationId !== generation) return 'ILLEGAL_GENERATION';
    const member = members.get(request.memberId);
    if (member === undefined) return 'UNKNOWN_MEMBER_ID';
    this.#group.touch(member);
    return state === 'PreparingRebalance' ? 'REBALANCE_IN_PROGRESS' : null;
  }

  leave(request: LeaveRequest): LeaveResponse {
    const group = this.#group;
    const { size } = group.members;
    const members = request.members.map(({ memberId, groupInstanceId }) => ({
      memberId,
      groupInstanceId,
      error: this.#leaveOne(memberId, groupInstanceId),
    }));
    const isPreparing = group.state === 'PreparingRebalance';
    if (isPreparing || group.members.size < size) group.rebalanceOrComplete();
    group.notifyIfUnused();
    return { error: null, members };
  }

  #leaveOne(memberId: string, groupInstanceId: string | null): GroupError | null {
    const group = this.#group;
    if (group.pending.has(memberId)) {
      group.pending.drop(memberId);
      return null;
    }
    // An administrator removes a static member by its instance id alone.
    const holder =
      memberId === '' && groupInstanceId !== null
        ? (group.members.staticMemberId(groupInstanceId) ?? '')
        : memberId;
    const error = memberError(group.members, holder, groupInstanceId);
    if (error !== null) return error;
    const member = group.members.get(holder);
    if (member !== undefined) group.dropMember(member);
    return null;
  }

  // --- offsets -----------------------------------------------------------------------------

  /** Validates an offset commit. An accepted commit also renews the member's session. */
  acceptCommit(request: CommitIdentity): GroupError | null {
    const error = commitError(this.#group, request);
    const member = this.#group.members.get(request.memberId);
    if (error === null && member !== undefined) this.#group.touch(member);
    return error;
  }

  /** See {@link unusedSince}. */
  unusedSince(topic: string, commitTimestamp: number): number | null {
    return unusedSince(this.#group, topic, commitTimestamp);
  }

  isSubscribedTo(topic: string): boolean {
    return isSubscribedTo(this.#group, topic);
  }

  // --- views -------------------------------------------------------------------------------

  get state(): Rebalance['state'] {
    return this.#group.state;
  }

  get memberCount(): number {
    return this.#group.members.size;
  }

  members(): Iterable<GroupMember> {
    return this.#group.members.all();
  }

  get generation(): number {
    return this.#group.generation;
  }

  get protocolType(): string {
    return this.#group.protocolType ?? '';
  }

  /** The group has neither members nor pending members, and may be deleted. */
  get isUnused(): boolean {
    return this.#group.state === 'Empty' && this.#group.pending.size === 0;
  }

  describe(): DescribedGroup {
    return describeGroup(this.#group);
  }

  /** Marks the group Dead and fails its waiting requests with `error`. */
  kill(error: GroupError): void {
    this.#group.kill(error);
  }
}
