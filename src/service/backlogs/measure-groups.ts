/** Samples each topic of each consumer group. Main thread. */
import { groupBy } from '../../base/group-by.js';
import { mapInChunks } from '../../base/map-in-chunks.js';
import type { PartitionKey } from '../../base/partition-key.js';
import { printable } from '../../base/printable.js';
import type { Offset } from '../../base/units.js';
import { coordinatorOf } from '../../groups/coordinator-of.js';
import type { FetchOutcome, OffsetResult } from '../../partition/access.js';
import { ROCKETMQ_PROTOCOL_TYPE } from '../../protocol/kafka/consumer-protocol.js';
import { BATCH_HEADER_BYTES, readBatchHeader } from '../../records/batch.js';
import { BatchFilter } from '../../records/batch-filter.js';
import { listGroups, maybeDescribeGroup } from '../groups/describe-groups.js';
import { positionsOf } from '../groups/group-lag.js';
import type { GroupDescription } from '../groups/group-views.js';
import { PATIENCE } from './progress.js';
import type { Round } from './round.js';
import type { Measurement, PartitionSample } from './sample.js';

/** A lag up to this size is read, to see whether it holds anything for a consumer. */
const TAIL_BYTES_MAX = 16 << 10;
const LABEL_CHARS_MAX = 80;

export type MeasuredGroups = {
  readonly measurements: readonly Measurement[];
  /** The member counts of share groups, which are sampled as subscriptions. */
  readonly shareMembers: ReadonlyMap<string, number>;
  readonly isComplete: boolean;
};

export async function measureGroups(round: Round): Promise<MeasuredGroups> {
  const { service } = round;
  const listed = await round.call([], () => listGroups(service));
  const shareMembers = new Map<string, number>();
  const measured = await mapInChunks(listed ?? [], async ({ groupId }) => {
    const coordinator = [coordinatorOf(service.image().topics, groupId)];
    const described = await round.call(coordinator, async () => {
      const group = await maybeDescribeGroup(service, groupId);
      if (group?.type === 'share') shareMembers.set(groupId, group.members.length);
      const isRead = group !== null && group.type !== 'share';
      return { group, positions: isRead ? await positionsOf(service, group) : [] };
    });
    if (described === null) return null;
    const measurements: Measurement[] = [];
    for (const [topic, positions] of groupBy(described.positions, (it) => it.topic)) {
      const group = described.group as GroupDescription;
      measurements.push(...(await measureTopic(round, group, topic, positions)));
    }
    return measurements;
  });
  return {
    measurements: measured.flatMap((measurements) => measurements ?? []),
    shareMembers,
    isComplete: listed !== null && !measured.includes(null),
  };
}

async function measureTopic(
  round: Round,
  { groupId, members, protocolType, state }: GroupDescription,
  name: string,
  positions: Awaited<ReturnType<typeof positionsOf>>,
): Promise<Measurement[]> {
  const topic = round.service.image().topics.get(name);
  if (topic === undefined) return [];
  const { topicId } = topic;
  const atMs = round.service.clock.monotonicMs();
  const labelled = new Map(
    members.map(({ memberId: id, instanceId, clientId, host }) => {
      const label = `${printable((instanceId ?? clientId).slice(0, LABEL_CHARS_MAX))} at ${host}`;
      return [id, { id, label }];
    }),
  );
  const partitions = new Map<number, PartitionSample>();
  let unavailableCount = 0;
  await mapInChunks(positions, async ({ partition, committedOffset, memberId }) => {
    if (committedOffset === null) return;
    const lag = await measureLag(round, { topicId, partition }, committedOffset);
    if (lag === null) unavailableCount += 1;
    else partitions.set(partition, { ...lag, member: labelled.get(memberId ?? '') ?? null });
  });
  // A group may have left this topic for others, but while it rebalances nothing is assigned.
  const readers = new Set(positions.flatMap(({ memberId }) => memberId ?? []));
  // RocketMQ's clients assign queues themselves, which shows only once they lock or commit them.
  const isUnknown = protocolType === ROCKETMQ_PROTOCOL_TYPE && readers.size === 0;
  const memberCount = state === 'Stable' && !isUnknown ? readers.size : members.length;
  const sample = {
    atMs,
    partitions,
    unavailableCount,
    consumerCount: protocolType === '' ? null : memberCount,
    ...round.retentionOf(topic),
    subscription: null,
  };
  const reader = { kind: 'group', name: groupId, topic: name } as const;
  return [{ id: `${topicId} ${groupId}`, reader, sample }];
}

async function measureLag(round: Round, key: PartitionKey, committed: Offset) {
  let extent = await round.extent(key, committed);
  const deleted = Math.max(0, (extent?.logStartOffset ?? 0) - committed);
  const offset = committed + deleted;
  if (deleted > 0) extent = await round.extent(key, offset);
  if (extent === null) return null;
  const { highWatermark, lastStableOffset, bytes } = extent;
  const lag = Math.max(0, highWatermark - offset);
  const ageMs = lag === 0 ? null : await ageAt(round, key, offset);
  const isAtOpenTransaction = lag > 0 && lastStableOffset === offset;
  const isOldTail =
    lag > 0 && bytes <= TAIL_BYTES_MAX && (ageMs ?? Infinity) >= PATIENCE.group.behindMs / 3;
  const isEmpty =
    isOldTail && lastStableOffset === highWatermark && (await isEmptyFrom(round, key, offset));
  const backlog = isEmpty ? 0 : lag;
  return {
    arrived: highWatermark,
    consumed: committed,
    backlog,
    waiting: backlog,
    ageMs,
    offset,
    unreadBytes: bytes,
    deleted,
    isAtOpenTransaction,
  };
}

async function ageAt(round: Round, key: PartitionKey, fromOffset: Offset): Promise<number | null> {
  const { service } = round;
  const query = { kind: 'timestamp', timestampMs: 0, fromOffset } as const;
  const found = await round.call([key], () => {
    return new Promise<OffsetResult>((done) => service.leader(key).offsetFor(query, -1, done));
  });
  if (found === null || found.timestampMs <= 0) return null;
  return Math.max(0, service.clock.wallMs() - found.timestampMs);
}

/** Many consumers never commit past the marker and the aborted records that end a partition. */
async function isEmptyFrom(round: Round, key: PartitionKey, offset: Offset): Promise<boolean> {
  const limits = { maxBytes: TAIL_BYTES_MAX, isFirst: true, isReadCommitted: true };
  const outcome = await round.call([key], () => {
    return new Promise<FetchOutcome>((done) => {
      round.service.leader(key).fetch({ offset, ...limits, currentLeaderEpoch: -1 }, done);
    });
  });
  if (outcome?.data?.kind !== 'bytes') return false;
  const { bytes, nextOffset } = outcome.data;
  const filter = new BatchFilter(outcome.aborted);
  for (let at = 0; at + BATCH_HEADER_BYTES <= bytes.length; ) {
    const header = readBatchHeader(bytes, at);
    if (filter.accepts(header) && header.recordCount > 0) return false;
    at += header.sizeBytes;
  }
  return nextOffset >= outcome.highWatermark;
}
