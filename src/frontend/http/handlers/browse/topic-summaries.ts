/**
 * Paged summaries of topics and partitions. Health comes from this node's metadata. Offsets need a
 * request to each leader, so they are read only for the page, and within a budget. Main thread.
 */
import { concurrencyLimit } from '../../../../base/concurrency-limit.js';
import type { TopicImage } from '../../../../control/image/image.js';
import {
  inSyncSeenByClients,
  leaderSeenByClients,
} from '../../../../control/image/leader-table.js';
import { isQueue } from '../../../../control/image/topic-config.js';
import type { Extent } from '../../../../partition/access.js';
import type { HttpContext } from '../context.js';
import { visibleTopics } from '../permissions.js';
import type { TopicDetail, TopicSummaries, TopicSummary } from './browse-types.js';
import { leaderExtent } from './leader-extent.js';

export const PAGE_ITEMS_MAX = 500;
const PAGE_ITEMS_DEFAULT = 50;
/** One request counts the records of at most this many partitions. */
const COUNTED_PARTITIONS_MAX = 1_000;
const LEADER_REQUESTS_MAX = 64;
/** No leader is asked after this time. */
const OFFSETS_MS_MAX = 1_500;

type PageQuery = { readonly offset?: number; readonly limit?: number; unhealthy?: boolean };
type ListQuery = PageQuery & { readonly search?: string; readonly internal?: boolean };
type ReadOffsets = (topic: TopicImage, partition: number) => Promise<Extent | null>;

export async function listTopics(context: HttpContext, query: ListQuery): Promise<TopicSummaries> {
  const search = query.search?.toLowerCase() ?? '';
  const matching = visibleTopics(context)
    .filter(({ isInternal }) => query.internal || !isInternal)
    .filter(({ name }) => name.toLowerCase().includes(search))
    .filter((topic) => !query.unhealthy || replicasOf(context, topic).some(isUnhealthy))
    .sort((a, b) => (a.name < b.name ? -1 : 1));
  const page = pageOf(matching, query);
  const counted = smallestWithinBudget(page);
  const read = offsetReader(context);
  const topics = page.map(async (topic) => {
    return summaryOf(context, topic, counted.has(topic) ? await countRecords(read, topic) : null);
  });
  return { total: matching.length, topics: await Promise.all(topics) };
}

export async function describeTopicPage(
  context: HttpContext,
  topic: TopicImage,
  query: PageQuery,
): Promise<TopicDetail> {
  const read = offsetReader(context);
  const matching = replicasOf(context, topic).filter((p) => !query.unhealthy || isUnhealthy(p));
  const page = pageOf(matching, query).map(async (replicas) => {
    const { logStartOffset = null, highWatermark = null } =
      (await read(topic, replicas.partition)) ?? {};
    return { ...replicas, logStartOffset, highWatermark };
  });
  const isCounted = topic.partitions.length <= COUNTED_PARTITIONS_MAX;
  const records = isCounted ? await countRecords(read, topic) : null;
  const partitions = await Promise.all(page);
  return { topic: summaryOf(context, topic, records), total: matching.length, partitions };
}

function pageOf<T>(items: readonly T[], { offset = 0, limit = PAGE_ITEMS_DEFAULT }: PageQuery) {
  return items.slice(offset, offset + limit);
}

function replicasOf(context: HttpContext, { topicId, partitions }: TopicImage) {
  const image = context.image();
  const table = context.leaders();
  return partitions.map(({ partition, replicas }) => ({
    partition,
    leader: leaderSeenByClients(image, table, topicId, partition),
    replicas: replicas.map(({ nodeId }) => nodeId),
    inSync: inSyncSeenByClients(image, table, topicId, partition),
  }));
}

function isUnhealthy({ leader, replicas, inSync }: ReturnType<typeof replicasOf>[number]): boolean {
  return leader < 0 || inSync.length < replicas.length;
}

function summaryOf(context: HttpContext, topic: TopicImage, records: number | null): TopicSummary {
  const unhealthy = replicasOf(context, topic).filter(isUnhealthy);
  const offlinePartitions = unhealthy.filter(({ leader }) => leader < 0).length;
  return {
    name: topic.name,
    isInternal: topic.isInternal,
    isQueue: isQueue(topic.configs),
    partitions: topic.partitions.length,
    replicationFactor: topic.partitions[0]?.replicas.length ?? 0,
    offlinePartitions,
    underReplicatedPartitions: unhealthy.length - offlinePartitions,
    records,
  };
}

function smallestWithinBudget(topics: readonly TopicImage[]): Set<TopicImage> {
  const counted = new Set<TopicImage>();
  let left = COUNTED_PARTITIONS_MAX;
  for (const topic of [...topics].sort((a, b) => a.partitions.length - b.partitions.length)) {
    left -= topic.partitions.length;
    if (left >= 0) counted.add(topic);
  }
  return counted;
}

/** Asks for each partition at most once. */
function offsetReader(context: HttpContext): ReadOffsets {
  const limited = concurrencyLimit(LEADER_REQUESTS_MAX);
  const deadlineMs = context.clock.monotonicMs() + OFFSETS_MS_MAX;
  const known = new Map<string, Promise<Extent | null>>();
  return ({ name, topicId }, partition) => {
    const ask = async () =>
      context.clock.monotonicMs() < deadlineMs
        ? leaderExtent(context, { topicId, partition })
        : null;
    const id = `${name}/${partition}`;
    const extent = known.get(id) ?? limited(ask);
    known.set(id, extent);
    return extent;
  };
}

async function countRecords(read: ReadOffsets, topic: TopicImage): Promise<number | null> {
  let records = 0;
  for (const extent of await Promise.all(topic.partitions.map((p) => read(topic, p.partition)))) {
    if (extent === null) return null;
    records += extent.highWatermark - extent.logStartOffset;
  }
  return records;
}
