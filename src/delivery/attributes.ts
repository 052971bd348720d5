/**
 * The record headers that control a message's delivery, the same on every protocol. Numbers are
 * decimal text, and of repeated headers the last counts. Pure.
 *
 * lograft's own publish routes refuse an invalid value. Kafka's Produce does not look at headers,
 * so an invalid value in the log counts as absent, and the message is still delivered.
 */
import { asBuffer } from '../base/as-buffer.js';
import { LograftError } from '../base/errors.js';
import { mapKey } from '../base/map-key.js';
import type { WallMs } from '../base/units.js';
import { BYTES_PER_STEP } from '../base/work-budget.js';
import type { RecordHeader } from '../records/record-writer.js';

export const DELIVER_AT_HEADER = 'lograft-deliver-at';
/** Precedes the names of a message's own headers while it is held. Part of a disk format. */
export const HELD_HEADER_PREFIX = ':';
export const DELAY_HEADER = 'lograft-delay-ms';
export const PRIORITY_HEADER = 'lograft-priority';
export const TTL_HEADER = 'lograft-ttl-ms';
export const TAG_HEADER = 'lograft-tag';
export const ID_HEADER = 'lograft-id';
/** The messages of a group go to one consumer, until one of them ends the group. */
export const GROUP_HEADER = 'lograft-group';
export const GROUP_END_HEADER = 'lograft-group-end';
/** Marks a copy that the broker wrote, such as a dead letter. Deduplication ignores it. */
export const MOVED_HEADER = 'lograft-moved';

export const PRIORITY_MAX = 255;
/** The end of the year 9999, so a time in microseconds is invalid. */
export const TIME_MS_MAX = 253_402_300_799_999;
export const DURATION_MS_MAX = 10 * 365 * 86_400_000;
export const ATTRIBUTE_BYTES_MAX = 256;
const DIGITS_MAX = 20;
const HEADER_SCANS_MAX = 16;

export type Attributes = {
  readonly deliverAtMs?: WallMs | undefined;
  /** Runs from the record's timestamp. */
  readonly delayMs?: number | undefined;
  readonly priority?: number | undefined;
  readonly ttlMs?: number | undefined;
  readonly tag?: string | undefined;
  readonly id?: string | undefined;
  readonly group?: string | undefined;
  /** 1 ends the group. */
  readonly groupEnd?: number | undefined;
};

/** The bounds apply to a number's value, or to the bytes of a text. */
type Rule = { field: keyof Attributes; isText: boolean; min: number; max: number };

const RULES: ReadonlyMap<string, Rule> = new Map([
  [DELIVER_AT_HEADER, { field: 'deliverAtMs', isText: false, min: 0, max: TIME_MS_MAX }],
  [DELAY_HEADER, { field: 'delayMs', isText: false, min: 0, max: DURATION_MS_MAX }],
  [PRIORITY_HEADER, { field: 'priority', isText: false, min: 0, max: PRIORITY_MAX }],
  [TTL_HEADER, { field: 'ttlMs', isText: false, min: 0, max: DURATION_MS_MAX }],
  [TAG_HEADER, { field: 'tag', isText: true, min: 1, max: ATTRIBUTE_BYTES_MAX }],
  [ID_HEADER, { field: 'id', isText: true, min: 1, max: ATTRIBUTE_BYTES_MAX }],
  [GROUP_HEADER, { field: 'group', isText: true, min: 1, max: ATTRIBUTE_BYTES_MAX }],
  [GROUP_END_HEADER, { field: 'groupEnd', isText: false, min: 0, max: 1 }],
]);

/** The valid attributes of a stored record. */
export function readAttributes(headers: readonly RecordHeader[]): Attributes {
  const attributes: Record<string, number | string | undefined> = {};
  for (const { key, value } of headers) {
    const rule = RULES.get(key);
    if (rule !== undefined) attributes[rule.field] = parseValue(rule, value);
  }
  return attributes;
}

/** 0 without a delay. If a record has both a delay and a time, the later one applies. */
export function dueTimeOf({ deliverAtMs = 0, delayMs = 0 }: Attributes, timestamp: WallMs): WallMs {
  return Math.max(deliverAtMs, delayMs > 0 && timestamp > 0 ? timestamp + delayMs : 0);
}

/** Encodes attributes. Throws INVALID_REQUEST. */
export function attributeHeaders(attributes: Attributes): RecordHeader[] {
  const headers = [...RULES].flatMap(([key, { field }]) => {
    const value = attributes[field];
    return value === undefined ? [] : [{ key, value: Buffer.from(String(value)) }];
  });
  checkPublishHeaders(headers);
  return headers;
}

/** Throws INVALID_REQUEST for an invalid or repeated attribute, or another `lograft-` header. */
export function checkPublishHeaders(headers: readonly RecordHeader[]): void {
  const seen: string[] = [];
  for (const { key, value } of headers) {
    if (!key.startsWith('lograft-')) continue;
    const rule = RULES.get(key);
    if (rule === undefined) {
      const name = JSON.stringify(key.slice(0, ATTRIBUTE_BYTES_MAX));
      refuse(`header ${name} is reserved; the attributes are ${[...RULES.keys()].join(', ')}`);
    }
    if (seen.includes(key)) refuse(`${rule.field} (${key}) is given twice`);
    seen.push(key);
    if (parseValue(rule, value) !== undefined) continue;
    const range = `${rule.min} to ${rule.max}`;
    const expected = rule.isText ? `have ${range} bytes` : `be an integer from ${range}`;
    refuse(`${rule.field} (${key}) must ${expected}`);
  }
  if (seen.includes(DELAY_HEADER) && seen.includes(DELIVER_AT_HEADER)) {
    refuse('a message may have a delay or a delivery time, but not both');
  }
}

/** Of repeated headers the last counts, as in Kafka's `lastHeader`. */
export function lastHeader(headers: readonly RecordHeader[], name: string): Uint8Array | null {
  return headers.findLast(({ key }) => key === name)?.value ?? null;
}

export function headerText(headers: readonly RecordHeader[], name: string): string | null {
  const value = lastHeader(headers, name);
  return value === null ? null : asBuffer(value).toString();
}

/** {@link headerText} for any number of names: after a few scans it indexes the headers. */
export function headerReader(headers: readonly RecordHeader[]): (name: string) => string | null {
  let scanCount = 0;
  let index: Map<string, Uint8Array | null> | undefined;
  return (name) => {
    if (scanCount++ < HEADER_SCANS_MAX) return headerText(headers, name);
    index ??= new Map(headers.map(({ key, value }) => [mapKey(key), value]));
    const value = index.get(mapKey(name));
    return value ? asBuffer(value).toString() : null;
  };
}

/** The work of searching and decoding the headers once. */
export function readStepsOf(headers: readonly RecordHeader[]): number {
  let bytes = 0;
  for (const { key, value } of headers) bytes += key.length + (value?.length ?? 0);
  return headers.length + bytes / BYTES_PER_STEP;
}

function parseValue(rule: Rule, value: Uint8Array | null): number | string | undefined {
  const { isText, min, max } = rule;
  if (value === null || value.length > (isText ? max : DIGITS_MAX)) return undefined;
  const text = asBuffer(value).toString();
  if (isText) return value.length >= min ? text : undefined;
  const number = Number(text);
  return /^\d+$/.test(text) && number >= min && number <= max ? number : undefined;
}

function refuse(message: string): never {
  throw new LograftError('INVALID_REQUEST', message);
}
