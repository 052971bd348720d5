/** Consumer groups and their lag as REST Proxy v3 resources. */
import { mapInChunks } from '../../../../base/map-in-chunks.js';
import {
  describeGroup,
  listGroups,
  maybeDescribeGroup,
} from '../../../../service/groups/describe-groups.js';
import { partitionLags } from '../../../../service/groups/group-lag.js';
import { unknownGroup } from '../../../../service/groups/group-refusal.js';
import type { GroupDescription } from '../../../../service/groups/group-views.js';
import type { HttpContext } from '../context.js';
import { partitionProblem } from '../problem.js';
import { related, resource } from './resources.js';

export type Group = Awaited<ReturnType<typeof describeGroupV3>>;

export async function listGroupsV3(context: HttpContext, clusterId: string) {
  const listed = (await listGroups(context)).filter(({ type }) => type !== 'share');
  const groups = await mapInChunks(listed, ({ groupId }) => maybeDescribeGroup(context, groupId));
  return groups.flatMap((group) => (group ? groupResource(context, clusterId, group) : []));
}

export async function describeGroupV3(context: HttpContext, clusterId: string, groupId: string) {
  return groupResource(context, clusterId, await consumerGroup(context, groupId));
}

/** One element for each partition that the group has an offset for. */
export async function lagsOf(context: HttpContext, clusterId: string, groupId: string) {
  const group = await consumerGroup(context, groupId);
  const members = new Map(group.members.map((member) => [member.memberId, member]));
  return (await partitionLags(context, group))
    .filter(({ committedOffset }) => committedOffset !== null)
    .map(({ topic, partition, committedOffset, endOffset, lag, memberId }) => {
      if (endOffset === null) throw partitionProblem('NOT_LEADER', null);
      const reader = memberId === null ? undefined : members.get(memberId);
      const path = ['consumer-groups', groupId, 'lags', `${topic}-${partition}`];
      return {
        ...resource(context, clusterId, 'KafkaConsumerLag', path),
        cluster_id: clusterId,
        consumer_group_id: groupId,
        topic_name: topic,
        partition_id: partition,
        current_offset: committedOffset,
        log_end_offset: endOffset,
        lag,
        consumer_id: reader?.memberId ?? '',
        instance_id: reader?.instanceId ?? null,
        client_id: reader?.clientId ?? '',
      };
    });
}

function groupResource(context: HttpContext, clusterId: string, group: GroupDescription) {
  const { groupId, state, protocolType, assignor, coordinator } = group;
  const path = ['consumer-groups', groupId];
  return {
    ...resource(context, clusterId, 'KafkaConsumerGroup', path),
    cluster_id: clusterId,
    consumer_group_id: groupId,
    is_simple: protocolType === '',
    partition_assignor: assignor,
    // CompletingRebalance → COMPLETING_REBALANCE
    state: state.replaceAll(/(?<=[a-z])(?=[A-Z])/g, '_').toUpperCase(),
    coordinator: coordinator < 0 ? null : related(context, clusterId, 'brokers', coordinator),
    lags: related(context, clusterId, ...path, 'lags'),
  };
}

/** The v3 API has no share groups. */
async function consumerGroup(context: HttpContext, groupId: string): Promise<GroupDescription> {
  const group = await describeGroup(context, groupId);
  if (group.type === 'share') throw unknownGroup(groupId);
  return group;
}
