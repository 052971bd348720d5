/**
 * The records of the MQTT session topic. A record's value is a change as JSON, and a snapshot is
 * one JSON document, so these field names are a disk format.
 */
import { asBuffer } from '../../base/as-buffer.js';
import { LograftError } from '../../base/errors.js';
import type { TopicId, WallMs } from '../../base/units.js';
import type { CoordinatorRecord } from '../../coordinator/coordinator-log.js';
import type { OwnerProcess } from '../dispatcher-calls.js';
import type { Connect, SessionContent, SessionUpdate, Will } from './session-calls.js';

const KEY = Buffer.alloc(0);

export type Owner = {
  readonly ownerId: TopicId;
  readonly process: OwnerProcess;
  /** Of its last request that changed something. */
  readonly sequence: number;
};

export type Connection = {
  readonly ownerId: TopicId;
  readonly connectionId: number;
  /** Kept for a repeated request. */
  readonly isPresent: boolean;
  readonly will: Will | null;
};

export type SessionHead = {
  readonly clientId: string;
  readonly principal: string;
  logId: TopicId;
  /** Of its latest connection. Unique within the partition. */
  sessionEpoch: number;
  expiryMs: number;
  connection: Connection | null;
  /** Without a connection, when the session ends. */
  expiresAtMs: WallMs;
};

/** The will of a connection that has ended. */
export type PendingWill = Will & {
  readonly sessionEpoch: number;
  readonly principal: string;
  /** Unique among all wills. */
  readonly id: string;
  dueAtMs: WallMs;
  /** A snapshot below feature level 4 omits it. */
  readonly clientId?: string | undefined;
};

/** The wills that are being published, and the Mover's plan for them in base64. */
export type WillPlan = { readonly sessionEpochs: readonly number[]; readonly plan: string };

export type SessionChange =
  | (Connect & { readonly ownerId: TopicId; readonly atMs: WallMs })
  | (SessionUpdate & { readonly clientId: string; readonly atMs: WallMs })
  | { readonly kind: 'expire'; readonly clientId: string }
  | { readonly kind: 'will-sent'; readonly sessionEpoch: number }
  /** These two need feature level 4. */
  | ({ readonly kind: 'will-plan' } & WillPlan)
  | { readonly kind: 'will-plan-done' }
  | ({ readonly kind: 'owner' } & Owner)
  | { readonly kind: 'owner-gone'; readonly ownerId: TopicId };

export type SessionSnapshot = {
  readonly lastEpoch: number;
  readonly owners: readonly Owner[];
  readonly sessions: readonly (SessionHead & SessionContent)[];
  readonly wills: readonly PendingWill[];
  readonly willPlan?: WillPlan;
};

export function encodeSessionChange(change: SessionChange): CoordinatorRecord {
  return { key: KEY, value: Buffer.from(JSON.stringify(change)) };
}

export function parseSessionRecord<T>(bytes: Uint8Array | null): T {
  try {
    return JSON.parse(bytes === null ? '' : asBuffer(bytes).toString()) as T;
  } catch (cause) {
    throw new LograftError('CORRUPT', 'an MQTT session record is not JSON', undefined, { cause });
  }
}
