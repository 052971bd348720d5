/** The checks of queues and subscriptions that involve more than one config value. Pure. */
import { LograftError } from '../../base/errors.js';
import { topicConfigByName } from '../../config/topic-config-registry.js';
import { compileRecordFilter, filterSettingsOf } from '../../delivery/filter/record-filter.js';
import type { Subscription } from '../../delivery/subscription.js';
import type { ClusterImage } from '../image/image.js';
import { FEATURE_LEVEL_QUEUES } from '../image/records.js';
import { isSharedLogInUse } from '../image/reserved-names.js';
import { subscriptionsOf } from '../image/subscriptions.js';
import { type Configs, isQueue, QUEUE_FIXED_CONFIGS } from '../image/topic-config.js';
import { invalidConfig, type Refusal } from '../operations.js';

/** Null once every node supports queues. */
export function refuseQueues({ featureLevel }: ClusterImage): Refusal | null {
  if (featureLevel >= FEATURE_LEVEL_QUEUES) return null;
  return {
    error: 'UNSUPPORTED_VERSION',
    message:
      `Queues and subscriptions need feature level ${FEATURE_LEVEL_QUEUES}, and the cluster is ` +
      `at ${featureLevel}. Upgrade all nodes first.`,
  };
}

/** `configs` are a topic's own. Tools copy default values between topics, so those are accepted. */
export function refuseQueueConfigs(image: ClusterImage, configs: Configs): Refusal | null {
  if (!Object.keys(configs).some((name) => name.startsWith('queue.'))) return null;
  const unsupported = refuseQueues(image);
  if (unsupported !== null) return invalidConfig(unsupported.message);
  if (!isQueue(configs)) {
    const isUsed = ['queue.paused', 'queue.retention.ms', 'queue.max.bytes'].some(
      (name) => name in configs && configs[name] !== topicConfigByName(name)?.fixedDefault,
    );
    return isUsed
      ? invalidConfig(
          'queue.paused, queue.retention.ms and queue.max.bytes need queue.enable=true.',
        )
      : null;
  }
  for (const [name, value] of Object.entries(QUEUE_FIXED_CONFIGS)) {
    if ((configs[name]?.trim() ?? value) === value) continue;
    return invalidConfig(
      `A queue keeps every message until it is settled, so ${name} must be ${value}. ` +
        'Use message.ttl.ms, max.length, queue.max.bytes or queue.retention.ms.',
    );
  }
  return null;
}

export function refuseFilters(configs: Configs): Refusal | null {
  try {
    compileRecordFilter(filterSettingsOf(configs));
    return null;
  } catch (error) {
    if (!(error instanceof LograftError)) throw error;
    return invalidConfig(error.message);
  }
}

/** One full subscription would otherwise refuse every client's MQTT, STOMP and JMS topics. */
export function refuseSharedLogLimit(
  image: ClusterImage,
  { topicId, policy }: Subscription,
): Refusal | null {
  const isLimited = (policy.lengthMax ?? policy.lengthBytesMax) !== null;
  if (!isLimited || policy.overflow !== 'reject' || !isSharedLogInUse(image, topicId)) return null;
  return invalidConfig(
    'This topic is the log of all MQTT, STOMP and JMS topics, so a length limit needs ' +
      'overflow=drop-oldest or overflow=dead-letter.',
  );
}

/** Refuses a subscription whose dead letters could return to its own topic. */
export function refuseDeadLetterCycle(
  image: ClusterImage,
  { topicId, policy }: Subscription,
): Refusal | null {
  if (policy.deadLetterTopic === null) return null;
  const source = image.topicsById.get(topicId)?.name;
  // A breadth-first search: iteration also visits the entries that it adds.
  const paths = new Map([[policy.deadLetterTopic, `${source} -> ${policy.deadLetterTopic}`]]);
  for (const [name, path] of paths) {
    if (name === source) return invalidConfig(`dead.letter.topic would form a cycle: ${path}.`);
    const topic = image.topics.get(name);
    for (const next of topic === undefined ? [] : subscriptionsOf(image, topic.topicId)) {
      const target = next.policy.deadLetterTopic;
      if (target !== null && !paths.has(target)) paths.set(target, `${path} -> ${target}`);
    }
  }
  return null;
}
