/** Translates a queue's settings into the configs of its subscription and topic. Pure. */
import {
  ACTIVEMQ_ARGUMENT,
  DEAD_LETTER_CONFIGS,
  DEAD_LETTER_QUEUE,
  RESEND_CONFIGS,
} from '../../../delivery/activemq-queues.js';
import type { Configs } from '../topic-config.js';
import { DEFAULT_VHOST, type Queue, type QueueSettings } from './topology-types.js';

/** A body of 16 MiB, with its properties and the headers that dead-lettering adds. */
const MESSAGE_BYTES_MAX = 17 * 1024 * 1024;
const SEGMENT_BYTES_MIN = 1024;
const SEGMENT_BYTES_MAX = 2 ** 31 - 1;
const ATTEMPTS_MAX = 32_767;

/** RabbitMQ's quorum queues redeliver 20 times by default, and priorities from 5 on are high. */
const QUORUM_DEFAULTS = { deliveryLimit: 20, priorityMax: 5 };
const CLASSIC_DEFAULTS = { priorityMax: 0 };

export function subscriptionConfigsOf(queue: Queue): Configs {
  const { name, vhost, owner, isAdopted } = queue;
  if (isAdopted) return configsOf(queue, {});
  if (queue.arguments[ACTIVEMQ_ARGUMENT] !== true || vhost !== DEFAULT_VHOST || owner !== null) {
    return configsOf(queue, queue.type === 'quorum' ? QUORUM_DEFAULTS : CLASSIC_DEFAULTS);
  }
  const deadLetters = name !== DEAD_LETTER_QUEUE && DEAD_LETTER_CONFIGS;
  return { ...deadLetters, ...RESEND_CONFIGS, ...configsOf(queue, {}) };
}

function configsOf(queue: Queue, defaults: QueueSettings): Configs {
  const settings = { ...defaults, ...queue.settings };
  const { lengthMax, lengthBytesMax, overflow = 'drop-head', deliveryLimit = -1 } = settings;
  const isLimited = (lengthMax ?? lengthBytesMax) !== undefined;
  const removal = settings.deadLetterExchange === undefined ? 'drop-oldest' : 'dead-letter';
  return asConfigs({
    'auto.delete': queue.isAutoDelete,
    'delivery.limit': deliveryLimit >= 0 && deliveryLimit < ATTEMPTS_MAX && deliveryLimit + 1,
    'max.length': lengthMax,
    'max.length.bytes': lengthBytesMax,
    'message.ttl.ms': settings.messageTtlMs,
    overflow: isLimited && (overflow === 'drop-head' ? removal : 'reject'),
    'priority.max': settings.priorityMax,
  });
}

/** An adopted topic keeps its own configs. */
export function topicConfigsOf({ type, settings, isAdopted }: Queue): Configs {
  if (isAdopted) return {};
  const common = { 'max.message.bytes': MESSAGE_BYTES_MAX };
  if (type !== 'stream') {
    return asConfigs({ ...common, 'queue.enable': true, 'queue.auto.delete': true });
  }
  const { segmentBytes } = settings;
  return asConfigs({
    ...common,
    'cleanup.policy': 'delete',
    'retention.ms': settings.ageMsMax ?? -1,
    'retention.bytes': settings.lengthBytesMax ?? -1,
    'segment.bytes':
      segmentBytes !== undefined &&
      Math.min(Math.max(segmentBytes, SEGMENT_BYTES_MIN), SEGMENT_BYTES_MAX),
  });
}

/** False and undefined leave a config at its default. */
function asConfigs(values: Record<string, string | number | boolean | undefined>): Configs {
  const entries = Object.entries(values).filter(([, value]) => (value ?? false) !== false);
  return Object.fromEntries(entries.map(([name, value]) => [name, String(value)]));
}
