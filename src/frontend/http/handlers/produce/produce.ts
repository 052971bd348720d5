/**
 * Writes records received over HTTP. Keys choose the partition as in Kafka's clients. The records
 * of a partition are written in order, in as few batches as max.message.bytes allows. A failed
 * batch stops its partition, so what is stored is always a prefix of that partition's records.
 */
import type { PartitionKey } from '../../../../base/partition-key.js';
import { LEADER_NONE, type MonotonicMs, type Offset, type WallMs } from '../../../../base/units.js';
import type { TopicImage } from '../../../../control/image/image.js';
import type { Acks, ProduceOutcome } from '../../../../partition/access.js';
import { encodeBatch, type RecordInput } from '../../../../records/batch.js';
import { partitionOfKey } from '../../../../records/partitioner.js';
import type { HttpContext } from '../context.js';
import { retryOnLeaderChange } from '../../../../service/leader-retry.js';
import { badRequest, partitionProblem, Problem } from '../problem.js';
import type { RecordDraft } from './record-input.js';
import { splitBatches } from '../../../../records/split-batches.js';
import { topicRules } from '../../../../service/topic-rules.js';
import { partitionOf, writable } from '../topics.js';
import { recordChecksum } from '../../../../native/checksum.js';

export type ProduceQuery = {
  /** The default partition. Null selects it by key, or any partition without a key. */
  readonly partition: number | null;
  readonly acks: Acks;
  readonly timeoutMs: number;
  /** Called before the acknowledgements arrive, if all batches could be submitted at once. */
  readonly onSubmitted: () => void;
};

/** The location of a written record. The offset may be -1 with acks=0. */
export type RecordLocation = { readonly partition: number; readonly offset: Offset };

/** The records of a request that go to one partition. */
export type PartitionRecords = {
  readonly partition: number;
  /** Their indexes in the request. */
  readonly indexes: number[];
  readonly records: RecordInput[];
};

/** The records of one partition, encoded as a batch. */
export type PartitionBatch = Omit<PartitionRecords, 'records'> & { readonly bytes: Uint8Array };

export type PartitioningRule = {
  /** The default partition. Null selects it by key, or `any` without a key. */
  readonly partition: number | null;
  readonly any: number;
  /** For records without a timestamp. */
  readonly nowMs: WallMs;
};

/** One entry for each record, in request order. */
export type ProduceResult = readonly (RecordLocation | Problem)[];

/** Batches are encoded on demand, so that a partition holds only one in memory. */
type PendingBatch = { readonly count: number; readonly encode: () => Uint8Array };

type PartitionWrite = Omit<PartitionRecords, 'records'> & {
  readonly batches: PendingBatch[] | Problem;
};

/** Throws Problem when nothing was written. */
export async function produceRecords(
  context: HttpContext,
  topic: TopicImage,
  drafts: readonly RecordDraft[],
  query: ProduceQuery,
): Promise<ProduceResult> {
  writable(topic);
  if (drafts.length === 0) throw badRequest('there is no record in the request');
  const any = anyPartition(context, topic);
  const rule = { partition: query.partition, any, nowMs: context.clock.wallMs() };
  const { batchBytesMax } = topicRules(context, topic);
  const writes = groupByPartition(topic, drafts, rule).map((share) => {
    return { ...share, batches: planBatches(share, batchBytesMax) };
  });
  return writePartitions(context, topic, writes, query);
}

/** Every record of the request is in one of the batches. */
export async function produceBatches(
  context: HttpContext,
  topic: TopicImage,
  batches: readonly PartitionBatch[],
  query: ProduceQuery,
): Promise<ProduceResult> {
  writable(topic);
  const writes = batches.map(({ partition, indexes, bytes }) => {
    return {
      partition,
      indexes,
      batches: [{ count: indexes.length, encode: () => bytes }],
    };
  });
  return writePartitions(context, topic, writes, query);
}

/**
 * The problem that decides the response status. A 503 takes precedence, because every other status
 * tells the client that the failed records were not written.
 */
export function mainProblem(result: ProduceResult): Problem | null {
  const problems = result.filter((outcome) => outcome instanceof Problem);
  return problems.find(({ status }) => status === 503) ?? problems[0] ?? null;
}

function planBatches(
  { partition, indexes, records }: PartitionRecords,
  batchBytesMax: number,
): PendingBatch[] | Problem {
  const split = splitBatches(records, batchBytesMax);
  if (Array.isArray(split)) {
    return split.map((batch) => {
      return { count: batch.length, encode: () => encodeBatch({ records: batch }, recordChecksum) };
    });
  }
  const subject =
    records.length === 1 ? 'the record batch' : `record ${indexes[split.index]} alone`;
  const text = `${subject} has ${split.batchBytes} bytes, max.message.bytes is ${batchBytesMax}`;
  return partitionProblem('MESSAGE_TOO_LARGE', text, { partition });
}

async function writePartitions(
  context: HttpContext,
  topic: TopicImage,
  writes: readonly PartitionWrite[],
  { acks, timeoutMs, onSubmitted }: ProduceQuery,
): Promise<ProduceResult> {
  const deadlineMs = context.clock.monotonicMs() + timeoutMs;
  const count = writes.reduce((sum, { indexes }) => sum + indexes.length, 0);
  const result = new Array<RecordLocation | Problem>(count);
  const running = writes.map(async (write) => {
    const group = partitionOf(topic, write.partition);
    const outcomes = await writePartition(write, (bytes) =>
      produceBatch(context, group, bytes, acks, deadlineMs),
    );
    for (const [i, recordIndex] of write.indexes.entries())
      result[recordIndex] = outcomes[i] as RecordLocation | Problem;
  });
  if (writes.every(({ batches }) => batches instanceof Problem || batches.length === 1)) {
    onSubmitted();
  }
  await Promise.all(running);
  return result;
}

/** Waits for each batch before sending the next, so that a failure leaves no gap. */
async function writePartition(
  { partition, indexes, batches }: PartitionWrite,
  send: (bytes: Uint8Array) => Promise<ProduceOutcome>,
): Promise<ProduceResult> {
  if (batches instanceof Problem) return indexes.map(() => batches);
  const placed: RecordLocation[] = [];
  for (const { count, encode } of batches) {
    const { error, message, baseOffset } = await send(encode());
    if (error !== null) {
      const problem = partitionProblem(error, message, { partition });
      return indexes.map((_, i) => placed[i] ?? problem);
    }
    for (let i = 0; i < count; i++) {
      placed.push({ partition, offset: baseOffset < 0 ? -1 : baseOffset + i });
    }
  }
  return placed;
}

function produceBatch(
  context: HttpContext,
  group: PartitionKey,
  bytes: Uint8Array,
  acks: Acks,
  deadlineMs: MonotonicMs,
): Promise<ProduceOutcome> {
  let attempts = 0;
  return retryOnLeaderChange<ProduceOutcome>(context, deadlineMs, (done) => {
    const leftMs = Math.max(1, Math.round(deadlineMs - context.clock.monotonicMs()));
    const options = { acks, timeoutMs: leftMs };
    context.publish(group, bytes, 0, bytes.length, options, done, attempts++ > 0);
  });
}

/** Groups records by partition, in order of appearance. Throws Problem 404 for an unknown one. */
export function groupByPartition(
  topic: TopicImage,
  drafts: readonly RecordDraft[],
  { partition, any, nowMs }: PartitioningRule,
): PartitionRecords[] {
  const shares = new Map<number, PartitionRecords>();
  drafts.forEach((draft, recordIndex) => {
    const chosen = draft.partition ?? partition ?? byKey(topic, draft.input.key) ?? any;
    partitionOf(topic, chosen);
    const share = shares.get(chosen) ?? { partition: chosen, indexes: [], records: [] };
    shares.set(chosen, share);
    share.indexes.push(recordIndex);
    share.records.push({ timestamp: nowMs, ...draft.input });
  });
  return [...shares.values()];
}

function byKey(topic: TopicImage, key: RecordInput['key']): number | null {
  if (key === undefined || key === null) return null;
  const bytes = typeof key === 'string' ? Buffer.from(key) : key;
  return partitionOfKey(bytes, topic.partitions.length);
}

let rotation = 0;

/** Picks round-robin, preferring partitions led by this node, then those that have a leader. */
export function anyPartition(context: HttpContext, topic: TopicImage): number {
  const count = topic.partitions.length;
  rotation = (rotation + 1) % Number.MAX_SAFE_INTEGER;
  let led: number | null = null;
  for (let i = 0; i < count; i++) {
    const partition = (rotation + i) % count;
    const leader = context.leaders().leaderOf(topic.topicId, partition);
    if (leader === context.nodeId) return partition;
    if (leader !== LEADER_NONE) led ??= partition;
  }
  return led ?? rotation % count;
}
