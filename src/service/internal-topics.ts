/**
 * Brokers create internal topics on first use. Unlike in Kafka, clients may not: groups hash to the
 * partitions of `__consumer_offsets`, so a badly chosen layout would be permanent.
 */
import { isInternalTopic, OFFSETS_TOPIC } from '../base/partition-key.js';
import type { ClusterImage } from '../control/image/image.js';
import type { Refusal } from '../control/operations.js';
import { LograftError } from '../base/errors.js';
import { OFFSETS_BATCH_BYTES_MAX } from '../groups/limits.js';
import type { Service } from './service.js';

/** Why a client may not create a topic of this name; null when the controller is to decide. */
export function refuseInternalTopic(image: ClusterImage, name: string): Refusal | null {
  if (!isInternalTopic(name) || image.topics.has(name)) return null;
  const message = `Topic '${name}' is internal: the brokers create it when it is needed.`;
  return { error: 'INVALID_REQUEST', message };
}

const CREATE_MS_MAX = 5_000;

/** Settings that coordinators need, regardless of the broker's topic defaults. */
const OFFSETS_CONFIGS = {
  'max.message.bytes': String(OFFSETS_BATCH_BYTES_MAX),
  // Kafka's offsets.topic.segment.bytes. The log before a snapshot is deleted in whole segments.
  'segment.bytes': '104857600',
};

export async function ensureOffsetsTopic(context: Service): Promise<void> {
  if (context.image().topics.get(OFFSETS_TOPIC)) return;
  const { offsetsPartitions, offsetsReplicationFactor } = context.settings;
  const topic = {
    name: OFFSETS_TOPIC,
    partitions: offsetsPartitions,
    replicationFactor: offsetsReplicationFactor,
    assignments: null,
    configs: OFFSETS_CONFIGS,
  };
  try {
    await context.control(
      { kind: 'createTopics', topics: [topic], isValidateOnly: false },
      CREATE_MS_MAX,
    );
  } catch (error) {
    if (!(error instanceof LograftError)) throw error;
    // Without a controller the coordinator is reported as unavailable, and the client retries.
  }
}
