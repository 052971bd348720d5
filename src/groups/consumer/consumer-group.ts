/** A consumer group (KIP-848) behind the operations that the coordinator applies to any group. */
import { encodeSubscription } from '../../protocol/kafka/consumer-protocol.js';
import { CONSUMER_PROTOCOL_TYPE } from '../classic/consumer-subscription.js';
import { deadGroup } from '../group-description.js';
import type * as api from '../group-types.js';
import { joinFailure, syncFailure } from '../group-types.js';
import {
  classicAssignment,
  classicHeartbeat,
  classicJoin,
  classicLeave,
  classicSync,
} from './classic-members.js';
import { type DescribedConsumerGroup, describeFailure } from './consumer-types.js';
import type { Member, Membership } from './membership.js';
import { toNamedList } from './partition-set.js';
import { preferredAssignor } from './target-assignment.js';

const LOADING = 'COORDINATOR_LOAD_IN_PROGRESS';

export class ConsumerGroup {
  readonly type = 'consumer';
  readonly protocolType = CONSUMER_PROTOCOL_TYPE;
  readonly groupId: string;
  readonly membership: Membership;

  constructor(membership: Membership) {
    this.groupId = membership.groupId;
    this.membership = membership;
  }

  get state(): api.GroupState {
    const { members, groupEpoch, assignmentEpoch } = this.membership;
    if (members.size === 0) return 'Empty';
    if (assignmentEpoch < groupEpoch) return 'Assigning';
    for (const { current } of members.values()) {
      if (current.state !== 'stable' || current.memberEpoch !== groupEpoch) return 'Reconciling';
    }
    return 'Stable';
  }

  get memberCount(): number {
    return this.membership.members.size;
  }

  get isUnused(): boolean {
    return this.memberCount === 0;
  }

  join(
    request: api.JoinRequest,
    context: api.ClientContext,
    done: (response: api.JoinResponse) => void,
  ): void {
    const group = this.membership;
    const { memberId } = request;
    const image = group.env.topics();
    if (image === null) return done(joinFailure(LOADING, memberId));
    if (group.settings.migrationPolicy === 'disabled' && !group.members.has(memberId)) {
      return done(joinFailure('INCONSISTENT_GROUP_PROTOCOL', memberId));
    }
    const response = classicJoin(group, { ...request, ...context }, image);
    group.flushAndConfirm((error) =>
      done(error === null ? response : joinFailure(error, memberId)),
    );
  }

  sync(request: api.SyncRequest, done: (response: api.SyncResponse) => void): void {
    const image = this.membership.env.topics();
    if (image === null) return done(syncFailure('REBALANCE_IN_PROGRESS'));
    const response = classicSync(this.membership, request, image);
    this.membership.flushAndConfirm((error) =>
      done(error === null ? response : syncFailure(error)),
    );
  }

  heartbeat(request: api.HeartbeatRequest): api.GroupError | null {
    const image = this.membership.env.topics();
    if (image === null) return LOADING;
    const error = classicHeartbeat(this.membership, request, image);
    this.membership.flush(null);
    return error;
  }

  /** Does not wait for the write. If it is lost, the members stay until their sessions expire. */
  leave(request: api.LeaveRequest): api.LeaveResponse {
    const response = classicLeave(this.membership, request);
    this.membership.flush(null);
    return response;
  }

  acceptCommit(request: api.OffsetCommitRequest): api.GroupError | null {
    const { generationId: memberEpoch, memberId, groupInstanceId } = request;
    if (memberEpoch < 0 && this.isUnused) return null;
    const member = this.membership.identify(memberId, groupInstanceId);
    if (typeof member === 'string') return member;
    const isEarlier = memberEpoch > 0 && memberEpoch < member.current.memberEpoch;
    return isEarlier && this.#hasOwnedSince(member, request)
      ? null
      : epochError(member, memberEpoch);
  }

  /** Admin clients and classic members fetch offsets without naming a member. */
  acceptFetch({ member: sender }: api.OffsetFetchRequest): api.GroupError | null {
    if (sender === undefined || (!sender.memberId && sender.memberEpoch < 0)) return null;
    const member = this.membership.identify(sender.memberId ?? '', null);
    return typeof member === 'string' ? member : epochError(member, sender.memberEpoch);
  }

  /** The wall time from which an offset counts as unused, or null while it is in use (KIP-211). */
  unusedSince(topic: string, commitTimestamp: number): number | null {
    if (this.isUnused) return Math.max(commitTimestamp, this.membership.assignedAtMs);
    return this.isSubscribedTo(topic) ? null : commitTimestamp;
  }

  isSubscribedTo(topic: string): boolean {
    return this.membership.subscriptions.includes(topic);
  }

  /** The group in the terms of the classic protocol. */
  describe(): api.DescribedGroup {
    const { groupId, membership: group } = this;
    const image = group.env.topics();
    if (image === null) return deadGroup(groupId, LOADING);
    return {
      error: null,
      groupId,
      groupType: this.type,
      groupState: this.state,
      protocolType: this.protocolType,
      protocolData: preferredAssignor(group),
      members: Array.from(group.members.values(), (member) => ({
        memberId: member.memberId,
        groupInstanceId: member.metadata.instanceId,
        clientId: member.metadata.clientId,
        clientHost: member.metadata.clientHost,
        memberMetadata: encodeSubscription(group.subscriptions.of(member.metadata)),
        memberAssignment: classicAssignment(member, image),
      })),
    };
  }

  describeConsumerGroup(): DescribedConsumerGroup {
    const { groupId, membership: group } = this;
    const image = group.env.topics();
    if (image === null) return describeFailure(groupId, LOADING);
    return {
      error: null,
      errorMessage: null,
      groupId,
      groupState: this.state,
      groupEpoch: group.groupEpoch,
      assignmentEpoch: group.assignmentEpoch,
      assignorName: preferredAssignor(group),
      members: Array.from(group.members.values(), ({ memberId, metadata, current, target }) => ({
        memberId,
        instanceId: metadata.instanceId,
        rackId: metadata.rackId,
        memberEpoch: current.memberEpoch,
        clientId: metadata.clientId,
        clientHost: metadata.clientHost,
        subscribedTopicNames: metadata.topicNames,
        subscribedTopicRegex: metadata.topicRegex || null,
        assignment: toNamedList(current.assigned, image),
        targetAssignment: toNamedList(target, image),
        isClassic: metadata.classic !== null,
      })),
    };
  }

  /** Stops the timers. Requests wait only for writes, which the runtime completes. */
  kill(): void {
    this.membership.close();
  }

  /** An offset commit that races with an epoch bump is valid for retained partitions (KIP-1251). */
  #hasOwnedSince(member: Member, { topics, generationId }: api.OffsetCommitRequest): boolean {
    const image = this.membership.env.topics();
    return topics.every(({ name, partitions }) => {
      const topic = image?.topics.get(name);
      return partitions.every(({ partitionIndex }) => {
        const owner = topic && this.membership.ownership(topic.topicId, partitionIndex);
        return owner?.member === member && owner.sinceMemberEpoch <= generationId;
      });
    });
  }
}

function epochError({ current, metadata }: Member, memberEpoch: number): api.GroupError | null {
  if (memberEpoch === current.memberEpoch) return null;
  return metadata.classic === null ? 'STALE_MEMBER_EPOCH' : 'ILLEGAL_GENERATION';
}
