/** The effective topic configs that decide how writes are batched, cached per topic. */
import { assert } from '../base/assert.js';
import { hasCleanupPolicy } from '../base/cleanup-policy.js';
import type { ClusterImage, TopicImage } from '../control/image/image.js';
import type { Backend } from './backend.js';

export type TopicRules = {
  /** max.message.bytes */
  readonly batchBytesMax: number;
  /**
   * The topic is compacted. A request with a keyless record then leaves the fast path, where it
   * would fail the batch that it shares with other requests.
   */
  readonly isKeyRequired: boolean;
};

/** An entry holds while the broker configs that it was derived from are current. */
const cache = new WeakMap<TopicImage, TopicRules & Pick<ClusterImage, 'brokerConfigs'>>();

export function topicRules(
  service: Pick<Backend, 'image' | 'configs'>,
  topic: TopicImage,
): TopicRules {
  const { brokerConfigs } = service.image();
  const cached = cache.get(topic);
  if (cached?.brokerConfigs === brokerConfigs) return cached;
  const entries = service.configs.topic(topic.configs, ['max.message.bytes', 'cleanup.policy']);
  const configs = Object.fromEntries(entries.map(({ name, value }) => [name, value]));
  const batchBytesMax = Number(configs['max.message.bytes']);
  assert(batchBytesMax >= 0, 'every topic has max.message.bytes', { batchBytesMax });
  const rules = {
    batchBytesMax,
    isKeyRequired: hasCleanupPolicy(configs, 'compact'),
    brokerConfigs,
  };
  cache.set(topic, rules);
  return rules;
}
