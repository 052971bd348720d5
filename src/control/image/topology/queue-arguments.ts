/**
 * The queue arguments that RabbitMQ acts on: their valid values, queue types and policy keys. An
 * argument without a setting only tunes RabbitMQ's storage or placement. Pure.
 */
import { failed, subject, type TopologyRefusal, typeName } from './refusals.js';
import {
  type Argument,
  type Arguments,
  type Named,
  QUEUE_TYPES,
  type QueueSettings,
  type QueueType,
} from './topology-types.js';

/** Describes what is wrong with a value, or returns null. */
type Problem = (value: Argument) => string | null;
type Rule = readonly [types: readonly QueueType[], problem: Problem, setting?: keyof QueueSettings];

const DAY_MS = 86_400_000;
const DURATION_MS_MAX = 3_650 * DAY_MS;
const AGE = /^([1-9]\d{0,11})([YMDhms])$/;
const AGE_UNIT_MS = { Y: 365 * DAY_MS, M: 30 * DAY_MS, D: DAY_MS, h: 3.6e6, m: 6e4, s: 1e3 };

const wrongType: Problem = (value) => `{unacceptable_type,${typeName(value)}}`;
const flag: Problem = (value) => (typeof value === 'boolean' ? null : wrongType(value));
const age: Problem = (value) =>
  typeof value === 'string' && AGE.test(value) ? null : 'invalid_max_age';
export const nameProblem: Problem = (value) => {
  if (typeof value !== 'string') return wrongType(value);
  return Buffer.byteLength(value) > 255 ? 'longer than 255 bytes' : null;
};

const QUEUES = ['classic', 'quorum'] as const;
const overflow = choice('invalid_overflow', 'drop-head', 'reject-publish', 'reject-publish-dlx');
const strategy = choice('invalid_dlx_strategy', 'at-most-once', 'at-least-once');
const LOCATORS = ['client-local', 'balanced', 'random', 'least-leaders', 'min-masters'];
const locator = choice('invalid_queue_locator_arg', ...LOCATORS);

/** By policy key. The argument is the key after `x-`. */
const POLICY_RULES: Readonly<Record<string, Rule>> = {
  expires: [QUEUES, integer(1, DURATION_MS_MAX), 'expiresMs'],
  'message-ttl': [QUEUES, integer(0, DURATION_MS_MAX), 'messageTtlMs'],
  'dead-letter-exchange': [QUEUES, nameProblem, 'deadLetterExchange'],
  'dead-letter-routing-key': [QUEUES, nameProblem, 'deadLetterRoutingKey'],
  'dead-letter-strategy': [['quorum'], strategy, 'deadLetterStrategy'],
  'max-length': [QUEUES, integer(0), 'lengthMax'],
  'max-length-bytes': [QUEUE_TYPES, integer(0), 'lengthBytesMax'],
  'max-in-memory-length': [['quorum'], integer(0)],
  'max-in-memory-bytes': [['quorum'], integer(0)],
  overflow: [QUEUES, overflow, 'overflow'],
  'queue-mode': [['classic'], choice('invalid_queue_mode', 'default', 'lazy')],
  'queue-version': [['classic'], integer(1, 2)],
  'delivery-limit': [['quorum'], integer(-Infinity), 'deliveryLimit'],
  'consumer-timeout': [QUEUE_TYPES, integer(1), 'consumerTimeoutMs'],
  'max-age': [['stream'], age, 'ageMsMax'],
  'stream-max-segment-size-bytes': [['stream'], integer(0), 'segmentBytes'],
  'stream-filter-size-bytes': [QUEUE_TYPES, integer(16, 255)],
  'queue-leader-locator': [QUEUE_TYPES, locator],
  'queue-master-locator': [['classic'], locator],
};

const RULES = Object.entries<Rule>({
  ...POLICY_RULES,
  'max-priority': [['classic'], integer(0, 255), 'priorityMax'],
  'single-active-consumer': [QUEUES, flag, 'isSingleActiveConsumer'],
  'quorum-initial-group-size': [['quorum'], integer(1), 'replicaCount'],
  'initial-cluster-size': [['stream'], integer(1), 'replicaCount'],
});

const UNCOMPARED = ['consumer-timeout', 'stream-filter-size-bytes'];

/** A redeclaration must repeat these. */
export const COMPARED_ARGUMENTS = RULES.flatMap(([key]) =>
  UNCOMPARED.includes(key) ? [] : `x-${key}`,
);

export function refuseQueueArguments(
  queue: Named,
  type: QueueType,
  args: Arguments,
): TopologyRefusal | null {
  const invalid = (key: string, detail: string) =>
    failed(`invalid arg 'x-${key}' for ${subject('queue', queue)}${detail}`);
  for (const [key, [types, problemOf]] of RULES) {
    const value = args[`x-${key}`];
    if (value === undefined) continue;
    const problem = problemOf(value);
    if (problem !== null) return invalid(key, `: ${problem}`);
    if (!types.includes(type)) return invalid(key, ` of queue type rabbit_${type}_queue`);
  }
  if ('x-dead-letter-exchange' in args || !('x-dead-letter-routing-key' in args)) return null;
  return invalid('dead-letter-routing-key', ': routing_key_but_no_dlx_defined');
}

/** Describes why a policy cannot have this entry, or returns null. */
export function policyKeyProblem(key: string, value: Argument): string | null {
  if (key === 'alternate-exchange') return nameProblem(value);
  const rule = Object.hasOwn(POLICY_RULES, key) ? POLICY_RULES[key] : undefined;
  return rule === undefined ? 'not a supported policy setting' : rule[1](value);
}

/** Of two limits, the lower one applies. Otherwise an argument overrides the policy. */
export function mergeSettings(type: QueueType, args: Arguments, policy: Arguments): QueueSettings {
  const settings: Record<string, Argument> = {};
  for (const [key, [types, , setting]] of RULES) {
    if (setting === undefined || !types.includes(type)) continue;
    const values = [args[`x-${key}`], policy[key]]
      .filter((value) => value !== undefined)
      .map((value) => (key === 'max-age' ? parseAge(String(value)) : value));
    const limits = values.filter(
      (value): value is number => typeof value === 'number' && value >= 0,
    );
    const value = limits.length > 0 ? Math.min(...limits, Number.MAX_SAFE_INTEGER) : values[0];
    if (value !== undefined) settings[setting] = value;
  }
  return settings;
}

/** Milliseconds of an interval such as `7D`. */
export function parseAge(text: string): number | undefined {
  if (!AGE.test(text)) return undefined;
  return Number.parseInt(text, 10) * AGE_UNIT_MS[text.at(-1) as keyof typeof AGE_UNIT_MS];
}

function integer(min: number, max = Infinity): Problem {
  return (value) => {
    if (typeof value !== 'number' || !Number.isInteger(value)) {
      return `"expected integer, got ${typeName(value)}"`;
    }
    if (value >= min) return value > max ? `{value_too_large,${value}}` : null;
    if (value > 0) return `{value_too_small,${value}}`;
    return `{${value === 0 ? 'value_zero' : 'value_negative'},${value}}`;
  };
}

function choice(problem: string, ...choices: string[]): Problem {
  return (value) => nameProblem(value) ?? (choices.includes(value as string) ? null : problem);
}
