/** The index's row for one message. Every column is a non-negative integer, and 0 means none. */
import { sipHash128 } from '../../../base/siphash.js';
import type { LogRecord } from '../../../records/records.js';
import {
  dueTimeOf,
  GROUP_HEADER,
  ID_HEADER,
  lastHeader,
  readAttributes,
  TIME_MS_MAX,
} from '../../attributes.js';

export const OFFSET = 0;
export const ID_HASH = 1;
export const TIMESTAMP = 2;
export const DUE_AT = 3;
/** The TTL plus one. */
export const TTL = 4;
export const BYTES = 5;
export const PRIORITY = 6;
export const KEY_HASH = 7;
/** The producer id plus one, for a transactional record. */
export const PRODUCER = 8;
/** As in a message run. */
export const GROUP = 9;
export const ROW_WIDTH = 10;
/** Only in a sealed schedule: the bytes of this row and all later ones. */
export const BYTES_TO_END = 10;

/** Fixed, because key hashes are stored in replicated state. */
const SECRET = new Int32Array(4);
const digest = new Int32Array(4);

/** `producerId` is -1 outside a transaction. */
export function fillRow(row: Float64Array, record: LogRecord, producerId: number): void {
  const { key, headers } = record;
  const attributes = readAttributes(headers);
  const id = attributes.id === undefined ? null : lastHeader(headers, ID_HEADER);
  const group = attributes.group === undefined ? null : lastHeader(headers, GROUP_HEADER);
  const timestamp = record.timestamp > TIME_MS_MAX ? 0 : Math.max(record.timestamp, 0);
  row[OFFSET] = record.offset;
  row[ID_HASH] = id === null ? 0 : hashId(id);
  row[TIMESTAMP] = timestamp;
  row[DUE_AT] = dueTimeOf(attributes, timestamp);
  row[TTL] = (attributes.ttlMs ?? -1) + 1;
  row[BYTES] = messageBytes(record);
  row[PRIORITY] = attributes.priority ?? 0;
  row[KEY_HASH] = key === null ? 0 : hashKey(key);
  row[PRODUCER] = producerId + 1;
  row[GROUP] = group === null ? 0 : 2 * hashId(group) + (attributes.groupEnd ?? 0);
}

/** The size that counts against a length limit. */
export function messageBytes({ key, value, headers }: LogRecord): number {
  let bytes = (key?.length ?? 0) + (value?.length ?? 0);
  for (const header of headers) bytes += header.key.length + (header.value?.length ?? 0);
  return bytes;
}

/** 40 bits. */
export function hashId(id: Uint8Array): number {
  sipHash128(SECRET, id, 0, id.length, digest);
  return ((digest[0] as number) >>> 0) * 256 + ((digest[1] as number) & 255) || 1;
}

/** 31 bits. Keys that collide are ordered as one. */
export function hashKey(key: Uint8Array): number {
  return Math.floor(hashId(key) / 512) || 1;
}
