/**
 * Maps between AMQP messages and records. The body is the value. The envelope header holds the
 * rest exactly, for AMQP consumers, and further headers repeat it as text for other protocols. A
 * record without a valid envelope is mapped from its text headers. Pure.
 */
import { isUtf8 } from 'node:buffer';
import { asBuffer } from '../../base/as-buffer.js';
import {
  checkPublishHeaders,
  DELAY_HEADER,
  DELIVER_AT_HEADER,
  ID_HEADER,
  lastHeader,
  MOVED_HEADER,
  PRIORITY_HEADER,
  readAttributes,
  TAG_HEADER,
  TTL_HEADER,
} from '../../delivery/attributes.js';
import { encodeField, type FieldValue } from '../../protocol/amqp/field-table.js';
import { fieldToJson, longField } from '../../protocol/amqp/field-values.js';
import { encodeProperties, type Properties } from '../../protocol/amqp/properties.js';
import { SHORT_STRING_BYTES_MAX } from '../../protocol/amqp/short-string.js';
import type { RecordHeader } from '../../records/record-writer.js';
import type { LogRecord } from '../../records/records.js';
import { decodeEnvelope, encodeEnvelope } from './envelope.js';
import { type AmqpMessage, ttlOf, withProperties } from './message.js';

export const ENVELOPE_HEADER = 'lograft-amqp';
const KEY_HEADER = 'x-record-key';
const OMITTED_HEADER = 'x-omitted-headers';

/** Headers that stand for a property in both directions. */
const TEXT_PROPERTIES = new Map<string, keyof Properties>([
  ['content-type', 'contentType'],
  ['content-encoding', 'contentEncoding'],
  ['amqp-correlation-id', 'correlationId'],
  ['amqp-reply-to', 'replyTo'],
  ['amqp-message-id', 'messageId'],
  ['amqp-type', 'type'],
  ['amqp-app-id', 'appId'],
]);
/** Iterating the map would allocate a pair per property and message. */
const TEXT_PROPERTY_LIST = Array.from(TEXT_PROPERTIES, ([key, property]) => ({ key, property }));
/** A consumer that publishes a message again must not have it delayed or deduplicated by these. */
const SPENT_ATTRIBUTES = [DELAY_HEADER, DELIVER_AT_HEADER, ID_HEADER, PRIORITY_HEADER, TTL_HEADER];
const ATTRIBUTES = [...SPENT_ATTRIBUTES, TAG_HEADER];
const HIDDEN_HEADERS = new Set([...SPENT_ATTRIBUTES, ENVELOPE_HEADER, MOVED_HEADER]);
/** Clients cast these to arrays, and fail on text. */
const ARRAY_HEADERS = new Set(['CC', 'BCC', 'x-death']);

/** The frame's header and end, the class, the weight and the body size. */
const HEADER_FRAME_OVERHEAD_BYTES = 20;
const PERSISTENT = 2;
const EMPTY_BODY = Buffer.alloc(0);

export function recordHeadersOf(message: AmqpMessage): RecordHeader[] {
  const { exchange, routingKey, properties } = message;
  const headers: RecordHeader[] = [];
  const add = (key: string, value: unknown): void => {
    if (value !== undefined) headers.push({ key, value: Buffer.from(String(value)) });
  };
  for (const [key, value] of properties.headers ?? []) {
    const isReserved = key.startsWith('lograft-') || key === 'amqp-user-id' || key === KEY_HEADER;
    if (!isReserved) headers.push({ key, value: bytesOf(value) });
  }
  for (const { key, property } of TEXT_PROPERTY_LIST) add(key, properties[property]);
  add('amqp-timestamp', properties.timestamp);
  add('amqp-user-id', properties.userId);
  if (exchange !== '') {
    add('amqp-exchange', exchange);
    add('amqp-routing-key', routingKey);
  }
  add(PRIORITY_HEADER, properties.priority || undefined);
  add(TTL_HEADER, ttlOf(properties));
  headers.push({ key: ENVELOPE_HEADER, value: encodeEnvelope(message) });
  return headers;
}

export function recordKeyOf({ headers }: Properties): Buffer | null {
  const field = headers?.get(KEY_HEADER);
  return field === undefined ? null : bytesOf(field);
}

/** The attributes that a publisher has set as headers. Throws INVALID_REQUEST. */
export function requestedAttributes({ headers }: Properties): RecordHeader[] {
  const attributes: RecordHeader[] = [];
  if (headers === undefined) return attributes;
  for (const key of ATTRIBUTES) {
    const value = headers.get(key);
    if (value !== undefined) attributes.push({ key, value: bytesOf(value) });
  }
  checkPublishHeaders(attributes);
  return attributes;
}

/** Never throws, whatever the record holds. */
export function messageOf(record: Omit<LogRecord, 'offset'>, queueName: string): AmqpMessage {
  const body = record.value === null ? EMPTY_BODY : asBuffer(record.value);
  const envelope = lastHeader(record.headers, ENVELOPE_HEADER);
  const message = envelope && decodeEnvelope(asBuffer(envelope), body);
  if (message !== null) return message;
  const properties = propertiesOf(record);
  const rawProperties = encodeProperties(properties);
  return { exchange: '', routingKey: queueName, bcc: [], properties, rawProperties, body };
}

/**
 * Properties cannot span frames, and clients disconnect on an oversized frame, so one message could
 * stop every consumer. This omits its largest headers instead, and says how many.
 */
export function fitToFrame(message: AmqpMessage, frameMax: number): AmqpMessage {
  const bytesMax = frameMax - HEADER_FRAME_OVERHEAD_BYTES;
  if (message.rawProperties.length <= bytesMax) return message;
  const headers = new Map(message.properties.headers);
  const properties = { ...message.properties, headers };
  const sizes = [...headers]
    .filter(([name]) => name !== OMITTED_HEADER)
    .map(([name, value]) => ({ name, bytes: 1 + name.length + encodeField(value).length }))
    .sort((a, b) => b.bytes - a.bytes);
  headers.set(OMITTED_HEADER, longField(0));
  let excess = encodeProperties(properties).length - bytesMax;
  let count = 0;
  for (const { name, bytes } of sizes) {
    if (excess <= 0) break;
    headers.delete(name);
    excess -= bytes;
    count++;
  }
  headers.set(OMITTED_HEADER, longField(count));
  return withProperties(message, properties);
}

function bytesOf(field: FieldValue): Buffer | null {
  if (field.type === 'S' || field.type === 'x' || field.type === 'V') return field.value;
  const isScalar = typeof field.value !== 'object';
  return Buffer.from(isScalar ? String(field.value) : JSON.stringify(fieldToJson(field)));
}

function propertiesOf(record: Omit<LogRecord, 'offset'>): Properties {
  const { id, priority, ttlMs } = readAttributes(record.headers);
  const texts: Record<string, string> = {};
  const headers = new Map<string, FieldValue>();
  for (const { key, value } of record.headers) {
    if (HIDDEN_HEADERS.has(key) || ARRAY_HEADERS.has(key) || !isShort(key)) continue;
    const property = TEXT_PROPERTIES.get(key.toLowerCase());
    const field = fieldOf(value);
    if (property !== undefined && field.type === 'S' && isShort(field.value)) {
      texts[property] = field.value.toString();
    } else headers.set(key, field);
  }
  if (record.key !== null) headers.set(KEY_HEADER, fieldOf(record.key));
  const { timestamp } = record;
  return {
    headers,
    deliveryMode: PERSISTENT,
    priority,
    expiration: ttlMs?.toString(),
    messageId: id !== undefined && isShort(id) ? id : undefined,
    timestamp: timestamp > 0 ? BigInt(Math.floor(timestamp / 1_000)) : undefined,
    ...texts,
  };
}

function fieldOf(bytes: Uint8Array | null): FieldValue {
  if (bytes === null) return { type: 'V', value: null };
  return { type: isUtf8(bytes) ? 'S' : 'x', value: asBuffer(bytes) };
}

function isShort(text: string | Buffer): boolean {
  return Buffer.byteLength(text) <= SHORT_STRING_BYTES_MAX;
}
