/** ListOffsets: earliest, latest (confirmed by a quorum), by timestamp, and max timestamp. */
import type { GroupKey } from '../../../../base/group.js';
import type { OffsetAnswer, OffsetQuestion } from '../../../../partition/access.js';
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
import { codeOf, kafkaCode } from '../error-code.js';
import { gatherPartitions } from '../../../../service/gather.js';
import { unknownPartition } from '../known-partitions.js';
import type { Handler } from '../../handler.js';
import type { ShardService } from '../../../../service/service.js';

type Asked = ListOffsetsRequest['topics'][number]['partitions'][number];
type Answered = ListOffsetsResponse['topics'][number]['partitions'][number];

/** The lookup for a special timestamp, and the first version that supports it. */
type Special = { readonly since: number; readonly question: OffsetQuestion };

const SPECIAL: ReadonlyMap<number, Special> = new Map<number, Special>([
  [TIMESTAMP_LATEST, { since: 1, question: { kind: 'latest' } }],
  [TIMESTAMP_EARLIEST, { since: 1, question: { kind: 'earliest' } }],
  [TIMESTAMP_MAX, { since: 7, question: { kind: 'max-timestamp' } }],
  // There is no tiered storage, so the whole log is local.
  [TIMESTAMP_EARLIEST_LOCAL, { since: 8, question: { kind: 'earliest' } }],
  [TIMESTAMP_LATEST_TIERED, { since: 9, question: { kind: 'earliest' } }],
  [TIMESTAMP_EARLIEST_PENDING, { since: 11, question: { kind: 'earliest' } }],
]);
const OF_REMOTE_STORAGE = new Set([TIMESTAMP_LATEST_TIERED, TIMESTAMP_EARLIEST_PENDING]);

export const listOffsets: Handler<typeof listOffsetsApi> = (context, request, info, respond) => {
  const repeated = repeatedKeys(request.topics);
  gatherPartitions<Asked, Answered>(
    request.topics,
    (name, asked, done) => {
      const { partitionIndex } = asked;
      const isRepeated = repeated.has(keyOf(name, partitionIndex));
      if (isRepeated) done({ partitionIndex, errorCode: kafkaCode('INVALID_REQUEST') });
      else askOne(context, info.apiVersion, name, asked, done);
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

function askOne(
  context: ShardService,
  apiVersion: number,
  name: string,
  asked: Asked,
  done: (answer: Answered) => void,
): void {
  const { partitionIndex } = asked;
  const topic = context.image().topics.get(name);
  if (topic?.partitions[partitionIndex] === undefined) {
    done({ partitionIndex, errorCode: codeOf(unknownPartition(context)) });
    return;
  }
  const question = questionOf(asked.timestamp, apiVersion);
  if (question === null) {
    done({ partitionIndex, errorCode: kafkaCode('UNSUPPORTED_VERSION') });
    return;
  }
  const group = { topicId: topic.topicId, partition: partitionIndex };
  findOffset(context, group, question, asked.currentLeaderEpoch, (answer) => {
    // There is no remote offset. The lookup only verified leadership.
    const isNowhere = answer.error === null && OF_REMOTE_STORAGE.has(asked.timestamp);
    if (isNowhere) return done({ partitionIndex, errorCode: kafkaCode('NONE') });
    done(describe(partitionIndex, answer));
  });
}

/**
 * The log finds a batch by its header. If the matching record has been trimmed from that batch, the
 * search continues behind it.
 */
function findOffset(
  context: ShardService,
  group: GroupKey,
  question: OffsetQuestion,
  leaderEpoch: number,
  done: (answer: OffsetAnswer) => void,
): void {
  context.partition(group).offsetFor(question, leaderEpoch, (answer) => {
    if (answer.isRough === undefined) return done(answer);
    const timestampMs = question.kind === 'timestamp' ? question.timestampMs : answer.timestampMs;
    context.recordAt({ group, offset: answer.offset, timestampMs }, (search) => {
      // If the batch cannot be read now, the consumer starts a little early.
      if (search === null || 'match' in search) return done({ ...answer, ...search?.match });
      const rest = { ...question, fromOffset: search.nextOffset };
      findOffset(context, group, rest, leaderEpoch, (later) => {
        const { newest } = search;
        const isMax =
          question.kind === 'max-timestamp' &&
          later.error === null &&
          newest.timestampMs >= Math.max(later.timestampMs, 0);
        done(isMax ? { ...answer, ...newest } : later);
      });
    });
  });
}

/** Null for special timestamps of later versions. */
function questionOf(timestamp: number, apiVersion: number): OffsetQuestion | null {
  if (timestamp >= 0) return { kind: 'timestamp', timestampMs: timestamp };
  const special = SPECIAL.get(timestamp);
  return special === undefined || apiVersion < special.since ? null : special.question;
}

function describe(partitionIndex: number, answer: OffsetAnswer): Answered {
  return {
    partitionIndex,
    errorCode: answer.error === null ? kafkaCode('NONE') : codeOf(answer.error),
    timestamp: answer.timestampMs,
    offset: answer.offset,
    leaderEpoch: answer.leaderEpoch,
  };
}
