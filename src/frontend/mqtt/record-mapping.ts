/**
 * Between an MQTT message and a record. The payload is the value, user properties are headers in
 * their order, and each other property has a header of its own. Pure.
 */
import { isUtf8 } from 'node:buffer';
import { asBuffer } from '../../base/as-buffer.js';
import type { WallMs } from '../../base/units.js';
import {
  checkPublishHeaders,
  DURATION_MS_MAX,
  TTL_HEADER,
  lastHeader,
} from '../../delivery/attributes.js';
import { nameError } from '../../delivery/filter/topic-patterns.js';
import { JMS_CORRELATION_ID_HEADER } from '../../delivery/jms-headers.js';
import type { RecordHeader } from '../../records/record-writer.js';
import type { LogRecord } from '../../records/records.js';
import { SESSION_HEADERS } from '../../service/mqtt/session-headers.js';
import { type Content, encodeProperties } from './codec/encode-publish.js';
import type { Message, Version } from './codec/packets.js';
import { NO_PROPERTIES } from './codec/properties.js';
import { isValidString, STRING_BYTES_MAX } from './codec/reader.js';
import { MqttError } from './codec/reasons.js';

const FORMAT_HEADER = 'mqtt-payload-format';
const FIELD_HEADERS = {
  contentType: 'mqtt-content-type',
  responseTopic: 'mqtt-response-topic',
  correlationData: 'mqtt-correlation-data',
} as const;
/** A queue message's key. In the shared log, the key is the topic name. */
const KEY_PROPERTY = 'x-record-key';
const RESERVED = new Set([...SESSION_HEADERS, FORMAT_HEADER, ...Object.values(FIELD_HEADERS)]);

const EMPTY = Buffer.alloc(0);
const NO_HEADERS: readonly RecordHeader[] = [];
const FORMATS = [Buffer.from('0'), Buffer.from('1')] as const;

/** Throws MqttError or LograftError. */
export function headersOf({ properties, payload }: Message): readonly RecordHeader[] {
  if (properties === NO_PROPERTIES) return NO_HEADERS;
  const { payloadFormat, messageExpirySeconds, user = NO_HEADERS } = properties;
  const reserved = user.find(({ key }) => RESERVED.has(key));
  if (reserved !== undefined) {
    const problem = `the user property ${reserved.key} is reserved`;
    throw new MqttError('IMPLEMENTATION_SPECIFIC_ERROR', problem);
  }
  if (payloadFormat === 1 && !isUtf8(payload)) {
    throw new MqttError('PAYLOAD_FORMAT_INVALID', 'the payload is not UTF-8');
  }
  const headers = [...user];
  if (payloadFormat !== undefined) {
    headers.push({ key: FORMAT_HEADER, value: FORMATS[payloadFormat as 0 | 1] });
  }
  for (const [field, key] of Object.entries(FIELD_HEADERS)) {
    const value = properties[field as keyof typeof FIELD_HEADERS];
    if (value !== undefined) headers.push({ key, value });
  }
  if (messageExpirySeconds !== undefined) {
    // With a TTL of 0, not even a connected subscriber would get the message.
    const ttlMs = Math.min(1_000 * Math.max(1, messageExpirySeconds), DURATION_MS_MAX);
    headers.push({ key: TTL_HEADER, value: Buffer.from(String(ttlMs)) });
  }
  checkPublishHeaders(headers);
  return headers;
}

export function queueRecordOf(value: Uint8Array, headers: readonly RecordHeader[]) {
  const key = lastHeader(headers, KEY_PROPERTY);
  return { key, value, headers: headers.filter((header) => header.key !== KEY_PROPERTY) };
}

/** Takes a record of any protocol, and leaves out the headers that MQTT cannot carry. */
export function contentOf(
  topic: string,
  record: Pick<LogRecord, 'value' | 'headers'>,
  version: Version,
  queueKey: Uint8Array | null = null,
): Content {
  const { value, headers } = record;
  const all = queueKey === null ? headers : [...headers, { key: KEY_PROPERTY, value: queueKey }];
  const properties = version === 5 ? propertiesOf(all) : EMPTY;
  return { topic: Buffer.from(topic), properties, payload: value ?? EMPTY };
}

/** What is left of the Message Expiry Interval [MQTT-3.3.2-6]. */
export function secondsUntil(expiresAtMs: WallMs, nowMs: WallMs): number {
  return Math.min(Math.max(0, Math.ceil((expiresAtMs - nowMs) / 1_000)), 0xffff_ffff);
}

function propertiesOf(headers: readonly RecordHeader[]): Buffer {
  const find = (name: string, isValid = isValidString): Buffer | undefined => {
    const value = lastHeader(headers, name);
    return value && isValid(value) ? asBuffer(value) : undefined;
  };
  const isFromMqtt = headers.some(({ key }) => RESERVED.has(key));
  const foreign = (name: string) => (isFromMqtt ? undefined : find(name));
  const format = find(FORMAT_HEADER)?.toString();
  return encodeProperties({
    payloadFormat: format === '0' || format === '1' ? Number(format) : undefined,
    contentType: find(FIELD_HEADERS.contentType) ?? foreign('content-type'),
    responseTopic: find(FIELD_HEADERS.responseTopic, isTopicName),
    correlationData:
      find(FIELD_HEADERS.correlationData, ({ length }) => length <= STRING_BYTES_MAX) ??
      foreign(JMS_CORRELATION_ID_HEADER),
    user: headers.filter(({ key, value }) => {
      if (RESERVED.has(key) || key === TTL_HEADER) return false;
      if (!isFromMqtt && key.startsWith('jms-')) return false;
      return isValidString(Buffer.from(key)) && isValidString(value ?? EMPTY);
    }),
  });
}

function isTopicName(bytes: Uint8Array): boolean {
  return isValidString(bytes) && nameError(asBuffer(bytes).toString()) === null;
}
