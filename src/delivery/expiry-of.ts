/** The expiry of a record that is read without a dispatcher. Pure. */
import type { WallMs } from '../base/units.js';
import type { LogRecord } from '../records/records.js';
import { dueTimeOf, readAttributes } from './attributes.js';

/** Infinity without a TTL, or without a timestamp from which it could run. */
export function expiryOf({ headers, timestamp }: LogRecord): WallMs {
  const attributes = readAttributes(headers);
  if (attributes.ttlMs === undefined || timestamp <= 0) return Infinity;
  return Math.max(timestamp, dueTimeOf(attributes, timestamp)) + attributes.ttlMs;
}
