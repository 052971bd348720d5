/**
 * SQL's operations on values, with null as "unknown". Headers are text, so text is converted when
 * it meets a number or a boolean, and is unknown if it does not convert. Pure.
 */

export type Value = string | number | boolean | null;

const NUMBER = /^[+-]?(\d+(\.\d*)?|\.\d+)(e[+-]?\d+)?$/i;

export function toNumber(value: Value): number | null {
  if (typeof value === 'number') return value;
  return typeof value === 'string' && NUMBER.test(value) ? Number(value) : null;
}

export function toBoolean(value: Value): boolean | null {
  if (typeof value !== 'string') return typeof value === 'boolean' ? value : null;
  if (/^true$/i.test(value)) return true;
  return /^false$/i.test(value) ? false : null;
}

export function not(value: Value): boolean | null {
  const known = toBoolean(value);
  return known === null ? null : !known;
}

export function and(left: Value, right: Value): boolean | null {
  const [a, b] = [toBoolean(left), toBoolean(right)];
  return a === false || b === false ? false : a && b;
}

export function or(left: Value, right: Value): boolean | null {
  return not(and(not(left), not(right)));
}

export function equal(left: Value, right: Value): boolean | null {
  if (typeof left === 'string' && typeof right === 'string') return left === right;
  const convert = typeof left === 'boolean' || typeof right === 'boolean' ? toBoolean : toNumber;
  const [a, b] = [convert(left), convert(right)];
  return a === null || b === null ? null : a === b;
}

/** Two texts compare as numbers if both are numbers. */
export function less(left: Value, right: Value): boolean | null {
  const [a, b] = [toNumber(left), toNumber(right)];
  if (a !== null && b !== null) return a < b;
  return typeof left === 'string' && typeof right === 'string' ? left < right : null;
}

export type Operator = (left: Value, right: Value) => Value;

export function arithmetic(calculate: (a: number, b: number) => number): Operator {
  return (left, right) => {
    const [a, b] = [toNumber(left), toNumber(right)];
    const result = a === null || b === null ? Number.NaN : calculate(a, b);
    return Number.isFinite(result) ? result : null;
  };
}

/** Returns null if the pattern ends in its escape character. */
export function compileLike(
  pattern: string,
  escapeCharacter: string | null,
): ((text: string) => boolean) | null {
  const parts: string[] = [];
  let part = '^';
  let isEscaped = false;
  for (const character of pattern) {
    if (!isEscaped && character === escapeCharacter) {
      isEscaped = true;
      continue;
    }
    if (!isEscaped && character === '%') {
      parts.push(part);
      part = '';
    } else if (!isEscaped && character === '_') part += '.';
    else part += `\\u{${character.codePointAt(0)?.toString(16)}}`;
    isEscaped = false;
  }
  if (isEscaped) return null;
  // The earliest match of each fixed-length part is always right, so nothing backtracks.
  const searches = [...parts, `${part}$`].map((source) => new RegExp(source, 'gsu'));
  return (text) => {
    let index = 0;
    for (const search of searches) {
      search.lastIndex = index;
      if (!search.test(text)) return false;
      index = search.lastIndex;
    }
    return true;
  };
}
