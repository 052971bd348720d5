/**
 * A share group behind the operations that the coordinator applies to any group. Its progress is in
 * the subscriptions of the same name, so it has no offsets and refuses the other protocols.
 */
import type { DescribedConsumerGroup } from '../consumer/consumer-types.js';
import type * as api from '../group-types.js';
import { EMPTY_BYTES, joinFailure, syncFailure } from '../group-types.js';
import { SHARE_ASSIGNOR } from './share-assignor.js';
import type { ShareMembers } from './share-members.js';

export class ShareGroup {
  readonly type = 'share';
  readonly protocolType = 'share';
  /** As in Kafka, it exists until it is deleted. */
  readonly isUnused = false;
  readonly groupId: string;
  readonly members: ShareMembers;

  constructor(groupId: string, members: ShareMembers) {
    this.groupId = groupId;
    this.members = members;
  }

  get state(): api.GroupState {
    return this.memberCount === 0 ? 'Empty' : 'Stable';
  }

  get memberCount(): number {
    return this.members.size;
  }

  describeShareGroup(): DescribedConsumerGroup {
    const members = this.members.describe();
    const { groupEpoch } = this.members;
    return {
      error: null,
      errorMessage: null,
      groupId: this.groupId,
      groupState: this.state,
      groupEpoch,
      assignmentEpoch: groupEpoch,
      assignorName: SHARE_ASSIGNOR,
      members,
    };
  }

  /** The state and members, for tools that use DescribeGroups. */
  describe(): api.DescribedGroup {
    return {
      error: null,
      groupId: this.groupId,
      groupState: this.state,
      protocolType: this.protocolType,
      protocolData: SHARE_ASSIGNOR,
      members: this.members.describe().map(({ memberId, clientId, clientHost }) => ({
        memberId,
        clientId,
        clientHost,
        groupInstanceId: null,
        memberMetadata: EMPTY_BYTES,
        memberAssignment: EMPTY_BYTES,
      })),
    };
  }

  join(
    { memberId }: api.JoinRequest,
    _context: api.ClientContext,
    done: (response: api.JoinResponse) => void,
  ): void {
    done(joinFailure('INCONSISTENT_GROUP_PROTOCOL', memberId));
  }

  sync(_request: api.SyncRequest, done: (response: api.SyncResponse) => void): void {
    done(syncFailure('UNKNOWN_MEMBER_ID'));
  }

  heartbeat(): api.GroupError {
    return 'UNKNOWN_MEMBER_ID';
  }

  leave(): api.LeaveResponse {
    return { error: 'UNKNOWN_MEMBER_ID', members: [] };
  }

  kill(): void {
    this.members.close();
  }
}
