/**
 * Between OpenWire's messages and those of `service.destinations`. The extras of a message are a
 * map of what the shared model would lose. Anything that another protocol wrote can be delivered.
 */
import { asBuffer } from '../../base/as-buffer.js';
import type { Received } from '../../service/destinations/consumer-types.js';
import type { Destination, DestinationKind } from '../../service/destinations/destination.js';
import { DestinationError } from '../../service/destinations/destination-error.js';
import {
  type BodyKind,
  type Message,
  PRIORITY_MAX,
  type Property,
} from '../../service/destinations/message.js';
import { SHARED_BYTES_MIN } from '../socket-output.js';
import { inflate, toBody, toContent } from './body-mapping.js';
import { MalformedError } from './codec/malformed-error.js';
import {
  decodeMap,
  decodeStream,
  encodeMap,
  encodeStream,
  type Primitive,
  type PrimitiveMap,
} from './codec/primitives.js';
import type { Draft, KindOf, Structure, WireMessage } from './codec/structures.js';
import { isReadableName, readableName } from './destination-names.js';
import { required, unsupported } from './errors.js';

const PROTOCOL = 'openwire';
const DESTINATION_KINDS = {
  queue: 'Queue',
  topic: 'Topic',
  'temp-queue': 'TempQueue',
  'temp-topic': 'TempTopic',
} as const satisfies Record<DestinationKind, KindOf<'destination'>>;
const MESSAGE_KINDS = {
  none: 'Message',
  text: 'TextMessage',
  bytes: 'BytesMessage',
  map: 'MapMessage',
  stream: 'StreamMessage',
  object: 'ObjectMessage',
} as const satisfies Record<BodyKind, KindOf<'message'>>;
const DESTINATION_KIND_OF = invert(DESTINATION_KINDS);
const BODY_KIND_OF = invert(MESSAGE_KINDS);

const TEXT_FIELDS = ['correlationId', 'type', 'groupId'] as const;
const LONE_SURROGATE = /\p{Cs}/u;
/** Connection, session, producer and sequence. */
const MESSAGE_ID = /^(ID:.*):(0|-?[1-9]\d{0,14}):(0|-?[1-9]\d{0,14}):(0|[1-9]\d{0,14})$/;
const NOTHING: ReadonlyMap<string, never> = new Map<string, never>();

/** By a record's value, so that all consumers of a topic share one conversion. */
const largeContents = new WeakMap<Uint8Array, Buffer>();

export function toDestination(wire: Structure<KindOf<'destination'>> | null): Destination {
  const { kind, name } = required(wire, 'destination');
  return { kind: DESTINATION_KIND_OF[kind], name: required(name, 'destination name') };
}

export function fromDestination({ kind, name }: Destination): Draft<KindOf<'destination'>> {
  return { kind: DESTINATION_KINDS[kind], name: readableName(name) };
}

export function formatMessageId({ producerId, producerSequence }: Structure<'MessageId'>): string {
  const { connectionId, sessionId, value } = required(producerId, 'producer id');
  return `${connectionId}:${sessionId}:${value}:${producerSequence}`;
}

/** Clients detect duplicates by producer and sequence, so an id of another form is a producer. */
export function parseMessageId(id: string, brokerSequence: number): Draft<'MessageId'> {
  const [match, connectionId = id, session = 0, producer = 0, sequence = 0] =
    MESSAGE_ID.exec(id) ?? [];
  const [sessionId, value] = [Number(session), Number(producer)];
  return {
    kind: 'MessageId',
    text: match === undefined ? id : null,
    producerId: { kind: 'ProducerId', connectionId, sessionId, value },
    producerSequence: Number(sequence),
    brokerSequence,
  };
}

/** Throws DestinationError, or MalformedError if the id is missing. */
export function toMessage(wire: WireMessage): Message {
  if (wire.kind === 'BlobMessage') throw unsupported('blob messages');
  const id = formatMessageId(required(wire.messageId, 'message id'));
  const bodyKind = BODY_KIND_OF[wire.kind];
  const extras = new Map<string, Primitive>();
  for (const name of TEXT_FIELDS) {
    const value = wire[name];
    if (value !== null && LONE_SURROGATE.test(value)) extras.set(name, { type: 'string', value });
  }
  try {
    const { content, isCompressed, properties } = wire;
    const plain = content !== null && isCompressed ? inflate(bodyKind, content) : content;
    const body = plain === null ? null : toBody(bodyKind, plain, extras);
    return {
      id,
      bodyKind,
      body,
      properties: properties === null ? NOTHING : toProperties(decodeMap(properties)),
      correlationId: wire.correlationId,
      replyTo: wire.replyTo === null ? null : toDestination(wire.replyTo),
      type: wire.type,
      groupId: wire.groupId,
      groupSequence: wire.groupSequence,
      priority: clamp(wire.priority, PRIORITY_MAX),
      timestampMs: clamp(wire.timestamp, Number.MAX_SAFE_INTEGER),
      expiresAtMs: clamp(wire.expiration, Number.MAX_SAFE_INTEGER),
      isPersistent: wire.isPersistent,
      extras: extras.size > 0 ? { protocol: PROTOCOL, bytes: encodeMap(extras, 'modified') } : null,
    };
  } catch (error) {
    if (!(error instanceof MalformedError)) throw error;
    throw new DestinationError('invalid-message', `the message is malformed: ${error.message}`);
  }
}

export function fromMessage(received: Received, brokerSequence: number): Draft<KindOf<'message'>> {
  const { message } = received;
  const { bodyKind, replyTo, originalDestination, properties } = message;
  const extras = extrasOf(message);
  const body = message.body === null ? null : asBuffer(message.body);
  const content = message.body === null ? null : contentOf(bodyKind, message.body, extras);
  const messageId = parseMessageId(message.id, brokerSequence);
  return {
    kind: content === undefined ? 'BytesMessage' : MESSAGE_KINDS[bodyKind],
    producerId: messageId.producerId ?? null,
    destination: fromDestination(received.destination),
    originalDestination: originalDestination && fromDestination(originalDestination),
    messageId,
    groupId: exactText(extras, 'groupId') ?? message.groupId,
    groupSequence: message.groupSequence,
    correlationId: exactText(extras, 'correlationId') ?? message.correlationId,
    isPersistent: message.isPersistent,
    expiration: message.expiresAtMs,
    priority: message.priority,
    // A reply to an escaped name would go to another destination.
    replyTo: replyTo !== null && isReadableName(replyTo.name) ? fromDestination(replyTo) : null,
    timestamp: message.timestampMs,
    type: exactText(extras, 'type') ?? message.type,
    content: content ?? body,
    properties: properties.size === 0 ? null : encodeMap(fromProperties(properties)),
    redeliveryCounter: received.redeliveryCount,
    userId: message.user,
  };
}

/** Undefined if the body is not of its kind. */
function contentOf(kind: BodyKind, body: Uint8Array, extras: PrimitiveMap): Buffer | undefined {
  const content =
    largeContents.get(body) ?? unlessMalformed(() => toContent(kind, asBuffer(body), extras));
  if (content !== undefined && body.length >= SHARED_BYTES_MIN) largeContents.set(body, content);
  return content;
}

function toProperties(map: PrimitiveMap): Map<string, Property> {
  const properties = new Map<string, Property>();
  for (const [name, value] of map) {
    if (value.type !== 'map' && value.type !== 'list') properties.set(name, value);
    else properties.set(name, { type: 'nested', value: encodeStream([value], 'nested') });
  }
  return properties;
}

/** A forged nested value must not make the other properties unreadable. */
function fromProperties(properties: ReadonlyMap<string, Property>): PrimitiveMap {
  const map = new Map<string, Primitive>(properties);
  for (const [name, { type, value }] of properties) {
    if (type !== 'nested') continue;
    const nested = unlessMalformed(() => decodeStream(asBuffer(value)));
    map.set(name, nested?.[0] ?? { type: 'bytes', value });
  }
  return map;
}

function extrasOf({ extras }: Message): PrimitiveMap {
  if (extras?.protocol !== PROTOCOL) return NOTHING;
  return unlessMalformed(() => decodeMap(asBuffer(extras.bytes))) ?? NOTHING;
}

function exactText(extras: PrimitiveMap, name: (typeof TEXT_FIELDS)[number]): string | undefined {
  const exact = extras.get(name);
  return exact?.type === 'string' ? exact.value : undefined;
}

function unlessMalformed<T>(decode: () => T): T | undefined {
  try {
    return decode();
  } catch (error) {
    if (error instanceof MalformedError) return undefined;
    throw error;
  }
}

function clamp(value: number, max: number): number {
  return Math.max(0, Math.min(value, max));
}

function invert<K extends string, V extends string>(table: Record<K, V>): Record<V, K> {
  return Object.fromEntries(Object.entries(table).map(([key, value]) => [value, key]));
}
