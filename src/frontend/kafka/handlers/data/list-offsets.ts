/** ListOffsets: earliest, latest (confirmed by a quorum), by timestamp, and max timestamp. */
import type { PartitionKey } from '../../../../base/partition-key.js';
import type { OffsetResult, OffsetQuery } from '../../../../partition/access.js';
import { READ_COMMITTED } from '../../../../protocol/kafka/messages/fetch.js';
import {
  type ListOffsetsRequest,
  type ListOffsetsResponse,
  type listOffsetsApi,
  TIMESTAMP_EARLIEST,
  TIMESTAMP_EARLIEST_LOCAL,
  TIMESTAMP_EARLIEST_PENDING,
  TIMESTAMP_LATEST,
  TIMESTAMP_LATEST_TIERED,
  TIMESTAMP_MAX,
} from '../../../../protocol/kafka/messages/list-offsets.js';
import { codeOf, kafkaCode, TOPIC_DENIED } from '../error-code.js';
import { gatherPartitions } from '../../../../service/gather.js';
import { unknownPartition } from '../topic-lookup.js';
import type { Handler } from '../../handler.js';
import type { ShardService } from '../../../../service/service.js';

type PartitionRequest = ListOffsetsRequest['topics'][number]['partitions'][number];
type PartitionResponse = ListOffsetsResponse['topics'][number]['partitions'][number];

/** The lookup for a special timestamp, and the first version that supports it. */
type Special = { readonly since: number; readonly query: OffsetQuery };

const SPECIAL: ReadonlyMap<number, Special> = new Map<number, Special>([
  [TIMESTAMP_LATEST, { since: 1, query: { kind: 'latest' } }],
  [TIMESTAMP_EARLIEST, { since: 1, query: { kind: 'earliest' } }],
  [TIMESTAMP_MAX, { since: 7, query: { kind: 'max-timestamp' } }],
  // There is no tiered storage, so the whole log is local.
  [TIMESTAMP_EARLIEST_LOCAL, { since: 8, query: { kind: 'earliest' } }],
  [TIMESTAMP_LATEST_TIERED, { since: 9, query: { kind: 'earliest' } }],
  [TIMESTAMP_EARLIEST_PENDING, { since: 11, query: { kind: 'earliest' } }],
]);
const OF_REMOTE_STORAGE = new Set([TIMESTAMP_LATEST_TIERED, TIMESTAMP_EARLIEST_PENDING]);

export const listOffsets: Handler<typeof listOffsetsApi> = (context, request, info, respond) => {
  const repeated = repeatedKeys(request.topics);
  const isReadCommitted = request.isolationLevel === READ_COMMITTED;
  gatherPartitions<PartitionRequest, PartitionResponse>(
    request.topics,
    (name, requested, done) => {
      const { partitionIndex } = requested;
      const isRepeated = repeated.has(keyOf(name, partitionIndex));
      const query = queryOf(requested.timestamp, info.apiVersion);
      if (isRepeated) done({ partitionIndex, errorCode: kafkaCode('INVALID_REQUEST') });
      else lookUpPartition(context, query && { ...query, isReadCommitted }, name, requested, done);
    },
    (topics) => respond({ topics }),
  );
};

/** The repeated partitions. Kafka rejects them, and each repetition could cost a disk read. */
function repeatedKeys(topics: ListOffsetsRequest['topics']): ReadonlySet<string> {
  const seen = new Set<string>();
  const repeated = new Set<string>();
  for (const { name, partitions } of topics) {
    for (const { partitionIndex } of partitions) {
      const key = keyOf(name, partitionIndex);
      if (seen.has(key)) repeated.add(key);
      else seen.add(key);
    }
  }
  return repeated;
}

function keyOf(topic: string, partition: number): string {
  return `${partition} ${topic}`;
}

function lookUpPartition(
  context: ShardService,
  query: OffsetQuery | null,
  name: string,
  requested: PartitionRequest,
  done: (result: PartitionResponse) => void,
): void {
  const { partitionIndex } = requested;
  if (!context.access.authorize('DESCRIBE', 'TOPIC', name)) {
    return done({ ...TOPIC_DENIED, partitionIndex });
  }
  const topic = context.image().topics.get(name);
  if (topic?.partitions[partitionIndex] === undefined) {
    done({ partitionIndex, errorCode: codeOf(unknownPartition(context)) });
    return;
  }
  if (query === null) {
    done({ partitionIndex, errorCode: kafkaCode('UNSUPPORTED_VERSION') });
    return;
  }
  const group = { topicId: topic.topicId, partition: partitionIndex };
  findOffset(context, group, query, requested.currentLeaderEpoch, (result) => {
    // There is no remote offset. The lookup only verified leadership.
    const isRemoteOffset = result.error === null && OF_REMOTE_STORAGE.has(requested.timestamp);
    if (isRemoteOffset) return done({ partitionIndex, errorCode: kafkaCode('NONE') });
    done(describe(partitionIndex, result));
  });
}

/**
 * The log finds a batch by its header. If the matching record has been trimmed from that batch, the
 * search continues behind it.
 */
function findOffset(
  context: ShardService,
  group: PartitionKey,
  query: OffsetQuery,
  leaderEpoch: number,
  done: (result: OffsetResult) => void,
): void {
  context.partition(group).offsetFor(query, leaderEpoch, (result) => {
    if (result.isRough === undefined) return done(result);
    const timestampMs = query.kind === 'timestamp' ? query.timestampMs : result.timestampMs;
    context.recordAt({ group, offset: result.offset, timestampMs }, (search) => {
      // If the batch cannot be read now, the consumer starts a little early.
      if (search === null || 'match' in search) return done({ ...result, ...search?.match });
      const rest = { ...query, fromOffset: search.nextOffset };
      findOffset(context, group, rest, leaderEpoch, (later) => {
        const { newest } = search;
        const isMax =
          query.kind === 'max-timestamp' &&
          later.error === null &&
          newest.timestampMs >= Math.max(later.timestampMs, 0);
        done(isMax ? { ...result, ...newest } : later);
      });
    });
  });
}

/** Null for special timestamps of later versions. */
function queryOf(timestamp: number, apiVersion: number): OffsetQuery | null {
  if (timestamp >= 0) return { kind: 'timestamp', timestampMs: timestamp };
  const special = SPECIAL.get(timestamp);
  return special === undefined || apiVersion < special.since ? null : special.query;
}

function describe(partitionIndex: number, result: OffsetResult): PartitionResponse {
  return {
    partitionIndex,
    errorCode: result.error === null ? kafkaCode('NONE') : codeOf(result.error),
    timestamp: result.timestampMs,
    offset: result.offset,
    leaderEpoch: result.leaderEpoch,
  };
}
