/** OffsetCommit: responds once a quorum has stored the offsets. */
import type { OffsetCommitRequest } from '../../../../groups/group-types.js';
import type { offsetCommitApi } from '../../../../protocol/kafka/messages/offset-commit.js';
import { codesOf, knownPartitions } from '../topic-lookup.js';
import type { Handler } from '../../handler.js';

export const offsetCommit: Handler<typeof offsetCommitApi> = (context, request, _info, respond) => {
  const { generationIdOrMemberEpoch: generationId, topics, ...fields } = request;
  const isAllowed = context.access.allows('READ', 'GROUP', request.groupId);
  const known = isAllowed ? knownPartitions(context, topics) : topics;
  const commit: OffsetCommitRequest = { generationId, topics: known, ...fields };
  context.callGroup('commitOffsets', request.groupId, commit, (response) => {
    const otherwise = response === null ? 'NOT_COORDINATOR' : 'UNKNOWN_TOPIC_OR_PARTITION';
    respond({ topics: codesOf(topics, response?.topics ?? [], otherwise) });
  });
};
