/**
 * Committed offsets and lag of the consumer groups that this node coordinates. End offsets of
 * remote partitions are requested from their leaders. Runs on the main thread.
 */
import type { PartitionKey } from '../../base/partition-key.js';
import { formatPartitionKey } from '../../base/partition-key.js';
import type { Offset } from '../../base/units.js';
import type { GroupStats } from '../../groups/group-stats.js';
import type { MetricPage } from '../../observability/metric-page.js';
import type { ScrapeInput } from './scrape-input.js';

/** Bounds the requests to other nodes in one scrape. */
const REMOTE_LOOKUPS_MAX = 1_000;

export async function groupSamples(page: MetricPage, input: ScrapeInput): Promise<void> {
  const groups = input.shards.flatMap(({ metrics }) => metrics?.groups.groups ?? []);
  const leftOut = input.shards.reduce((n, { metrics }) => n + (metrics?.groups.leftOut ?? 0), 0);
  page.set('lograft_metrics_left_out', { what: 'groups' }, leftOut);
  const ends = await endsOf(groups, input);
  for (const { groupId: consumergroup, members, offsets } of groups) {
    page.set('kafka_consumergroup_members', { consumergroup }, members);
    for (const { topic, partition, offset } of offsets) {
      const key = keyOf(input, topic, partition);
      if (key === null) continue;
      const labels = { consumergroup, topic, partition: String(partition) };
      page.set('kafka_consumergroup_current_offset', labels, offset);
      const end = ends.get(formatPartitionKey(key)) ?? null;
      if (end !== null) page.set('kafka_consumergroup_lag', labels, Math.max(0, end - offset));
    }
  }
}

/** Null if the topic is deleted or has no label of its own. */
function keyOf(
  { image, names }: ScrapeInput,
  name: string,
  partition: number,
): PartitionKey | null {
  const topic = image.topics.get(name);
  if (topic === undefined || names.of(topic.topicId) === null) return null;
  return { topicId: topic.topicId, partition };
}

async function endsOf(
  groups: readonly GroupStats[],
  input: ScrapeInput,
): Promise<ReadonlyMap<string, Offset | null>> {
  const ends = new Map<string, Offset | null>();
  for (const status of input.shards.flatMap(({ partitions }) => partitions)) {
    if (status.isServing) ends.set(formatPartitionKey(status.group), status.highWatermark);
  }
  const remote = new Map<string, PartitionKey>();
  for (const { topic, partition } of groups.flatMap(({ offsets }) => offsets)) {
    const key = keyOf(input, topic, partition);
    if (key === null || remote.size >= REMOTE_LOOKUPS_MAX) continue;
    if (!ends.has(formatPartitionKey(key))) remote.set(formatPartitionKey(key), key);
  }
  await Promise.all(
    [...remote].map(async ([text, key]) => ends.set(text, await input.endOffset(key))),
  );
  return ends;
}
