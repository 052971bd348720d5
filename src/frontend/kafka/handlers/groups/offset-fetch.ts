/** OffsetFetch: the committed offsets of a group, or of several groups since version 8. */
import type {
  OffsetFetchResponse as GroupOffsets,
  OffsetFetchRequest as GroupQuery,
} from '../../../../groups/group-types.js';
import type {
  OffsetFetchRequest,
  OffsetFetchResponse,
  offsetFetchApi,
} from '../../../../protocol/kafka/messages/offset-fetch.js';
import { kafkaCode } from '../error-code.js';
import { distinctPartitions, gather } from '../../../../service/gather.js';
import { type Handler, CloseConnection } from '../../handler.js';
import type { ShardService } from '../../../../service/service.js';

type Group = NonNullable<OffsetFetchResponse['groups']>[number];

/**
 * Closes the connection if the coordinator moves during the request. On NOT_COORDINATOR, librdkafka
 * reports the error to the application and stops fetching until the next rebalance, whereas all
 * clients recover from a disconnect.
 */
const MOVED = new CloseConnection('its group has moved to another coordinator');

export const offsetFetch: Handler<typeof offsetFetchApi> = (context, request, info, respond) => {
  const { requireStable } = request;
  if (info.apiVersion < 8) {
    const { groupId } = request;
    const topics = distinctTopics(request.topics);
    fetchGroup(context, { groupId, topics, requireStable }, (group) => {
      if (group === null) respond(MOVED);
      else respond(info.apiVersion < 2 ? spreadError(group, topics) : { ...group, groups: [] });
    });
    return;
  }
  gather<GroupQuery, Group | null>(
    distinctGroups(request.groups),
    (query, done) => fetchGroup(context, { requireStable, ...query }, done),
    (results) => {
      const groups = results.filter((group) => group !== null);
      respond(groups.length < results.length ? MOVED : { topics: [], groups });
    },
  );
};

/** A repeated group appears once in the response, with all of its offsets. */
function distinctGroups(queries: OffsetFetchRequest['groups']): GroupQuery[] {
  const found = new Map<string, GroupQuery>();
  for (const { groupId, topics, memberId, memberEpoch } of queries) {
    const query = { groupId, topics: found.has(groupId) ? null : distinctTopics(topics) };
    // Only members of a KIP-848 group identify themselves.
    const member = { memberId: memberId ?? '', memberEpoch };
    found.set(groupId, member.memberId === '' && memberEpoch < 0 ? query : { member, ...query });
  }
  return [...found.values()];
}

/** Removes duplicates, which could turn a small request into a huge response of offset metadata. */
function distinctTopics(topics: GroupQuery['topics']): GroupQuery['topics'] {
  if (topics === null) return null;
  return distinctPartitions(
    topics.map(({ name, partitionIndexes }) => [name, partitionIndexes]),
  ).map(({ name, partitions }) => ({ name, partitionIndexes: partitions }));
}

/** Passes null to `done` if this node stopped being the coordinator during the call. */
function fetchGroup(
  context: ShardService,
  query: GroupQuery,
  done: (group: Group | null) => void,
): void {
  const { groupId } = query;
  context.callGroup('fetchOffsets', groupId, query, (response) => {
    if (response?.error === 'NOT_COORDINATOR') done(null);
    else done(describe(response ?? { groupId, error: 'NOT_COORDINATOR', topics: [] }));
  });
}

function describe({ groupId, error, topics }: GroupOffsets): Group {
  return {
    groupId,
    errorCode: kafkaCode(error ?? 'NONE'),
    topics: topics.map(({ name, partitions }) => ({
      name,
      partitions: partitions.map(({ error: partitionError, ...partition }) => ({
        errorCode: kafkaCode(partitionError ?? 'NONE'),
        ...partition,
      })),
    })),
  };
}

/** Version 1 has no top-level error, so every partition carries it instead of "no offset". */
function spreadError(group: Group, requested: GroupQuery['topics']): OffsetFetchResponse {
  if (group.errorCode === kafkaCode('NONE')) return { topics: group.topics ?? [], groups: [] };
  const errorCode = group.errorCode ?? kafkaCode('NONE');
  const topics = (requested ?? []).map(({ name, partitionIndexes }) => ({
    name,
    partitions: partitionIndexes.map((partitionIndex) => ({
      partitionIndex,
      committedOffset: -1,
      metadata: '',
      errorCode,
    })),
  }));
  return { topics, groups: [] };
}
