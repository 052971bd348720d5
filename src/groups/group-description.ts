/** Groups as ListGroups and DescribeGroups show them. Pure. */
import {
  type DescribedGroup,
  EMPTY_BYTES,
  type GroupError,
  type GroupState,
  type ListGroupsRequest,
  type ListGroupsResponse,
} from './group-types.js';
import type { Rebalance } from './classic/rebalance.js';

export function describeGroup(group: Rebalance): DescribedGroup {
  const { state, protocolName, members } = group;
  // Metadata and assignments are valid only in a stable generation.
  const isStable = state === 'Stable';
  return {
    error: null,
    groupId: group.groupId,
    groupState: state,
    protocolType: group.protocolType ?? '',
    protocolData: isStable ? (protocolName ?? '') : '',
    members: Array.from(members.all(), (member) => ({
      memberId: member.memberId,
      groupInstanceId: member.groupInstanceId,
      clientId: member.clientId,
      clientHost: member.clientHost,
      memberMetadata: (isStable && member.config.protocols.get(protocolName ?? '')) || EMPTY_BYTES,
      memberAssignment: isStable ? member.assignment : EMPTY_BYTES,
    })),
  };
}

/** Kafka describes an unknown group as Dead, and leaves the state empty on an error. */
export function deadGroup(groupId: string, error: GroupError | null): DescribedGroup {
  return {
    error,
    groupId,
    groupState: error === null ? 'Dead' : '',
    protocolType: '',
    protocolData: '',
    members: [],
  };
}

export function listGroups(
  groups: Iterable<{ groupId: string; protocolType: string; state: GroupState; type: string }>,
  { statesFilter, typesFilter = [] }: ListGroupsRequest,
): ListGroupsResponse['groups'] {
  const [hasState, hasType] = [matcherOf(statesFilter), matcherOf(typesFilter)];
  const listed: ListGroupsResponse['groups'][number][] = [];
  for (const { groupId, protocolType, state, type } of groups) {
    // Kafka has no type for client groups.
    if (!hasState(state) || !hasType(type === 'client' ? 'classic' : type)) continue;
    listed.push({
      groupId,
      protocolType,
      groupState: state,
      ...((type === 'consumer' || type === 'share') && { groupType: type }),
    });
  }
  return listed;
}

function matcherOf(filter: readonly string[]): (name: string) => boolean {
  const wanted = new Set(filter.map((name) => name.trim().toLowerCase()));
  return (name) => wanted.size === 0 || wanted.has(name.toLowerCase());
}
