/** Deletes the subscriptions of an empty group, for DeleteShareGroupOffsets and DeleteGroups. */
import { ZERO_UUID } from '../../../../base/uuid.js';
import { findSubscription, shareGroupTopics } from '../../../../control/image/subscriptions.js';
import type { deleteShareGroupOffsetsApi } from '../../../../protocol/kafka/messages/delete-share-offsets.js';
import type { ShardService } from '../../../../service/service.js';
import type { Handler } from '../../handler.js';
import { OK, type Status, status, statusOf } from './share-status.js';

export const deleteShareOffsets: Handler<typeof deleteShareGroupOffsetsApi> = (
  context,
  { groupId, topics },
  _info,
  respond,
) => {
  context.callGroup('prepareShareDeletion', groupId, { groupId }, async (response) => {
    const error = response === null ? 'NOT_COORDINATOR' : response.error;
    if (error !== null) return respond({ ...status(error), responses: [] });
    const responses = [];
    for (const { topicName } of topics)
      responses.push(await deleteTopic(context, groupId, topicName));
    respond({ ...OK, responses });
  });
};

/**
 * Precedes the deletion of any group, so that a retry finds what a failure left. Subscriptions that
 * the share group did not create may have other consumers, and stay.
 */
export function deleteShareState(
  context: ShardService,
  groupId: string,
  done: (result: Status) => void,
): void {
  const topics = shareGroupTopics(context.image(), groupId);
  if (topics.length === 0) return done(OK);
  context.callGroup('prepareShareDeletion', groupId, { groupId }, (response) => {
    const error = response === null ? 'NOT_COORDINATOR' : response.error;
    if (error !== null) return done(error === 'GROUP_ID_NOT_FOUND' ? OK : status(error));
    context.boundary.watch(
      Promise.all(topics.map((topic) => context.queues.unsubscribe({ topic, name: groupId })))
        .then(() => OK, statusOf)
        .then(done),
    );
  });
}

async function deleteTopic(context: ShardService, name: string, topicName: string) {
  if (!context.access.authorize('READ', 'TOPIC', topicName))
    return { topicName, topicId: ZERO_UUID, ...status('TOPIC_AUTHORIZATION_FAILED') };
  const topicId = context.image().topics.get(topicName)?.topicId ?? ZERO_UUID;
  const result =
    findSubscription(context.image(), topicId, name) === undefined
      ? status('UNKNOWN_TOPIC_OR_PARTITION', 'The group has no offsets for this topic.')
      : await context.queues.unsubscribe({ topic: topicName, name }).then(() => OK, statusOf);
  return { topicName, topicId, ...result };
}
