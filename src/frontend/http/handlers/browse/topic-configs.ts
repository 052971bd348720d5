/** Describes and changes a topic's configs, and adds partitions. Main thread. */
import { topicConfigByName } from '../../../../config/topic-config-registry.js';
import type { TopicImage } from '../../../../control/image/image.js';
import { changesOf } from '../../../../control/operations.js';
import type { HttpContext } from '../context.js';
import { alterTopic } from '../topic-admin.js';
import type { TopicConfigs } from './browse-types.js';

export function describeConfigs(context: HttpContext, topic: TopicImage): TopicConfigs {
  const configs = context.configs.topic(topic.configs, null).map((entry) => {
    const { name, value, type, source, synonyms, documentation } = entry;
    const inherited = synonyms.find((synonym) => synonym.source !== 'DYNAMIC_TOPIC_CONFIG');
    return {
      name,
      value,
      type,
      source,
      defaultValue: inherited?.value ?? '',
      choices: topicConfigByName(name)?.choices ?? null,
      description: documentation,
    };
  });
  return { configs };
}

/** Null resets a config to its default. The changes apply together or not at all. */
export function changeConfigs(
  context: HttpContext,
  { name }: TopicImage,
  configs: Readonly<Record<string, string | number | boolean | null>>,
): Promise<void> {
  const texts = Object.entries(configs).map(([key, value]) => [key, value?.toString() ?? null]);
  const topics = [{ name, changes: changesOf(Object.fromEntries(texts)) }];
  return alterTopic(context, name, { kind: 'alterConfigs', topics, isValidateOnly: false });
}

export function addPartitions(context: HttpContext, { name }: TopicImage, count: number) {
  const topics = [{ name, count, assignments: null }];
  return alterTopic(context, name, { kind: 'createPartitions', topics, isValidateOnly: false });
}
