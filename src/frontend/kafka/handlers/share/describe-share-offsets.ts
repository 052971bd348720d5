/**
 * DescribeShareGroupOffsets. The start offset is the subscription's floor, and the lag is the
 * number of its unsettled messages.
 */
import { ZERO_UUID } from '../../../../base/uuid.js';
import { findSubscription, subscriptionsNamed } from '../../../../control/image/subscriptions.js';
import type { DeliveryStats } from '../../../../delivery/dispatcher-calls.js';
import { unsettledCount } from '../../../../delivery/sum-stats.js';
import type { describeShareGroupOffsetsApi } from '../../../../protocol/kafka/messages/describe-share-offsets.js';
import type { Decoded } from '../../../../protocol/kafka/schema.js';
import { distinctPartitions } from '../../../../service/gather.js';
import type { ShardService } from '../../../../service/service.js';
import type { Handler } from '../../handler.js';
import { isTransient, OK, type Status, status, statusOf } from './share-status.js';

type Api = typeof describeShareGroupOffsetsApi;
type Wanted = { readonly name: string; readonly partitions: readonly number[] };

const NO_OFFSET = { startOffset: -1, leaderEpoch: -1, lag: -1 };
const UNAVAILABLE = status('COORDINATOR_NOT_AVAILABLE', 'The delivery state is unavailable.');

export const describeShareOffsets: Handler<Api> = (context, request, _info, respond) => {
  // Deduplicated, so that a small request cannot cause a huge response.
  const distinct = new Map(request.groups.map((group) => [group.groupId, group]));
  const described = Array.from(distinct.values(), (group) => describeGroup(context, group));
  context.boundary.watch(Promise.all(described).then((groups) => respond({ groups })));
};

async function describeGroup(
  context: ShardService,
  { groupId, topics: named }: Decoded<Api['request']>['groups'][number],
) {
  if (!context.access.authorize('DESCRIBE', 'GROUP', groupId))
    return { groupId, topics: [], ...status('GROUP_AUTHORIZATION_FAILED') };
  if (!context.isCurrent()) return { groupId, topics: [], ...UNAVAILABLE };
  const wanted =
    named === null
      ? subscribedTopics(context, groupId)
      : distinctPartitions(named.map(({ topicName, partitions }) => [topicName, partitions]));
  const topics = await Promise.all(wanted.map((topic) => describeTopic(context, groupId, topic)));
  // Clients retry only the errors of a whole group.
  const isIncomplete = topics.some(({ partitions }) => partitions.some(isTransient));
  return { groupId, topics, ...(isIncomplete ? UNAVAILABLE : OK) };
}

function subscribedTopics(context: ShardService, groupId: string): Wanted[] {
  const image = context.image();
  return subscriptionsNamed(image, groupId)
    .flatMap(({ topicId }) => image.topicsById.get(topicId) ?? [])
    .filter(({ name }) => context.access.allows('DESCRIBE', 'TOPIC', name))
    .map(({ name, partitions }) => ({ name, partitions: [...partitions.keys()] }));
}

async function describeTopic(context: ShardService, groupId: string, { name, partitions }: Wanted) {
  const image = context.image();
  const isAllowed = context.access.authorize('DESCRIBE', 'TOPIC', name);
  const topicId = (isAllowed && image.topics.get(name)?.topicId) || ZERO_UUID;
  let stats: readonly (DeliveryStats | null)[] = [];
  let result: Status = isAllowed ? OK : status('TOPIC_AUTHORIZATION_FAILED');
  try {
    if (findSubscription(image, topicId, groupId) !== undefined)
      stats = (await context.queues.describe({ topic: name, name: groupId })).partitions;
  } catch (error) {
    result = statusOf(error);
  }
  const describe = (partitionIndex: number) => {
    const one = stats[partitionIndex];
    if (!one) return { partitionIndex, ...NO_OFFSET, ...(one === null ? UNAVAILABLE : result) };
    const lag = unsettledCount(one);
    const leaderEpoch = context.leaders().get(topicId, partitionIndex)?.leaderEpoch ?? -1;
    return { partitionIndex, startOffset: one.floor, leaderEpoch, lag, ...OK };
  };
  return { topicName: name, topicId, partitions: partitions.map(describe) };
}
