/** Looks up offsets with ListOffsets on each partition's leader, retrying across failovers. */
import { ERROR } from '../protocol/kafka/errors.js';
import {
  listOffsetsApi,
  TIMESTAMP_EARLIEST,
  TIMESTAMP_LATEST,
} from '../protocol/kafka/messages/list-offsets.js';
import { type KafkaClient, retrying } from './client.js';
import { throwIfError } from './errors.js';

export type StartOffset =
  | { readonly kind: 'earliest' | 'latest' }
  /** A negative offset counts back from the end. */
  | { readonly kind: 'offset'; readonly offset: number }
  | { readonly kind: 'time'; readonly timestamp: number };

export type OffsetBound = 'earliest' | 'latest';

/** First offset (`earliest`), visible end (`latest`), or first offset at or after a time. */
export async function listOffsets(
  client: KafkaClient,
  topic: string,
  partitions: readonly number[],
  at: OffsetBound | number,
  deadline: number,
  isReadCommitted = false,
): Promise<Map<number, number>> {
  const timestamp = typeof at === 'number' ? at : BOUNDS[at];
  const entries = partitions.map(async (partition) => {
    const offset = await retrying(deadline, async (number) => {
      if (number > 0) await client.refresh([topic]);
      return listOne(client, topic, partition, timestamp, isReadCommitted);
    });
    return [partition, offset] as const;
  });
  const found = new Map(await Promise.all(entries));
  if (typeof at !== 'number') return found;
  // Partitions with no record at or after the timestamp resolve to their end offset.
  const late = [...found].filter(([, offset]) => offset < 0).map(([partition]) => partition);
  if (late.length === 0) return found;
  return new Map([
    ...found,
    ...(await listOffsets(client, topic, late, 'latest', deadline, isReadCommitted)),
  ]);
}

/** Resolves `where` to an offset in each partition. `list` wraps {@link listOffsets}. */
export async function resolveOffsets(
  partitions: readonly number[],
  where: StartOffset,
  list: (at: OffsetBound | number) => Promise<Map<number, number>>,
): Promise<Map<number, number>> {
  if (where.kind === 'time') return list(where.timestamp);
  if (where.kind !== 'offset') return list(where.kind);
  if (where.offset >= 0) return new Map(partitions.map((p) => [p, where.offset]));
  const starts = await list('earliest');
  const ends = await list('latest');
  const before = (p: number) => (ends.get(p) as number) + where.offset;
  return new Map(partitions.map((p) => [p, Math.max(starts.get(p) as number, before(p))]));
}

const BOUNDS = { earliest: TIMESTAMP_EARLIEST, latest: TIMESTAMP_LATEST } as const;

async function listOne(
  client: KafkaClient,
  topic: string,
  partition: number,
  timestamp: number,
  isReadCommitted: boolean,
): Promise<number> {
  const request = {
    replicaId: -1,
    isolationLevel: isReadCommitted ? 1 : 0,
    topics: [{ name: topic, partitions: [{ partitionIndex: partition, timestamp }] }],
  };
  const body = await client.toLeader(topic, partition, (c) => c.request(listOffsetsApi, request));
  const result = body.topics[0]?.partitions[0];
  throwIfError(result?.errorCode ?? ERROR.UNKNOWN_SERVER_ERROR, `${topic}-${partition}`);
  return result?.offset ?? -1;
}
