/**
 * Kafka's names for the same duration in coarser units, such as `log.retention.hours`. They exist
 * only on input, and are folded into the `.ms` setting before anything reads it. Pure.
 */
import { UNIT_MS } from '../base/quantities.js';
import { SETTING_SHAPES, type SettingShape } from './settings.js';

/** In Kafka's order of precedence: the finer unit wins. */
const ALIASES = [
  { name: 'log.retention.minutes', target: 'log.retention.ms', unit: 'minutes' },
  { name: 'log.retention.hours', target: 'log.retention.ms', unit: 'hours' },
  { name: 'log.roll.hours', target: 'log.roll.ms', unit: 'hours' },
] as const;

/** Every name accepted on input: the settings and their aliases. */
export const INPUT_SHAPES: Readonly<Record<string, SettingShape>> = {
  ...SETTING_SHAPES,
  ...Object.fromEntries(
    ALIASES.map(({ name, target, unit }) => {
      const shape = SETTING_SHAPES[target];
      const maximum = Math.floor(Number.MAX_SAFE_INTEGER / UNIT_MS[unit]);
      return [name, { ...shape, unit, maximum, default: shape.default / UNIT_MS[unit] }];
    }),
  ),
};

export type IgnoredAlias = { readonly name: string; readonly winner: string };

/**
 * Replaces the aliases in validated `settings` by their targets. A name from a source of higher
 * precedence wins whatever its unit. Returns the aliases that lost within their own source.
 */
export function foldAliases(
  settings: Record<string, unknown>,
  precedenceOf: (name: string) => number = () => 0,
): IgnoredAlias[] {
  const ignored: IgnoredAlias[] = [];
  const winners = new Map<string, string>();
  for (const { name, target, unit } of ALIASES) {
    const value = settings[name];
    if (typeof value !== 'number') continue;
    delete settings[name];
    const winner = winners.get(target) ?? target;
    if (!(target in settings) || precedenceOf(name) > precedenceOf(winner)) {
      // -1 means "no limit" in every unit.
      settings[target] = value < 0 ? value : value * UNIT_MS[unit];
      winners.set(target, name);
    } else if (precedenceOf(name) === precedenceOf(winner)) {
      ignored.push({ name, winner });
    }
  }
  return ignored;
}
