/** Between STOMP's frames and the message of ActiveMQ's protocols. Pure. */
import { isUtf8 } from 'node:buffer';
import type { WallMs } from '../../base/units.js';
import type { Received } from '../../service/destinations/consumer-types.js';
import {
  type BodyKind,
  DEFAULT_PRIORITY,
  type Message,
  PRIORITY_MAX,
  type Property,
  propertyText,
} from '../../service/destinations/message.js';
import { type Frame, NO_BODY, ProtocolError, quoted } from './codec/frame.js';
import { flagHeader, integerHeader } from './codec/headers.js';
import { type DestinationNames, hasPrefix } from './destination-names.js';

/** Only the broker sets these in a MESSAGE. */
const BROKER_HEADERS = [
  ...['destination', 'message-id', 'subscription', 'ack', 'content-length', 'redelivered'],
  ...['persistent', 'original-destination', 'amq-msg-type', 'JMSXUserID'],
];
const NOT_PROPERTIES = new Set([
  ...BROKER_HEADERS,
  ...['receipt', 'transaction', 'correlation-id', 'type', 'priority', 'timestamp', 'expires'],
  ...['JMSXGroupID', 'JMSXGroupSeq'],
]);
/** Some clients ignore the case of a name, and white space in it. */
const normalized = (name: string) => name.replace(/[\s\p{Cc}]/gu, '').toLowerCase();
const PROTECTED = new Set(['', ...BROKER_HEADERS.map(normalized)]);
const GROUP_SEQUENCE_MAX = 2 ** 31 - 1;

/** Throws ProtocolError. */
export function messageOf(
  send: Frame,
  id: string,
  nowMs: WallMs,
  names: DestinationNames,
): Message {
  const { headers, body } = send;
  const replyText = headers.get('reply-to');
  const replyTo = replyText !== undefined && hasPrefix(replyText) ? names.parse(replyText) : null;
  const properties = new Map<string, Property>();
  for (const [name, value] of headers) {
    if (NOT_PROPERTIES.has(name) || (name === 'reply-to' && replyTo !== null)) continue;
    properties.set(name, { type: 'string', value });
  }
  const priority = integerHeader(headers, 'priority', -Infinity) ?? DEFAULT_PRIORITY;
  const groupSequence = integerHeader(headers, 'JMSXGroupSeq', -Infinity) ?? 0;
  return {
    id,
    bodyKind: bodyKindOf(send),
    body,
    properties,
    correlationId: headers.get('correlation-id') ?? null,
    replyTo,
    type: headers.get('type') ?? null,
    groupId: headers.get('JMSXGroupID') ?? null,
    groupSequence: Math.max(-1, Math.min(groupSequence, GROUP_SEQUENCE_MAX)),
    priority: Math.max(0, Math.min(priority, PRIORITY_MAX)),
    timestampMs: integerHeader(headers, 'timestamp') ?? Math.round(nowMs),
    expiresAtMs: integerHeader(headers, 'expires') ?? 0,
    isPersistent: flagHeader(headers, 'persistent'),
    extras: null,
  };
}

/** Adds the message's headers to those of its subscription. */
export function messageFrame(
  { message, destination, redeliveryCount }: Received,
  headers: Map<string, string>,
  names: DestinationNames,
): Frame {
  const { bodyKind, replyTo, originalDestination } = message;
  const body = message.body ?? NO_BODY;
  const set = (name: string, value: string | null) => value === null || headers.set(name, value);
  const isText = bodyKind === 'none' || (bodyKind === 'text' && !body.includes(0));
  set('destination', names.format(destination));
  set('message-id', message.id);
  if (!isText) set('content-length', String(body.length));
  if (!isText && bodyKind !== 'bytes') set('amq-msg-type', bodyKind);
  if (redeliveryCount > 0) set('redelivered', 'true');
  if (message.isPersistent) set('persistent', 'true');
  set('priority', String(message.priority));
  set('timestamp', String(message.timestampMs));
  set('expires', String(message.expiresAtMs));
  set('correlation-id', message.correlationId);
  set('type', message.type);
  set('reply-to', replyTo && names.format(replyTo));
  set('original-destination', originalDestination && names.format(originalDestination));
  set('JMSXUserID', message.user);
  set('JMSXGroupID', message.groupId);
  if (message.groupSequence !== 0) set('JMSXGroupSeq', String(message.groupSequence));
  for (const [name, property] of message.properties) {
    if (!PROTECTED.has(normalized(name))) set(name, propertyText(property));
  }
  return { command: 'MESSAGE', headers, body };
}

/** As in ActiveMQ, `content-length` makes a BytesMessage, unless `amq-msg-type` says otherwise. */
function bodyKindOf({ headers, body }: Frame): BodyKind {
  const kind =
    headers.get('amq-msg-type')?.toLowerCase() ??
    (headers.has('content-length') ? 'bytes' : 'text');
  if (kind === 'bytes') return kind;
  if (kind === 'text') return isUtf8(body) ? 'text' : 'bytes';
  throw new ProtocolError(`amq-msg-type must be 'text' or 'bytes', not ${quoted(kind)}`);
}
