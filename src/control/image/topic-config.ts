/**
 * Validates, alters, resolves and describes topic configs, and the dynamic broker and group
 * configs that follow the same rules. Pure.
 */
import { parseQuantity, unitAdvice } from '../../base/quantities.js';
import { CONFIG_VALUE_LENGTH_MAX } from '../limits.js';
import type { ConfigChange, Refusal } from '../operations.js';
import {
  TOPIC_CONFIGS,
  type TopicConfigInfo,
  type TopicConfigType,
  topicConfigByName,
} from '../../config/topic-config-registry.js';

export type Configs = Readonly<Record<string, string>>;

type SettingValue = string | number | boolean;

/** The broker settings of this node that hold defaults of topic configs. */
export type TopicDefaults = {
  /** Default of every setting. */
  readonly defaults: Readonly<Record<string, SettingValue>>;
  /** Settings that the operator has set (cluster.yml, `--set`, environment). */
  readonly explicit: Readonly<Record<string, SettingValue>>;
  /** Dynamic defaults of all brokers. */
  readonly cluster?: Configs | undefined;
  /** Dynamic configs of this broker. */
  readonly broker?: Configs | undefined;
};

/** The configs that one type of resource accepts. */
type ConfigRegistry = {
  readonly type: 'topic' | 'broker' | 'group' | 'subscription';
  readonly find: (name: string) => TopicConfigInfo | undefined;
};

const TOPIC_REGISTRY: ConfigRegistry = { type: 'topic', find: topicConfigByName };

/** Kafka's names of where a value comes from, most specific first. */
export type ConfigSource =
  | 'DYNAMIC_TOPIC_CONFIG'
  | 'DYNAMIC_GROUP_CONFIG'
  | 'DYNAMIC_BROKER_CONFIG'
  | 'DYNAMIC_DEFAULT_BROKER_CONFIG'
  | 'STATIC_BROKER_CONFIG'
  | 'DEFAULT_CONFIG';

export type ConfigSynonym = {
  readonly name: string;
  readonly value: string;
  readonly source: ConfigSource;
};

export type ConfigEntry = {
  readonly name: string;
  readonly value: string;
  readonly type: TopicConfigType;
  readonly source: ConfigSource;
  readonly isDefault: boolean;
  readonly isReadOnly: boolean;
  readonly isSensitive: boolean;
  /** From the effective value down to the default. */
  readonly synonyms: readonly ConfigSynonym[];
  readonly documentation: string;
};

/** A queue has these whatever the broker's defaults, so that only settling deletes a message. */
export const QUEUE_FIXED_CONFIGS: Configs = {
  'cleanup.policy': 'delete',
  'retention.bytes': '-1',
  'retention.ms': '-1',
};

/** Disk space is freed in whole segments, so a queue has small ones. */
const QUEUE_DEFAULTS: Configs = { ...QUEUE_FIXED_CONFIGS, 'segment.bytes': String(64 * 2 ** 20) };

export function isQueue(configs: Configs): boolean {
  return configs['queue.enable']?.trim().toLowerCase() === 'true';
}

export function isQueuePaused(configs: Configs): boolean {
  return configs['queue.paused']?.trim().toLowerCase() === 'true';
}

/** Returns the first validation error, or null. */
export function refuseConfigs(configs: Configs, registry = TOPIC_REGISTRY): Refusal | null {
  for (const [name, value] of Object.entries(configs)) {
    const info = registry.find(name);
    const problem =
      info === undefined ? `Unknown ${registry.type} config name: ${name}` : problemOf(info, value);
    if (problem !== null) return { error: 'INVALID_CONFIG', message: problem };
  }
  return null;
}

/** Applies IncrementalAlterConfigs changes. Returns the new configs or the first error. */
export function changeConfigs(
  configs: Configs,
  changes: readonly ConfigChange[],
  defaults: TopicDefaults,
  registry = TOPIC_REGISTRY,
): { readonly configs: Configs } | Refusal {
  const next = new Map(Object.entries(configs));
  const seen = new Set<string>();
  for (const change of changes) {
    const { name } = change;
    if (seen.has(name)) return badRequest(`Error due to duplicate config keys: ${name}`);
    seen.add(name);
    if (change.operation !== 'delete' && change.value === null) {
      return badRequest(`Null value not supported for ${registry.type} configs: ${name}`);
    }
    const problem = applyChange(next, change, defaults, registry);
    if (problem !== null) return { error: 'INVALID_CONFIG', message: problem };
  }
  const changed = Object.fromEntries(next);
  return refuseConfigs(changed, registry) ?? { configs: changed };
}

/**
 * The effective value of every topic config. int64 values are clamped to the largest safe integer.
 */
export function effectiveConfigs(
  configs: Configs,
  defaults: TopicDefaults,
): Record<string, string> {
  return Object.fromEntries(
    TOPIC_CONFIGS.map((info) => [
      info.name,
      clampToSafe(info, effectiveValue(info, configs, defaults)),
    ]),
  );
}

/** A topic's DescribeConfigs entries. Null `names` selects all; unknown names are omitted. */
export function describeConfigs(
  configs: Configs,
  defaults: TopicDefaults,
  names: readonly string[] | null,
): ConfigEntry[] {
  const wanted = names === null ? null : new Set(names);
  return TOPIC_CONFIGS.filter((info) => wanted === null || wanted.has(info.name)).map((info) =>
    describeConfig(info, configs, defaults),
  );
}

/** `ownSource` labels a value from `configs`. */
export function describeConfig(
  info: TopicConfigInfo,
  configs: Configs,
  defaults: TopicDefaults,
  ownSource?: ConfigSource,
): ConfigEntry {
  const synonyms = synonymsOf(info, configs, defaults, ownSource);
  const [first] = synonyms as [ConfigSynonym];
  return {
    name: info.name,
    value: canonical(info, first.value),
    type: info.type,
    source: first.source,
    isDefault: first.source === 'DEFAULT_CONFIG',
    isReadOnly: false,
    isSensitive: false,
    synonyms,
    documentation: info.doc,
  };
}

function synonymsOf(
  info: TopicConfigInfo,
  configs: Configs,
  { defaults, explicit, cluster, broker }: TopicDefaults,
  ownSource: ConfigSource = 'DYNAMIC_TOPIC_CONFIG',
): ConfigSynonym[] {
  const synonyms: ConfigSynonym[] = [];
  const add = (
    name: string,
    value: SettingValue | null | undefined,
    source: ConfigSource,
  ): void => {
    if (value !== undefined && value !== null)
      synonyms.push({ name, value: String(value), source });
  };
  add(info.name, configs[info.name], ownSource);
  if (isQueue(configs)) add(info.name, QUEUE_DEFAULTS[info.name], 'DEFAULT_CONFIG');
  const setting = info.brokerSetting ?? info.dynamicDefault ?? info.name;
  add(setting, broker?.[setting], 'DYNAMIC_BROKER_CONFIG');
  add(setting, cluster?.[setting], 'DYNAMIC_DEFAULT_BROKER_CONFIG');
  add(setting, explicit[setting], 'STATIC_BROKER_CONFIG');
  add(setting, info.fixedDefault ?? defaults[setting], 'DEFAULT_CONFIG');
  return synonyms;
}

function effectiveValue(info: TopicConfigInfo, configs: Configs, defaults: TopicDefaults): string {
  return (synonymsOf(info, configs, defaults) as [ConfigSynonym])[0].value;
}

function badRequest(message: string): Refusal {
  return { error: 'INVALID_REQUEST', message };
}

/** Modifies `next` in place. Returns an error message or null. */
function applyChange(
  next: Map<string, string>,
  { name, operation, value }: ConfigChange,
  defaults: TopicDefaults,
  registry: ConfigRegistry,
): string | null {
  // Only a deletion has no value. As in Kafka, deleting an unset config succeeds.
  if (operation === 'delete' || value === null) {
    next.delete(name);
    return null;
  }
  const info = registry.find(name);
  if (info === undefined) return `Unknown ${registry.type} config name: ${name}`;
  if (operation === 'set') {
    next.set(name, String((info.unit && parseQuantity(value, info.unit)) ?? value));
    return null;
  }
  if (info.type !== 'list')
    return `Config value ${operation} is not allowed for config key: ${name}`;
  const before = elementsOf(next.get(name) ?? effectiveValue(info, {}, defaults));
  const named = elementsOf(value);
  const removed = new Set(named);
  const kept = before.filter((element) => !removed.has(element));
  next.set(name, (operation === 'append' ? [...kept, ...named] : kept).join(','));
  return null;
}

function problemOf(info: TopicConfigInfo, value: string): string | null {
  const invalid = (why: string): string =>
    `Invalid value ${value} for configuration ${info.name}: ${why}`;
  const { type, choices } = info;
  if (value.length > CONFIG_VALUE_LENGTH_MAX) {
    return `Invalid value for configuration ${info.name}: longer than ${CONFIG_VALUE_LENGTH_MAX}`;
  }
  if (type === 'int' || type === 'long' || type === 'double') {
    const problem = numberProblem(info, value.trim());
    if (problem !== null) return invalid(problem + unitAdvice(info.unit ?? 'none'));
  }
  const problem = info.check?.(value) ?? null;
  if (problem !== null) return invalid(problem);
  if (choices === null) return null;
  const elements = type === 'list' ? elementsOf(value) : [canonical(info, value)];
  const isKnown = elements.length > 0 && elements.every((element) => choices.includes(element));
  if (isKnown) return null;
  return invalid(info.refusal ?? `String must be one of: ${choices.join(', ')}`);
}

const INT64_MIN = -(2n ** 63n);
const INT64_MAX = 2n ** 63n - 1n;

function numberProblem({ type, min, max }: TopicConfigInfo, text: string): string | null {
  if (type === 'double') {
    if (!/^[+-]?(\d+(\.\d*)?|\.\d+)([eE][+-]?\d+)?$/.test(text))
      return 'Not a number of type DOUBLE';
  } else {
    if (!/^[+-]?\d{1,19}$/.test(text)) return `Not a number of type ${type.toUpperCase()}`;
    const exact = BigInt(text.replace('+', ''));
    if (exact < INT64_MIN || exact > INT64_MAX) return `Not a number of type ${type.toUpperCase()}`;
  }
  const number = Number(text);
  if (min !== null && number < min) return `Value must be at least ${min}`;
  if (max !== null && number > max) return `Value must be no more than ${max}`;
  return null;
}

/** A valid value as Kafka reports it: parsed by its type and printed again. */
function canonical({ type }: TopicConfigInfo, value: string): string {
  switch (type) {
    case 'int':
    case 'long':
      return String(BigInt(value));
    case 'double':
      return Number.isInteger(Number(value)) ? Number(value).toFixed(1) : String(Number(value));
    case 'boolean':
      return value.trim().toLowerCase();
    case 'list':
      return [...new Set(elementsOf(value))].join(',');
    case 'string':
      return value.trim();
  }
}

function clampToSafe({ type }: TopicConfigInfo, value: string): string {
  if (type !== 'long') return value.trim();
  return String(Math.min(Number(value), Number.MAX_SAFE_INTEGER));
}

function elementsOf(list: string): string[] {
  return list
    .split(',')
    .map((element) => element.trim())
    .filter((element) => element !== '');
}
