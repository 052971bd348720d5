/**
 * SQL's operations on values, with null as "unknown". Headers are text, so text is converted when
 * it meets a number or a boolean, and is unknown if it does not convert. Pure.
 */

/** A string that is known to be one, so it is never converted. */
type TypedString = { readonly text: string };

/** Long untyped text with its number, so that it is converted once. */
type LongString = { readonly text: string; readonly number: number | bigint | null };

/** A bigint holds an integer that a number would round. */
export type Value = string | TypedString | LongString | number | bigint | boolean | null;

const SHORT_LENGTH_MAX = 64;
const NUMBER = /^[+-]?(\d+(\.\d*)?|\.\d+)(e[+-]?\d+)?$/i;
const LONG = /^-?\d{16,19}$/;

/** For a value that many operations may use. */
export function maybePrepare(value: Value): Value {
  if (typeof value !== 'string' || value.length <= SHORT_LENGTH_MAX) return value;
  return { text: value, number: toNumber(value) };
}

export function isLong(value: Value): value is TypedString | LongString {
  return typeof value === 'object' && value !== null && value.text.length > SHORT_LENGTH_MAX;
}

export function toNumber(value: Value): number | bigint | null {
  if (typeof value === 'number' || typeof value === 'bigint') return value;
  if (typeof value !== 'string') return isConverted(value) ? value.number : null;
  if (!NUMBER.test(value)) return null;
  const number = Number(value);
  return Number.isSafeInteger(number) || !LONG.test(value) ? number : BigInt(value);
}

export function textOf(value: Value): string | null {
  if (typeof value === 'string') return value;
  return typeof value === 'object' && value !== null ? value.text : null;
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
  const [leftText, rightText] = [textOf(left), textOf(right)];
  if (leftText !== null && rightText !== null) return leftText === rightText;
  if (typeof left !== 'boolean' && typeof right !== 'boolean') {
    const order = compare(left, right);
    return order === null ? null : order === 0;
  }
  const [a, b] = [toBoolean(left), toBoolean(right)];
  if (a !== null && b !== null) return a === b;
  return areTyped(left, right) ? false : null;
}

export type Operator = (left: Value, right: Value) => Value;

/** `test` gets a number with the sign of `left - right`, or NaN for unlike types. */
export function ordering(test: (order: number) => boolean): Operator {
  return (left, right) => {
    const order = compare(left, right);
    return order === null ? null : test(order);
  };
}

/** `exact` applies if an operand needs it, and wraps around as a Java long does. */
export function arithmetic(
  calculate: (a: number, b: number) => number,
  exact?: (a: bigint, b: bigint) => bigint | null,
): Operator {
  return (left, right) => {
    const [a, b] = [toNumber(left), toNumber(right)];
    if (a === null || b === null) return null;
    const needsExact = typeof a === 'bigint' || typeof b === 'bigint';
    if (exact && needsExact && Number.isInteger(Number(a)) && Number.isInteger(Number(b))) {
      const result = exact(BigInt(a), BigInt(b));
      return result === null ? null : BigInt.asIntN(64, result);
    }
    const result = calculate(Number(a), Number(b));
    return Number.isFinite(result) ? result : null;
  };
}

/** Two untyped texts compare as numbers if both are numbers. */
function compare(left: Value, right: Value): number | null {
  const [a, b] = [toNumber(left), toNumber(right)];
  if (a !== null && b !== null) return orderOf(a, b);
  const [leftText, rightText] = [textOf(left), textOf(right)];
  if (leftText !== null && rightText !== null) return orderOf(leftText, rightText);
  return areTyped(left, right) ? Number.NaN : null;
}

function orderOf<T extends string | number | bigint>(a: T, b: T): number {
  if (a < b) return -1;
  if (a > b) return 1;
  return a <= b ? 0 : Number.NaN;
}

/** In JMS, a comparison of unlike types is false rather than unknown. */
function areTyped(...values: readonly Value[]): boolean {
  return values.every(
    (value) => value !== null && typeof value !== 'string' && !isConverted(value),
  );
}

function isConverted(value: Value): value is LongString {
  return typeof value === 'object' && value !== null && 'number' in value;
}
