/** Chooses partitions on the fast path, and adds records to the pending batch. Shard thread. */
import type { PartitionKey } from '../../../../base/partition-key.js';
import type { TopicId } from '../../../../base/units.js';
import type { TopicImage } from '../../../../control/image/image.js';
import type { Acks } from '../../../../partition/access.js';
import { partitionOfKey } from '../../../../records/partitioner.js';
import { type TopicRules, topicRules } from '../../../../service/topic-rules.js';
import type { RecordDone } from '../../../../partition/turn-batches.js';
import type { ShardService } from '../../../../service/service.js';

export type RecordRequest = {
  readonly topic: string;
  readonly partition: number | null;
  readonly key: string | null;
};

/** The record of a single-record request. */
export type PlainRecord = {
  readonly key: string | null;
  readonly contentType: string | null;
  readonly value: Buffer;
};

export type RecordParts = PlainRecord & {
  readonly acks: Acks;
  readonly timeoutMs: number | null;
};

export const PRODUCE_MS_DEFAULT = 10_000;

/** Returns null if the partition is unknown or led elsewhere, or if a required key is missing. */
export function choosePartition(
  context: ShardService,
  { topic: name, partition, key }: RecordRequest,
  isWrite: boolean,
): PartitionKey | null {
  const topic = context.isCurrent() ? context.image().topics.get(name) : undefined;
  if (topic === undefined || topic.isInternal) return null;
  if (isWrite && key === null && topicRules(context, topic).isKeyRequired) return null;
  const { topicId, partitions } = topic;
  const wanted =
    partition ?? (key === null ? null : partitionOfKey(Buffer.from(key), partitions.length));
  if (wanted === null) return anyPartition(context, topic);
  return isLedHere(context, topicId, wanted) ? { topicId, partition: wanted } : null;
}

/** The topic properties that a multi-record request needs. */
export type TopicToWrite = TopicRules & {
  readonly topicId: TopicId;
  readonly partitions: number;
  /** A partition led by this node, for records without a key; null if there is none. */
  readonly anyPartition: number | null;
};

/** Returns null if the topic is unknown or internal. */
export function topicToWrite(context: ShardService, name: string): TopicToWrite | null {
  const topic = context.isCurrent() ? context.image().topics.get(name) : undefined;
  if (topic === undefined || topic.isInternal) return null;
  const { topicId, partitions } = topic;
  const anywhere = anyPartition(context, topic)?.partition ?? null;
  const { batchBytesMax, isKeyRequired } = topicRules(context, topic);
  return {
    topicId,
    partitions: partitions.length,
    batchBytesMax,
    isKeyRequired,
    anyPartition: anywhere,
  };
}

/** Keeps the value unchanged and stores its content type as a header. */
export function recordOf({ key, contentType, value }: PlainRecord) {
  return {
    key: key === null ? null : Buffer.from(key),
    value,
    headers: contentType === null ? [] : [{ key: 'content-type', value: Buffer.from(contentType) }],
  };
}

/** {@link ShardService.publishRecord} states how long the value must stay unchanged. */
export function enqueueRecord(
  context: ShardService,
  group: PartitionKey,
  parts: RecordParts,
  done: RecordDone,
): void {
  const { contentType, acks, timeoutMs } = parts;
  const { key, value, headers } = recordOf(parts);
  const record = { key, value, headers, timestamp: context.clock.wallMs() };
  const bytes = value.length + (key?.length ?? 0) + (contentType?.length ?? 0);
  context.publishRecord(
    group,
    record,
    { acks, timeoutMs: timeoutMs ?? PRODUCE_MS_DEFAULT, bytes },
    done,
  );
}

function isLedHere(context: ShardService, topicId: TopicId, partition: number): boolean {
  return context.leaders().leaderOf(topicId, partition) === context.nodeId;
}

/** Picks a partition led by this node. Records of the same millisecond share it, and so a batch. */
function anyPartition(
  context: ShardService,
  { topicId, partitions }: TopicImage,
): PartitionKey | null {
  const first = Math.floor(context.clock.monotonicMs()) % partitions.length;
  for (let i = 0; i < partitions.length; i++) {
    const partition = (first + i) % partitions.length;
    if (isLedHere(context, topicId, partition)) return { topicId, partition };
  }
  return null;
}
