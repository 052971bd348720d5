/** Metrics of the cluster's partitions and of local replicas. Runs on the main thread. */
import { LEADER_NONE } from '../../base/units.js';
import { leaderSeenByClients } from '../../control/image/leader-table.js';
import type { MetricPage } from '../../observability/metric-page.js';
import type { ReplicaStatus } from '../../partition/access.js';
import type { ScrapeInput } from './scrape-input.js';
import { OTHER_TOPICS } from './topic-names.js';

export function partitionSamples(page: MetricPage, input: ScrapeInput): void {
  const { shards, image, names } = input;
  const statuses = shards.flatMap(({ partitions }) => partitions);
  const led = statuses.filter((status) => isLed(status, input));
  const isShort = (status: ReplicaStatus): boolean =>
    status.inSync.length < replicasOf(status, input);
  page.set('lograft_replicas', {}, statuses.length);
  page.set(
    'lograft_failed_replicas',
    {},
    statuses.filter(({ failure }) => failure !== null).length,
  );
  const isDamaged = ({ damagedFrom }: ReplicaStatus): boolean => damagedFrom >= 0;
  page.set('lograft_damaged_replicas', {}, statuses.filter(isDamaged).length);
  page.set('lograft_leaders', {}, led.length);
  page.set('lograft_quiet_replicas', {}, statuses.filter(({ isQuiet }) => isQuiet).length);
  page.set('lograft_under_replicated_partitions', {}, led.filter(isShort).length);
  page.set('lograft_leaderless_partitions', {}, leaderless(input));
  const oldestMs = led.reduce((max, status) => Math.max(max, status.openTransactionMs), 0);
  page.set('lograft_oldest_open_transaction_seconds', {}, oldestMs / 1_000);
  page.set('kafka_brokers', {}, [...image.brokers.values()].filter((b) => !b.isFenced).length);
  for (const { topicId, partitions } of image.topicsById.values()) {
    const topic = names.of(topicId);
    if (topic !== null) page.set('kafka_topic_partitions', { topic }, partitions.length);
  }
  for (const status of led) {
    const topic = names.of(status.group.topicId);
    if (topic === null) continue;
    const labels = { topic, partition: String(status.group.partition) };
    page.set('kafka_topic_partition_leader', labels, input.nodeId);
    page.set('kafka_topic_partition_current_offset', labels, status.highWatermark);
    page.set('kafka_topic_partition_oldest_offset', labels, status.logStartOffset);
    page.set('kafka_topic_partition_replicas', labels, replicasOf(status, input));
    page.set('kafka_topic_partition_in_sync_replica', labels, status.inSync.length);
    const lag = status.highWatermark - status.lastStableOffset;
    page.set('lograft_last_stable_offset_lag', labels, lag);
    const flag = isShort(status) ? 1 : 0;
    page.set('kafka_topic_partition_under_replicated_partition', labels, flag);
  }
  sizeSamples(page, statuses, input);
}

/** Whether this node leads the partition and its topic still exists. */
function isLed({ role, group }: ReplicaStatus, { image }: ScrapeInput): boolean {
  return role === 'leader' && image.topicsById.has(group.topicId);
}

function replicasOf({ group }: ReplicaStatus, { image }: ScrapeInput): number {
  return image.topicsById.get(group.topicId)?.partitions[group.partition]?.replicas.length ?? 0;
}

function leaderless({ image, leaders }: ScrapeInput): number {
  let count = 0;
  for (const { topicId, partitions } of image.topicsById.values()) {
    for (const { partition } of partitions) {
      if (leaderSeenByClients(image, leaders, topicId, partition) === LEADER_NONE) count++;
    }
  }
  return count;
}

function sizeSamples(
  page: MetricPage,
  statuses: readonly ReplicaStatus[],
  { names }: ScrapeInput,
): void {
  let others = 0;
  for (const { group, logBytes } of statuses) {
    const topic = names.of(group.topicId);
    const partition = String(group.partition);
    if (topic === null) others += logBytes;
    else page.set('lograft_log_size_bytes', { topic, partition }, logBytes);
  }
  page.set('lograft_log_size_bytes', { topic: OTHER_TOPICS, partition: '' }, others);
}
