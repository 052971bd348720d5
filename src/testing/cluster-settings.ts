/** Settings of a test cluster: the production defaults, except those that slow tests down. */
import { LograftError } from '../base/errors.js';
import { unitAdvice } from '../base/quantities.js';
import { foldAliases, INPUT_SHAPES } from '../config/setting-aliases.js';
import { canonicalValue } from '../config/setting-values.js';
import {
  type BrokerSettings,
  defaultSettings,
  REPLICATION_FACTORS,
  type SettingName,
  type SettingShape,
} from '../config/settings.js';

const TEST_DEFAULTS: Partial<BrokerSettings> = {
  'group.initial.rebalance.delay.ms': 0,
  'offsets.topic.num.partitions': 4,
  'transaction.state.log.num.partitions': 4,
  // Advancing the clock must not disconnect idle clients.
  'connections.max.idle.ms': 0,
  'log.cleaner.backoff.ms': 1_000,
  'log.retention.check.interval.ms': 1_000,
  'log.wal.file.bytes': 256 << 10,
};

export type ChosenSettings = {
  readonly settings: BrokerSettings;
  readonly setNames: ReadonlySet<SettingName>;
};

/** @throws LograftError CONFIG_INVALID naming the setting and its allowed values */
export function settingsFor(
  nodes: number,
  wanted: Readonly<Record<string, string | number | boolean>>,
): ChosenSettings {
  const settings = { ...defaultSettings(), ...TEST_DEFAULTS };
  for (const name of REPLICATION_FACTORS) {
    settings[name] = Math.min(settings[name], nodes);
  }
  const given: Record<string, unknown> = {};
  for (const [name, value] of Object.entries(wanted)) {
    const shape = Object.hasOwn(INPUT_SHAPES, name) ? INPUT_SHAPES[name] : undefined;
    if (shape === undefined) {
      throw new LograftError(
        'CONFIG_INVALID',
        `settings: a test cluster has no setting ${name}`,
        '"lograft broker --list-settings" lists all settings',
      );
    }
    given[name] = canonicalValue(shape, value);
    checkValue(name, shape, given[name]);
  }
  foldAliases(given);
  return {
    settings: { ...settings, ...given },
    setNames: new Set(Object.keys(given) as SettingName[]),
  };
}

function checkValue(name: string, shape: SettingShape, value: unknown): void {
  const { type, unit, enum: choices, minimum = 0, maximum = Number.MAX_SAFE_INTEGER } = shape;
  const isValid = (): boolean => {
    if (type === 'boolean') return typeof value === 'boolean';
    if (choices !== undefined) return choices.includes(String(value));
    if (!Number.isSafeInteger(value)) return false;
    return Number(value) >= minimum && Number(value) <= maximum;
  };
  if (isValid()) return;
  const range = `a whole number from ${minimum} to ${maximum}${unitAdvice(unit)}`;
  const wanted = type === 'boolean' ? 'true or false' : (choices?.join(' or ') ?? range);
  throw new LograftError(
    'CONFIG_INVALID',
    `settings: ${name} is ${JSON.stringify(value)}`,
    `expected ${wanted}`,
  );
}
