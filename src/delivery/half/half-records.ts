/**
 * The records of the half-message topic. The key is a change as JSON, so these field names are a
 * disk format. The value is a message's body for `prepare`, `relocate` and `send`, or else null.
 */
import { asBuffer } from '../../base/as-buffer.js';
import { LograftError } from '../../base/errors.js';
import type { Offset, WallMs } from '../../base/units.js';
import type { CoordinatorRecord } from '../../coordinator/coordinator-log.js';
import { iterateRecords, type LogRecord } from '../../records/records.js';
import type { CommitChange } from '../atomic/commit-table.js';
import type { CheckPolicy, HalfState } from './half-calls.js';
import type { Serial, StoredBody } from './stored-body.js';

export type HalfMessage = {
  readonly group: string;
  readonly id: string;
  readonly topic: string;
  /** Tells a repeated `prepare` from a different message with the same id. */
  readonly bodyCrc: number;
  state: HalfState;
  checks: number;
};

/** Undecided, or committed and not yet published. */
export type OpenMessage = HalfMessage &
  StoredBody & {
    readonly partition: number | null;
    readonly policy: CheckPolicy;
    readonly preparedAtMs: WallMs;
    checkAtMs: WallMs;
  };

export type HalfChange = { readonly body?: Uint8Array } & (
  | { readonly kind: 'prepare'; readonly message: OpenMessage }
  | { readonly kind: 'relocate'; readonly serial: Serial; readonly bodyOffset: Offset }
  | { readonly kind: 'check'; readonly serials: readonly Serial[]; readonly atMs: WallMs }
  | { readonly kind: 'decide'; readonly serials: readonly Serial[]; readonly state: HalfState }
  | ({ readonly kind: 'plan' } & StoredPlan)
  /** Ends the topic's plan. */
  | { readonly kind: 'publish'; readonly topic: string; readonly serials: readonly Serial[] }
  | CommitChange
);

export type StoredPlan = {
  readonly topic: string;
  readonly serials: readonly Serial[];
  /** In base64. */
  readonly plan: string;
};

export function encodeHalfChange({ body, ...change }: HalfChange): CoordinatorRecord {
  const value = body === undefined ? null : asBuffer(body);
  return { key: Buffer.from(JSON.stringify(change)), value };
}

export function parseStored<T>(bytes: Uint8Array | null): T {
  try {
    return JSON.parse(bytes === null ? '' : asBuffer(bytes).toString()) as T;
  } catch (cause) {
    throw new LograftError('CORRUPT', 'a half-message record is not JSON', undefined, { cause });
  }
}

export function decodeBody(body: Uint8Array): LogRecord {
  const [record] = iterateRecords(body, 0);
  if (record === undefined) throw new LograftError('CORRUPT', 'a half message has no record');
  return record;
}
