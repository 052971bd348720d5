/** Describes topics through Kafka's own APIs, for users who may not read the nodes' status. */
import type { KafkaClient, TopicMetadata } from '../../client/client.js';
import { readTopicOverrides } from '../../client/admin.js';
import { isRetriable, KafkaError } from '../../client/errors.js';
import { listOffsets, type OffsetBound } from '../../client/offsets.js';
import type { TopicStatus } from './node-status.js';

/**
 * All topics that the user may describe, or `only` if it exists. Log end offsets are unknown.
 * @throws KafkaError if access to `only` is denied
 */
export async function permittedTopics(client: KafkaClient, only?: string): Promise<TopicStatus[]> {
  try {
    await client.refresh(only === undefined ? null : [only]);
  } catch (error) {
    if (only !== undefined && error instanceof KafkaError && isRetriable(error)) return [];
    throw error;
  }
  const described: TopicStatus[] = [];
  for (const topic of [...client.topics.values()]) described.push(await describe(client, topic));
  return described.sort((a, b) => (a.name < b.name ? -1 : 1));
}

async function describe(client: KafkaClient, topic: TopicMetadata): Promise<TopicStatus> {
  const offsetAt = async (partition: number, at: OffsetBound): Promise<number> => {
    try {
      return (await listOffsets(client, topic.name, [partition], at, 0)).get(partition) ?? -1;
    } catch (error) {
      if (isRetriable(error)) return -1;
      throw error;
    }
  };
  const partitions = await Promise.all(
    topic.partitions.map(async (metadata) => ({
      ...metadata,
      logStartOffset: await offsetAt(metadata.partition, 'earliest'),
      highWatermark: await offsetAt(metadata.partition, 'latest'),
      logEndOffset: -1,
    })),
  );
  return { ...topic, configs: await readTopicOverrides(client, topic.name), partitions };
}
