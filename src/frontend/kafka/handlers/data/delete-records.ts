/** DeleteRecords: advances the log start offset of partitions that this node leads. */
import type {
  DeleteRecordsRequest,
  DeleteRecordsResponse,
  deleteRecordsApi,
} from '../../../../protocol/kafka/messages/delete-records.js';
import { clientWaitMs } from '../client-wait.js';
import { codeOf, kafkaCode, TOPIC_DENIED } from '../error-code.js';
import { gatherPartitions } from '../../../../service/gather.js';
import { unknownPartition } from '../topic-lookup.js';
import type { Handler } from '../../handler.js';
import type { ShardService } from '../../../../service/service.js';

/**
 * Kafka trims the leader's log first and applies the timeout only to followers, so 0 works with one
 * replica. Here every trim is committed through Raft, and needs time for one round.
 */
const TIMEOUT_MS_MIN = 1_000;

type PartitionRequest = DeleteRecordsRequest['topics'][number]['partitions'][number];
type PartitionResponse = DeleteRecordsResponse['topics'][number]['partitions'][number];

export const deleteRecords: Handler<typeof deleteRecordsApi> = (
  context,
  request,
  _info,
  respond,
) => {
  const timeoutMs = Math.max(clientWaitMs(request.timeoutMs), TIMEOUT_MS_MIN);
  gatherPartitions<PartitionRequest, PartitionResponse>(
    request.topics,
    (name, requested, done) => deleteOne(context, name, requested, timeoutMs, done),
    (topics) => respond({ topics }),
  );
};

function deleteOne(
  context: ShardService,
  name: string,
  { partitionIndex, offset }: PartitionRequest,
  timeoutMs: number,
  done: (response: PartitionResponse) => void,
): void {
  if (!context.access.authorize('DELETE', 'TOPIC', name)) {
    return done({ ...TOPIC_DENIED, partitionIndex, lowWatermark: -1 });
  }
  const topic = context.image().topics.get(name);
  const refuse = (errorCode: number): void => done({ partitionIndex, lowWatermark: -1, errorCode });
  if (topic?.partitions[partitionIndex] === undefined) {
    return refuse(codeOf(unknownPartition(context)));
  }
  // Only brokers may trim internal topics.
  if (topic.isInternal) return refuse(kafkaCode('INVALID_TOPIC_EXCEPTION'));
  const key = { topicId: topic.topicId, partition: partitionIndex };
  context.deleteRecords(key, offset, timeoutMs, ({ error, logStartOffset }) => {
    if (error !== null) refuse(codeOf(error));
    else done({ partitionIndex, lowWatermark: logStartOffset, errorCode: kafkaCode('NONE') });
  });
}
