/**
 * OffsetDelete: deletes a group's offsets for topics that it does not subscribe to. Responds once
 * the deletion is committed.
 */
import type { OffsetDeleteResponse } from '../../../../groups/group-types.js';
import type { offsetDeleteApi } from '../../../../protocol/kafka/messages/offset-delete.js';
import { kafkaCode } from '../error-code.js';
import { codesOf, knownPartitions } from '../topic-lookup.js';
import type { Handler } from '../../handler.js';

const ELSEWHERE: OffsetDeleteResponse = { error: 'NOT_COORDINATOR', topics: [] };

export const offsetDelete: Handler<typeof offsetDeleteApi> = (context, request, _info, respond) => {
  const { groupId, topics } = request;
  const known = knownPartitions(context, topics);
  const reply = ({ error, topics: deleted }: OffsetDeleteResponse): void => {
    const isDone = error === null;
    respond({
      errorCode: kafkaCode(error ?? 'NONE'),
      topics: isDone ? codesOf(topics, deleted, 'UNKNOWN_TOPIC_OR_PARTITION') : [],
    });
  };
  // Called even without known partitions, because GROUP_ID_NOT_FOUND takes precedence.
  context.callGroup('deleteOffsets', groupId, { groupId, topics: known }, (response) =>
    reply(response ?? ELSEWHERE),
  );
};
