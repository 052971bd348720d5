/**
 * The record headers that hold a JMS message's header fields and the types of its properties. All
 * values are text, so that every protocol can read and write them. Pure.
 */
import { isRecord } from '../base/checks.js';
import type { RecordHeader } from '../records/record-writer.js';
import type { LogRecord } from '../records/records.js';
import { dueTimeOf, headerText, readAttributes } from './attributes.js';

export const JMS_MESSAGE_ID_HEADER = 'jms-message-id';
export const JMS_CORRELATION_ID_HEADER = 'jms-correlation-id';
export const JMS_TYPE_HEADER = 'jms-type';
/** Both in ActiveMQ's form: `queue://a.b`, `topic://a.b`, `temp-queue://ID`. */
export const JMS_REPLY_TO_HEADER = 'jms-reply-to';
export const JMS_DESTINATION_HEADER = 'jms-destination';
/** `NON_PERSISTENT`. Any other message is persistent. */
export const JMS_DELIVERY_MODE_HEADER = 'jms-delivery-mode';
/** These are needed only where they differ from what {@link readJmsNumbers} derives. */
export const JMS_PRIORITY_HEADER = 'jms-priority';
export const JMS_TIMESTAMP_HEADER = 'jms-timestamp';
export const JMS_EXPIRATION_HEADER = 'jms-expiration';
/**
 * A JSON object with the type of each property that is not a string: `{"weight":"long"}`. Without
 * this header the properties are untyped, and a selector converts them as needed.
 */
export const JMS_TYPES_HEADER = 'jms-types';

const PRIORITY_DEFAULT = 4;
const PRIORITY_MAX = 9;

export type PropertyType = 'boolean' | 'byte' | 'short' | 'int' | 'long' | 'float' | 'double';

/** `expiration` is 0 for a message that never expires. */
export type JmsNumbers = {
  readonly priority: number;
  readonly timestamp: number;
  readonly expiration: number;
};

/** Type names other than {@link PropertyType} are kept. A selector treats those as strings. */
export function propertyTypesHeader(types: Iterable<readonly [string, string]>): RecordHeader {
  return { key: JMS_TYPES_HEADER, value: Buffer.from(JSON.stringify(Object.fromEntries(types))) };
}

/** Null if the properties are untyped. An invalid header counts as absent. */
export function readPropertyTypes(headers: readonly RecordHeader[]): Map<string, string> | null {
  const text = headerText(headers, JMS_TYPES_HEADER);
  if (text === null) return null;
  try {
    const types: unknown = JSON.parse(text);
    if (!isRecord(types)) return null;
    const entries = Object.entries(types);
    return new Map(
      entries.filter((entry): entry is [string, string] => typeof entry[1] === 'string'),
    );
  } catch {
    return null;
  }
}

/** Where a header is missing or invalid, the record's timestamp and attributes apply. */
export function readJmsNumbers(record: Pick<LogRecord, 'timestamp' | 'headers'>): JmsNumbers {
  const { headers } = record;
  const timestamp = Math.max(0, record.timestamp);
  const attributes = readAttributes(headers);
  const { priority = PRIORITY_DEFAULT, ttlMs } = attributes;
  const dueAtMs = Math.max(timestamp, dueTimeOf(attributes, timestamp));
  const stated = (name: string): number | null => {
    const text = headerText(headers, name) ?? '';
    return /^\d{1,16}$/.test(text) ? Number(text) : null;
  };
  return {
    priority: Math.min(stated(JMS_PRIORITY_HEADER) ?? priority, PRIORITY_MAX),
    timestamp: stated(JMS_TIMESTAMP_HEADER) ?? timestamp,
    expiration: stated(JMS_EXPIRATION_HEADER) ?? (ttlMs === undefined ? 0 : dueAtMs + ttlMs),
  };
}
