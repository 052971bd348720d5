/**
 * Maps between messages and records. The body is the value, each property is a text header of its
 * name, and the other fields are attributes or `jms-` headers. Any record maps to a message. Pure.
 */
import { isUtf8 } from 'node:buffer';
import { asBuffer } from '../../base/as-buffer.js';
import type { PartitionKey } from '../../base/partition-key.js';
import { printable } from '../../base/printable.js';
import type { WallMs } from '../../base/units.js';
import {
  DELIVER_AT_HEADER,
  DURATION_MS_MAX,
  GROUP_END_HEADER,
  GROUP_HEADER,
  headerText,
  ID_HEADER,
  lastHeader,
  MOVED_HEADER,
  PRIORITY_HEADER,
  TAG_HEADER,
  TTL_HEADER,
  ATTRIBUTE_BYTES_MAX,
} from '../../delivery/attributes.js';
import {
  nameOfKey,
  PUBSUB_TOPIC,
  SPARE_PUBSUB_TOPIC,
} from '../../delivery/filter/topic-patterns.js';
import {
  JMS_CORRELATION_ID_HEADER,
  JMS_DELIVERY_MODE_HEADER,
  JMS_DESTINATION_HEADER,
  JMS_EXPIRATION_HEADER,
  JMS_MESSAGE_ID_HEADER,
  JMS_PRIORITY_HEADER,
  JMS_REPLY_TO_HEADER,
  JMS_TIMESTAMP_HEADER,
  JMS_TYPE_HEADER,
  JMS_TYPES_HEADER,
  propertyTypesHeader,
  readJmsNumbers,
  readPropertyTypes,
} from '../../delivery/jms-headers.js';
import { readDeadLetter } from '../../delivery/moves/move-headers.js';
import type { RecordHeader } from '../../records/record-writer.js';
import type { LogRecord } from '../../records/records.js';
import { type Destination, formatDestination, parseDestination } from './destination.js';
import { DestinationError } from './destination-error.js';
import {
  BODY_KINDS,
  type BodyKind,
  type Message,
  PRIORITY_MAX,
  type Property,
  type ReceivedMessage,
} from './message.js';
import { propertyBytes, propertyOf } from './property-codec.js';
import { topicOf } from './topic-names.js';

/** Its presence marks a record that this mapping wrote. */
const BODY_HEADER = 'jms-body';
const USER_HEADER = 'jms-user';
/** The protocol's name, a colon, and its bytes. */
const EXTRAS_HEADER = 'jms-extras';
/** Identifies the sending client, for `noLocal`. */
export const SENDER_HEADER = 'jms-sender';
const SEQUENCE_HEADER = 'JMSXGroupSeq';
const KEY_PROPERTY = 'x-record-key';
const NON_PERSISTENT = 'NON_PERSISTENT';
export const EXPIRED_CAUSE = 'Message Expired';

const FIELD_HEADERS = new Set([
  BODY_HEADER,
  USER_HEADER,
  EXTRAS_HEADER,
  SENDER_HEADER,
  JMS_CORRELATION_ID_HEADER,
  JMS_DELIVERY_MODE_HEADER,
  JMS_DESTINATION_HEADER,
  JMS_EXPIRATION_HEADER,
  JMS_MESSAGE_ID_HEADER,
  JMS_PRIORITY_HEADER,
  JMS_REPLY_TO_HEADER,
  JMS_TIMESTAMP_HEADER,
  JMS_TYPE_HEADER,
  JMS_TYPES_HEADER,
]);
/** A client that forwards a message repeats these, but only the broker may state them. */
const IGNORED_PROPERTIES = new Set([SEQUENCE_HEADER, 'JMSXGroupID', 'JMSXUserID', 'amqp-user-id']);

const TEXT_TYPE = /^(\s*text\/|[^;]*[/+](json|xml)\s*(;|$))/i;
const BINARY_CHARACTER = /[^\P{Cc}\t\r\n]/u;

export type MessageRecord = {
  readonly key?: Uint8Array | null;
  readonly value: Uint8Array | null;
  readonly headers: readonly RecordHeader[];
};

export type Envelope = {
  readonly destination: Destination;
  readonly user: string | null;
  /** Set for a topic, whose name takes the record's key. */
  readonly sender: string | null;
  /** Selectors convert the properties of an untyped message, such as STOMP's. */
  readonly isTyped: boolean;
  readonly nowMs: WallMs;
  /** Null unless it is scheduled. */
  readonly dueAtMs: WallMs | null;
  /** A repeat of a scheduled message is a new message, and gets its id from its offset. */
  readonly isRepeat: boolean;
};

export type Provenance = PartitionKey & {
  /** The key is a topic's name, and no part of the message. */
  readonly isTopic: boolean;
};

/** Throws `invalid-message`. */
export function recordOf(message: Message, envelope: Envelope): MessageRecord {
  const { id, groupId, groupSequence, replyTo, extras } = message;
  const { destination, user, sender, isTyped, dueAtMs } = envelope;
  const headers: RecordHeader[] = [];
  const add = (key: string, value: string | number | null): void => {
    if (value !== null) headers.push({ key, value: Buffer.from(String(value)) });
  };
  const types: [string, string][] = [];
  let key: Uint8Array | null = null;
  for (const [name, property] of message.properties) {
    if (IGNORED_PROPERTIES.has(name)) continue;
    const value = propertyBytes(property);
    if (name === TAG_HEADER) checkAttribute(name, value?.length ?? 0);
    else if (isReserved(name)) refuse(`the property name '${printable(name)}' is reserved`);
    if (property.type !== 'string' && value !== null) types.push([name, property.type]);
    if (name === KEY_PROPERTY && value !== null && sender === null) key = value;
    else headers.push({ key: name, value });
  }
  if (types.length > 0 || (isTyped && headers.length > 0)) headers.push(propertyTypesHeader(types));
  add(BODY_HEADER, message.bodyKind);
  if (!envelope.isRepeat) {
    add(isAttribute(Buffer.byteLength(id)) ? ID_HEADER : JMS_MESSAGE_ID_HEADER, id);
  }
  add(PRIORITY_HEADER, Math.max(0, Math.min(Math.trunc(message.priority), PRIORITY_MAX)));
  add(JMS_DESTINATION_HEADER, formatDestination(destination));
  add(JMS_CORRELATION_ID_HEADER, message.correlationId);
  add(JMS_REPLY_TO_HEADER, replyTo && formatDestination(replyTo));
  add(JMS_TYPE_HEADER, message.type);
  add(JMS_DELIVERY_MODE_HEADER, message.isPersistent ? null : NON_PERSISTENT);
  add(JMS_TIMESTAMP_HEADER, message.timestampMs);
  add(TTL_HEADER, ttlOf(message, envelope));
  if (dueAtMs === null) add(JMS_EXPIRATION_HEADER, message.expiresAtMs || null);
  else if (sender === null) add(DELIVER_AT_HEADER, dueAtMs);
  if (groupId) {
    checkAttribute('JMSXGroupID', Buffer.byteLength(groupId));
    add(GROUP_HEADER, groupId);
    add(GROUP_END_HEADER, groupSequence < 0 ? 1 : null);
  }
  add(SEQUENCE_HEADER, groupSequence || null);
  add(USER_HEADER, user);
  add(SENDER_HEADER, sender);
  if (extras !== null) {
    const value = Buffer.concat([Buffer.from(`${extras.protocol}:`), extras.bytes]);
    headers.push({ key: EXTRAS_HEADER, value });
  }
  return { key, value: message.body, headers };
}

/** Never throws, whatever the record holds. */
export function messageOf(record: LogRecord, from: Provenance): ReceivedMessage {
  const { headers, value: body } = record;
  const fields = new Map<string, Uint8Array | null>();
  const properties = new Map<string, Property>();
  const types = readPropertyTypes(headers);
  for (const { key, value } of headers) {
    if (isReserved(key) || IGNORED_PROPERTIES.has(key)) fields.set(key, value);
    else if (key !== '') properties.set(key, propertyOf(value, types?.get(key)));
  }
  const text = (name: string): string | null => {
    const value = fields.get(name);
    return value ? asBuffer(value).toString() : null;
  };
  const amqpText = (name: string): string | null => {
    const property = properties.get(name);
    if (property?.type !== 'string' || fields.has(BODY_HEADER)) return null;
    properties.delete(name);
    return property.value;
  };
  const tag = text(TAG_HEADER);
  if (tag !== null) properties.set(TAG_HEADER, { type: 'string', value: tag });
  const deadLetter = fields.has(MOVED_HEADER) ? readDeadLetter(headers) : null;
  if (record.key !== null && !from.isTopic && !isSharedLog(deadLetter?.origin.topic)) {
    properties.set(KEY_PROPERTY, propertyOf(record.key, types?.get(KEY_PROPERTY)));
  }
  const { priority, timestamp, expiration } = readJmsNumbers(record);
  if (deadLetter !== null) {
    const { reason, detail } = deadLetter;
    const cause = detail ?? (reason === 'expired' ? EXPIRED_CAUSE : reason);
    properties.set('dlqDeliveryFailureCause', { type: 'string', value: cause });
    if (expiration > 0) {
      properties.set('originalExpiration', { type: 'long', value: BigInt(expiration) });
    }
  }
  const replyTo = text(JMS_REPLY_TO_HEADER) ?? amqpText('amqp-reply-to');
  const sequence = text(SEQUENCE_HEADER) ?? '';
  return {
    id: messageIdOf(record, from),
    bodyKind:
      BODY_KINDS.find((kind) => kind === text(BODY_HEADER)) ?? foreignBodyKind(body, properties),
    body,
    properties,
    correlationId: text(JMS_CORRELATION_ID_HEADER) ?? amqpText('amqp-correlation-id'),
    replyTo: replyTo ? parseDestination(replyTo, 'queue') : null,
    type: text(JMS_TYPE_HEADER) ?? amqpText('amqp-type'),
    groupId: text(GROUP_HEADER),
    groupSequence: /^-?\d{1,10}$/.test(sequence) ? Number(sequence) | 0 : 0,
    priority,
    timestampMs: timestamp,
    // A move removes the TTL, so that a dead letter waits to be read.
    expiresAtMs: fields.has(TTL_HEADER) ? expiration : 0,
    isPersistent: text(JMS_DELIVERY_MODE_HEADER) !== NON_PERSISTENT,
    extras: extrasOf(fields.get(EXTRAS_HEADER)),
    user: text(USER_HEADER) ?? text('amqp-user-id'),
    originalDestination: deadLetter && originOf(record, deadLetter.origin.topic),
  };
}

/** Another protocol's `lograft-id` need not be unique, so its record is named by its position. */
export function messageIdOf({ headers, offset }: LogRecord, from: PartitionKey): string {
  return (
    headerText(headers, JMS_MESSAGE_ID_HEADER) ??
    (lastHeader(headers, BODY_HEADER) && headerText(headers, ID_HEADER)) ??
    `ID:lograft-${from.topicId}-${from.partition}:1:1:1:${offset}`
  );
}

export function isExpired(record: LogRecord, nowMs: WallMs): boolean {
  if (lastHeader(record.headers, TTL_HEADER) === null) return false;
  const { expiration } = readJmsNumbers(record);
  return expiration !== 0 && expiration <= nowMs;
}

/** As in ActiveMQ, the time to live of a scheduled message runs from its due time. */
function ttlOf({ expiresAtMs, timestampMs }: Message, { nowMs, dueAtMs }: Envelope): number | null {
  if (expiresAtMs <= 0) return null;
  const fromMs = dueAtMs !== null && timestampMs > 0 ? timestampMs : nowMs;
  return Math.max(0, Math.min(Math.ceil(expiresAtMs - fromMs), DURATION_MS_MAX));
}

function isSharedLog(topic: string | undefined): boolean {
  return topic === PUBSUB_TOPIC || topic === SPARE_PUBSUB_TOPIC;
}

function originOf({ key, headers }: LogRecord, topic: string): Destination {
  const stated = headerText(headers, JMS_DESTINATION_HEADER);
  if (stated !== null) return parseDestination(stated, 'queue');
  return isSharedLog(topic) ? topicOf(nameOfKey(key)) : { kind: 'queue', name: topic };
}

/** A content type decides. Without one, UTF-8 without control characters is text. */
function foreignBodyKind(body: Uint8Array | null, properties: Map<string, Property>): BodyKind {
  if (body === null) return 'none';
  if (!isUtf8(body)) return 'bytes';
  const type = properties.get('content-type') ?? properties.get('Content-Type');
  if (type?.type === 'string') return TEXT_TYPE.test(type.value) ? 'text' : 'bytes';
  return BINARY_CHARACTER.test(asBuffer(body).toString()) ? 'bytes' : 'text';
}

function extrasOf(value: Uint8Array | null | undefined): Message['extras'] {
  const end = value?.indexOf(':'.charCodeAt(0)) ?? -1;
  if (!value || end === -1) return null;
  return { protocol: asBuffer(value).toString('utf8', 0, end), bytes: value.subarray(end + 1) };
}

function isReserved(name: string): boolean {
  return name.startsWith('lograft-') || FIELD_HEADERS.has(name);
}

function isAttribute(bytes: number): boolean {
  return bytes >= 1 && bytes <= ATTRIBUTE_BYTES_MAX;
}

function checkAttribute(name: string, bytes: number): void {
  if (!isAttribute(bytes)) refuse(`${name} must have 1 to ${ATTRIBUTE_BYTES_MAX} bytes`);
}

function refuse(problem: string): never {
  throw new DestinationError('invalid-message', problem);
}
