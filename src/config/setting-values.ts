/**
 * Converts a setting's value from the way it was typed to its canonical form: units, quoted
 * numbers, any letter case. A value that cannot be converted is returned unchanged, so that
 * validation reports it as it was typed. Pure.
 */
import { parseQuantity, type Unit } from '../base/quantities.js';
import { topicConfigByName } from './topic-config-registry.js';

/** The part of a JSON schema that decides how a value is read. */
export type ValueShape = {
  readonly type?: string;
  readonly enum?: readonly string[];
  readonly unit?: Unit;
  readonly maximum?: number;
};

/** Java's Long.MAX_VALUE as a double. Kafka configurations use it for "no limit". */
const LONG_MAX = 2 ** 63;

export function canonicalValue(shape: ValueShape, value: unknown): unknown {
  if (typeof value !== 'string' && typeof value !== 'number') return value;
  const text = String(value).trim();
  if (shape.enum !== undefined) {
    const wanted = text.toLowerCase().replaceAll(', ', ',');
    return shape.enum.find((choice) => choice.toLowerCase() === wanted) ?? value;
  }
  if (shape.type === 'boolean') {
    if (/^(true|yes|on|1)$/i.test(text)) return true;
    return /^(false|no|off|0)$/i.test(text) ? false : value;
  }
  if (shape.type === 'number') return /^(\d+|\d*\.\d+)$/.test(text) ? Number(text) : value;
  if (shape.type !== 'integer') return value;
  const number = parseQuantity(text, shape.unit ?? 'none');
  const isUnlimited = number === LONG_MAX && shape.maximum === Number.MAX_SAFE_INTEGER;
  return isUnlimited ? Number.MAX_SAFE_INTEGER : (number ?? value);
}

/** Topic configs in the form that the Kafka protocol requires: `7d` becomes `604800000`. */
export function canonicalTopicConfigs(
  configs: Readonly<Record<string, string>>,
): Record<string, string> {
  return Object.fromEntries(
    Object.entries(configs).map(([name, text]) => {
      const value = canonicalValue(topicConfigShape(name), text);
      // Topic configs are int64, which a double would round.
      const isRounded = typeof value === 'number' && !Number.isSafeInteger(value);
      return [name, isRounded ? text : String(value)];
    }),
  );
}

function topicConfigShape(name: string): ValueShape {
  const info = topicConfigByName(name);
  if (info === undefined) return {};
  if (info.type === 'boolean') return { type: 'boolean' };
  if (info.choices !== null) return { enum: info.choices };
  if (info.type !== 'int' && info.type !== 'long') return {};
  const unit = (['ms', 'bytes'] as const).find((suffix) => name.endsWith(`.${suffix}`));
  return { type: 'integer', unit: unit ?? 'count' };
}
