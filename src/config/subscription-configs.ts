/** The settings of a subscription. HTTP, the CLI, group configs and the docs share this table. */
import { parseQuantity, UNIT_MS } from '../base/quantities.js';
import { config, type TopicConfigInfo } from './topic-config-registry.js';

const DAY_MS = 24 * UNIT_MS.hours;
const RETRY_DELAYS_MAX = 64;
const RETRY_DELAY_MS_MAX = 365 * DAY_MS;

export const LEASE = {
  fixedDefault: '30000',
  unit: 'ms',
  min: 100,
  max: 12 * UNIT_MS.hours,
} as const;
const ISOLATION_LEVELS = ['read_committed', 'read_uncommitted'];
const LIMIT = {
  fixedDefault: '-1',
  min: -1,
  max: Number.MAX_SAFE_INTEGER,
  check: (value: string) => (Number(value) === 0 ? 'Value must be positive, or -1 for none' : null),
};

/** A subscription inherits these from the group configs of its name. */
export const INHERITED_CONFIGS: readonly TopicConfigInfo[] = [
  config(
    'dead.letter.topic',
    'string',
    'Receives rejected, exhausted and expired messages. Created as a queue if it is missing.',
    { fixedDefault: '' },
  ),
  config(
    'deduplication.window.ms',
    'long',
    'A message is skipped if one with the same id was sent within this time.',
    { fixedDefault: '0', unit: 'ms', min: 0, max: 7 * DAY_MS },
  ),
  config(
    'delivery.limit',
    'int',
    'Deliveries of one message; -1 is no limit. Defaults to 5 with a dead-letter topic.',
    { ...LIMIT, max: 32_767 },
  ),
  config('filter.sql', 'string', 'Delivers only messages whose headers meet this condition.', {
    fixedDefault: '',
  }),
  config('filter.tag', 'string', 'Delivers only messages with one of these tags.', {
    fixedDefault: '',
  }),
  config('isolation.level', 'string', 'read_committed skips open and aborted transactions.', {
    fixedDefault: 'read_committed',
    choices: ISOLATION_LEVELS,
  }),
  config('lease.ms', 'int', 'Time that a consumer has to settle or extend a message.', LEASE),
  config('message.ttl.ms', 'long', 'A message expires this long after it is due; -1 is never.', {
    fixedDefault: '-1',
    min: -1,
    unit: 'ms',
    max: 3_650 * DAY_MS,
  }),
  config('ordering', 'string', 'key delivers the messages of a key one at a time, in order.', {
    fixedDefault: 'none',
    choices: ['none', 'key'],
  }),
  config('priority.max', 'int', 'Higher priorities count as this one; 0 ignores priorities.', {
    fixedDefault: '255',
    min: 0,
    max: 255,
  }),
  config('retry.delays', 'string', 'Delays after failed attempts: 5s,30s,10m. The last repeats.', {
    fixedDefault: '',
    check: retryDelaysProblem,
  }),
];

/** Length limits can refuse a topic's publishers, so permission on a group must not set them. */
export const SUBSCRIPTION_CONFIGS: readonly TopicConfigInfo[] = [
  ...INHERITED_CONFIGS,
  config(
    'filter.keys',
    'string',
    'Delivers only messages whose key matches an MQTT pattern: one, or a JSON array.',
    { fixedDefault: '' },
  ),
  config('filter.selector', 'string', 'Delivers only messages that match this JMS selector.', {
    fixedDefault: '',
  }),
  config('filter.exclude', 'string', 'Skips messages with this header, given as name=value.', {
    fixedDefault: '',
  }),
  config('max.length', 'long', 'Waiting messages per partition; -1 is no limit.', LIMIT),
  config('max.length.bytes', 'long', 'Bytes of waiting messages per partition; -1 is no limit.', {
    ...LIMIT,
    unit: 'bytes',
  }),
  config(
    'overflow',
    'string',
    'At a length limit, refuse publishes, or remove the oldest message.',
    {
      fixedDefault: 'reject',
      choices: ['reject', 'drop-oldest', 'dead-letter'],
    },
  ),
  config('auto.delete', 'boolean', 'Deletes the subscription with its last NSQ or AMQP consumer.', {
    fixedDefault: 'false',
    choices: ['true', 'false'],
  }),
  config('paused', 'boolean', 'Stops deliveries. Publishing and settling continue.', {
    fixedDefault: 'false',
    choices: ['true', 'false'],
  }),
];

/** Kafka's group configs, with its defaults, by the setting that each one stands for. */
export const SHARE_SYNONYMS: Readonly<Record<string, TopicConfigInfo>> = {
  'delivery.limit': config('share.delivery.count.limit', 'int', 'Synonym of delivery.limit.', {
    fixedDefault: '5',
    min: 1,
    max: 32_767,
  }),
  'isolation.level': config('share.isolation.level', 'string', 'Synonym of isolation.level.', {
    fixedDefault: 'read_uncommitted',
    choices: ISOLATION_LEVELS,
  }),
  'lease.ms': config('share.record.lock.duration.ms', 'int', 'Synonym of lease.ms.', LEASE),
};

export function subscriptionConfigByName(name: string): TopicConfigInfo | undefined {
  return SUBSCRIPTION_CONFIGS.find((info) => info.name === name);
}

/** An element that is not a duration becomes NaN. */
export function parseRetryDelays(list: string): number[] {
  if (list.trim() === '') return [];
  return list.split(',').map((delay) => parseQuantity(delay, 'ms') ?? Number.NaN);
}

function retryDelaysProblem(list: string): string | null {
  const delays = parseRetryDelays(list);
  if (delays.length > RETRY_DELAYS_MAX) return `At most ${RETRY_DELAYS_MAX} delays are allowed`;
  const index = delays.findIndex((ms) => !(ms >= 0 && ms <= RETRY_DELAY_MS_MAX));
  if (index === -1) return null;
  return `Delay ${index + 1} must be a duration of up to 365 days, such as 500ms, 30s or 10m`;
}
