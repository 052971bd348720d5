/** The checks that users, ACLs and quotas share. Pure. */
import { SECURITY_NAME_BYTES_MAX } from '../../limits.js';
import type { ControlError, Refusal } from '../../operations.js';

export function refuseName(
  what: string,
  name: string,
  error: ControlError = 'INVALID_REQUEST',
): Refusal | null {
  if (name !== '' && Buffer.byteLength(name) <= SECURITY_NAME_BYTES_MAX) return null;
  return { error, message: `The ${what} must have 1 to ${SECURITY_NAME_BYTES_MAX} bytes.` };
}

/** Refuses a new key in a full map. */
export function refuseGrowth(
  map: ReadonlyMap<string, unknown>,
  key: string,
  sizeMax: number,
  what: string,
): Refusal | null {
  if (map.size < sizeMax || map.has(key)) return null;
  return { error: 'POLICY_VIOLATION', message: `A cluster can have at most ${sizeMax} ${what}.` };
}
