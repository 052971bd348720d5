/** Lists and describes classic, consumer and share groups in one form. Main thread. */
import { LEADER_NONE, type NodeId } from '../../base/units.js';
import { FEATURE_LEVEL_CONSUMER_GROUPS } from '../../groups/consumer/consumer-environment.js';
import { coordinatorOf } from '../../groups/coordinator-of.js';
import { decodeAssignment, decodeOrNull } from '../../protocol/kafka/consumer-protocol.js';
import type { GroupSession } from './group-session.js';
import { callCoordinator } from './call-coordinator.js';
import { GroupRefusal, noCoordinator, refusalOf, unknownGroup } from './group-refusal.js';
import type { GroupDescription, GroupMember, ListedGroup } from './group-views.js';

/** The groups that the session may describe, by id. */
export async function listGroups(service: GroupSession): Promise<ListedGroup[]> {
  const listed = await service.listGroups();
  if (listed === null) throw new GroupRefusal('NO_COORDINATOR', 'a coordinator is unavailable');
  return listed
    .filter(({ groupId }) => service.access.allows('DESCRIBE', 'GROUP', groupId))
    .map(({ groupId, groupType, groupState: state, protocolType }): ListedGroup => {
      return { groupId, type: groupType ?? 'classic', state, protocolType };
    })
    .sort((a, b) => (a.groupId < b.groupId ? -1 : 1));
}

export async function describeGroup(
  service: GroupSession,
  groupId: string,
): Promise<GroupDescription> {
  const group = await maybeDescribeGroup(service, groupId);
  if (group === null) throw unknownGroup(groupId);
  return group;
}

/** Null if the group does not exist. */
export async function maybeDescribeGroup(
  service: GroupSession,
  groupId: string,
): Promise<GroupDescription | null> {
  const group = await callCoordinator(service, 'describe', { groupId });
  if (group === null) throw noCoordinator(groupId);
  if (group.groupState === 'Dead' || group.error === 'INVALID_GROUP_ID') return null;
  if (group.error !== null) throw refusalOf(group.error, 'describe', groupId);
  const isShareGroup = group.protocolType === 'share' && hasShareGroups(service);
  const shared = isShareGroup ? await shareAssignments(service, groupId) : null;
  return {
    groupId,
    type: shared === null ? (group.groupType ?? 'classic') : 'share',
    state: group.groupState,
    protocolType: group.protocolType,
    assignor: group.protocolData,
    coordinator: coordinatorNode(service, groupId),
    members: group.members.map((member) => ({
      memberId: member.memberId,
      instanceId: member.groupInstanceId,
      clientId: member.clientId,
      // Coordinators keep addresses in Java's format: `/127.0.0.1`.
      host: member.clientHost.replace(/^\//, ''),
      assignment: shared?.get(member.memberId) ?? assignmentOf(service, member.memberAssignment),
    })),
  };
}

/** Below this level a coordinator may run a release that does not know `describeShareGroup`. */
function hasShareGroups(service: GroupSession): boolean {
  return service.image().featureLevel >= FEATURE_LEVEL_CONSUMER_GROUPS;
}

/** By member id; empty if the session may not see them. Null if it is no share group. */
async function shareAssignments(service: GroupSession, groupId: string) {
  const group = await callCoordinator(service, 'describeShareGroup', { groupId });
  if (group === null) throw noCoordinator(groupId);
  if (group.error === 'GROUP_ID_NOT_FOUND') return null;
  return new Map(
    group.members.map(({ memberId, assignment }) => [
      memberId,
      assignment.map(({ topicName, partitions }) => ({ topic: topicName, partitions })),
    ]),
  );
}

function assignmentOf(service: GroupSession, bytes: Buffer): GroupMember['assignment'] {
  // Groups of another protocol type use a different assignment format.
  return [...(decodeOrNull(() => decodeAssignment(bytes)) ?? [])]
    .filter(([topic]) => service.access.allows('DESCRIBE', 'TOPIC', topic))
    .map(([topic, partitions]) => ({ topic, partitions: [...partitions] }));
}

function coordinatorNode(service: GroupSession, groupId: string): NodeId {
  const key = coordinatorOf(service.image().topics, groupId);
  return key === null ? LEADER_NONE : service.leaders().leaderOf(key.topicId, key.partition);
}
