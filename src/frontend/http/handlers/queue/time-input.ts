/** Durations and times in queue requests. All functions throw Problem 400. */
import { parseTime } from '../../../../base/parse-time.js';
import { parseQuantity } from '../../../../base/quantities.js';
import type { WallMs } from '../../../../base/units.js';
import { badRequest } from '../problem.js';
import { quoteName } from '../produce/json-reader.js';

type Input = string | number | undefined;
type Bounds = { readonly min: number; readonly max: number };

/** The node's own time zone must not decide. */
const ZONED_TIME = /^\d{4}-[^:]*\d:\d\d.*(Z|UTC|[+-]\d\d(:?\d\d)?)$/i;
/** A current time in seconds. As milliseconds it would be in 1970, and so due at once. */
const SECONDS = /^\d{10}$/;

export function durationMs(name: string, given: Input, bounds?: Bounds): number | undefined {
  if (given === undefined) return undefined;
  const { min = 0, max = Number.MAX_SAFE_INTEGER } = bounds ?? {};
  const ms = parseQuantity(String(given), 'ms');
  if (ms !== undefined && ms >= min && ms <= max) return ms;
  const range = bounds === undefined ? '' : `, from ${min} to ${max} ms`;
  throw invalid(name, given, `whole milliseconds or a duration such as 30s or 5m${range}`);
}

export function timeMs(name: string, given: Input): WallMs | undefined {
  if (given === undefined) return undefined;
  const text = String(given);
  const ms = /^\d{1,15}$/.test(text) && !SECONDS.test(text) ? Number(text) : maybeDate(text);
  if (ms !== undefined) return ms;
  throw invalid(name, given, 'milliseconds since 1970 or a time such as 2030-01-31T09:00:00Z');
}

/** A bare number is refused, because it could be an offset or a time. */
export function positionOf(name: string, given: string) {
  if (given === 'earliest' || given === 'latest') return given;
  const timestampMs = maybeDate(given);
  if (timestampMs !== undefined) return { timestampMs };
  throw invalid(name, given, 'earliest, latest or a time such as 2030-01-31T09:00:00Z');
}

function maybeDate(text: string): WallMs | undefined {
  const ms = text.length <= 64 && ZONED_TIME.test(text) ? parseTime(text, 0) : undefined;
  return ms !== undefined && ms >= 0 ? ms : undefined;
}

function invalid(name: string, given: Input, expected: string) {
  return badRequest(`${name} is ${quoteName(String(given))}; it must be ${expected}`);
}
