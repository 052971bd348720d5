/** TxnOffsetCommit: responds once a quorum has stored the offsets as pending (KIP-447). */
import type { GroupError } from '../../../../groups/group-types.js';
import type { txnOffsetCommitApi } from '../../../../protocol/kafka/messages/txn-offset-commit.js';
import type { Handler } from '../../handler.js';
import { codesOf, knownPartitions } from '../topic-lookup.js';

/** From this version on, a producer does not send AddOffsetsToTxn first (KIP-890). */
const IMPLICIT_ADD_VERSION = 5;

export const txnOffsetCommit: Handler<typeof txnOffsetCommitApi> = (
  context,
  request,
  { apiVersion },
  respond,
) => {
  const { transactionalId, producerId, producerEpoch, topics, ...member } = request;
  const isImplicitAdd = apiVersion >= IMPLICIT_ADD_VERSION;
  const isAllowed =
    context.access.allows('WRITE', 'TRANSACTIONAL_ID', transactionalId) &&
    context.access.allows('READ', 'GROUP', request.groupId);
  const commit = {
    producer: { transactionalId, producerId, producerEpoch, isImplicitAdd },
    topics: isAllowed ? knownPartitions(context, topics) : topics,
    retentionTimeMs: -1,
    ...member,
  };
  context.callGroup('commitTxnOffsets', request.groupId, commit, (response) => {
    if (response === null) return respond({ topics: codesOf(topics, [], 'NOT_COORDINATOR') });
    const results = response.topics.map(({ name, partitions }) => ({
      name,
      partitions: partitions.map(({ partitionIndex, error }) => ({
        partitionIndex,
        error: errorForVersion(error, apiVersion),
      })),
    }));
    respond({ topics: codesOf(topics, results, 'UNKNOWN_TOPIC_OR_PARTITION') });
  });
};

/** Replaces the errors that clients of an older version do not handle. */
function errorForVersion(error: GroupError | null, version: number): GroupError | null {
  if (error === 'TRANSACTION_ABORTABLE' && version < 4) return 'INVALID_TXN_STATE';
  if (error === 'COORDINATOR_LOAD_IN_PROGRESS' && version < 2) return 'COORDINATOR_NOT_AVAILABLE';
  return error;
}
