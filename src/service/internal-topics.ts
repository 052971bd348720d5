/**
 * Who creates internal topics: the brokers, when the first client needs one. Groups belong to the
 * partition of `__consumer_offsets` that their name hashes to, so its partitions and replicas are
 * for ever those that it began with. Kafka lets any client choose them.
 */
import { isInternalTopic, OFFSETS_TOPIC } from '../base/group.js';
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

/** What coordinators need of their log, whatever the brokers' defaults for other topics are. */
const OFFSETS_CONFIGS = {
  'max.message.bytes': String(OFFSETS_BATCH_BYTES_MAX),
  // Kafka's offsets.topic.segment.bytes: what a snapshot made superfluous goes by whole segments.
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
    // Without a controller the answer is "not available", and the client asks again.
  }
}
