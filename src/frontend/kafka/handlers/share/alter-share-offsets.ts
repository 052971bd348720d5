/** AlterShareGroupOffsets: seeks the subscriptions of an empty group, creating what is missing. */
import { ZERO_UUID } from '../../../../base/uuid.js';
import type { alterShareGroupOffsetsApi } from '../../../../protocol/kafka/messages/alter-share-offsets.js';
import type { Decoded } from '../../../../protocol/kafka/schema.js';
import type { ShardService } from '../../../../service/service.js';
import type { Handler } from '../../handler.js';
import { OK, type Status, status, statusOf } from './share-status.js';
import { ensureSubscription } from './share-subscription.js';

type Api = typeof alterShareGroupOffsetsApi;
type Topic = Decoded<Api['request']>['topics'][number];

export const alterShareOffsets: Handler<Api> = (context, { groupId, topics }, _info, respond) => {
  context.callGroup('prepareShareSeek', groupId, { groupId }, async (response) => {
    const error = response === null ? 'NOT_COORDINATOR' : response.error;
    if (error !== null) return respond({ ...status(error), responses: [] });
    const responses = [];
    for (const topic of topics) responses.push(await alterTopic(context, groupId, topic));
    respond({ ...OK, responses });
  });
};

async function alterTopic(context: ShardService, name: string, { topicName, partitions }: Topic) {
  const isAllowed = context.access.authorize('READ', 'TOPIC', topicName);
  const topic = isAllowed ? context.image().topics.get(topicName) : undefined;
  const refusal = ({ partitionIndex, startOffset }: Topic['partitions'][number]): Status | null => {
    if (!isAllowed) return status('TOPIC_AUTHORIZATION_FAILED');
    if (topic?.partitions[partitionIndex] === undefined)
      return status('UNKNOWN_TOPIC_OR_PARTITION');
    return startOffset < 0 ? status('INVALID_REQUEST', 'StartOffset is negative.') : null;
  };
  const offsets = partitions
    .filter((one) => refusal(one) === null)
    .map(({ partitionIndex, startOffset }) => ({ partition: partitionIndex, offset: startOffset }));
  let result = OK;
  if (offsets.length > 0) {
    result = await ensureSubscription(context, name, topicName)
      .then(() => context.queues.seek({ topic: topicName, name }, { offsets }))
      .then(() => OK, statusOf);
  }
  return {
    topicName,
    topicId: topic?.topicId ?? ZERO_UUID,
    partitions: partitions.map((one) => ({ ...one, ...(refusal(one) ?? result) })),
  };
}
