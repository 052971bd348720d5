/** An AMQP message inside the broker, and the rules that a published one must meet. Pure. */
import type { Routable } from '../../control/image/topology/route.js';
import type { Argument } from '../../control/image/topology/topology-types.js';
import { DURATION_MS_MAX } from '../../delivery/attributes.js';
import { AmqpError } from '../../protocol/amqp/amqp-error.js';
import { argumentOf } from '../../protocol/amqp/arguments.js';
import type { FieldValue } from '../../protocol/amqp/field-table.js';
import { textOf, typeNameOf } from '../../protocol/amqp/field-values.js';
import { encodeProperties, type Properties } from '../../protocol/amqp/properties.js';
import { SHORT_STRING_BYTES_MAX } from '../../protocol/amqp/short-string.js';

export type AmqpMessage = {
  readonly exchange: string;
  readonly routingKey: string;
  /** Removed from the headers, so that consumers do not see it. */
  readonly bcc: readonly string[];
  /** A dead-letter routing key has replaced all keys. The CC header stays, but no longer routes. */
  readonly isCcIgnored?: boolean;
  readonly properties: Properties;
  /** Invariant: the encoding of `properties`. */
  readonly rawProperties: Buffer;
  readonly body: Buffer;
};

const NO_KEYS: readonly string[] = [];

/** Throws AmqpError PRECONDITION_FAILED. */
export function publishedMessage(
  exchange: string,
  routingKey: string,
  { properties, rawProperties, body }: Pick<AmqpMessage, 'properties' | 'rawProperties' | 'body'>,
): AmqpMessage {
  const { expiration, headers } = properties;
  const message = { exchange, routingKey, bcc: NO_KEYS, properties, rawProperties, body };
  const fault = expiration === undefined ? null : expirationFault(expiration);
  if (fault !== null) {
    throw new AmqpError('PRECONDITION_FAILED', `invalid expiration '${expiration}': ${fault}`);
  }
  if (headers === undefined) return message;
  checkKeys('CC', headers.get('CC'));
  checkKeys('BCC', headers.get('BCC'));
  if (!headers.has('BCC')) return message;
  const visible = new Map(headers);
  visible.delete('BCC');
  const bcc = keysOf(headers.get('BCC'));
  return withProperties({ ...message, bcc }, { ...properties, headers: visible });
}

export function withProperties(message: AmqpMessage, properties: Properties): AmqpMessage {
  return { ...message, properties, rawProperties: encodeProperties(properties) };
}

/** Adds or replaces headers. */
export function withHeaders(
  message: AmqpMessage,
  added: Iterable<readonly [string, FieldValue]>,
): AmqpMessage {
  const { properties } = message;
  const headers = new Map<string, FieldValue>([...(properties.headers ?? []), ...added]);
  return withProperties(message, { ...properties, headers });
}

/** The routing key, then those of CC and BCC. */
export function routingKeysOf({ routingKey, properties, bcc, isCcIgnored }: AmqpMessage): string[] {
  const copies = isCcIgnored ? undefined : properties.headers?.get('CC');
  if (copies === undefined && bcc.length === 0) return [routingKey];
  return [routingKey, ...keysOf(copies), ...bcc];
}

export function routableOf(message: AmqpMessage): Routable {
  const { headers, messageId, correlationId, timestamp } = message.properties;
  // Any number of bindings may ask for the same header.
  let converted: Map<string, Argument> | undefined;
  return {
    routingKeys: routingKeysOf(message),
    header(name) {
      const value = headers?.get(name);
      if (value === undefined) return undefined;
      converted ??= new Map();
      if (!converted.has(name)) converted.set(name, argumentOf(value));
      return converted.get(name);
    },
    property(name) {
      if (name === 'timestamp') return timestamp === undefined ? undefined : Number(timestamp);
      return name === 'message_id' ? messageId : correlationId;
    },
  };
}

/** Undefined without a valid expiration. */
export function ttlOf({ expiration }: Properties): number | undefined {
  const isValid = expiration !== undefined && expirationFault(expiration) === null;
  return isValid ? Math.abs(Number(expiration)) : undefined;
}

/** RabbitMQ's term for the fault, or null. */
function expirationFault(expiration: string): string | null {
  const digits = /^[+-]?\d+/.exec(expiration)?.[0];
  if (digits === undefined) return 'no_integer';
  if (digits !== expiration) return `{leftover_string,"${expiration.slice(digits.length)}"}`;
  if (Number(digits) < 0) return `{value_negative,${digits}}`;
  return Number(digits) > DURATION_MS_MAX ? `{value_too_large,${digits}}` : null;
}

function checkKeys(name: string, keys: FieldValue | undefined): void {
  if (keys === undefined || keys.type === 'A') return;
  const fault = `{unacceptable_type_in_header,"${name}",${typeNameOf(keys)}}`;
  throw new AmqpError('PRECONDITION_FAILED', `invalid message: ${fault}`);
}

/** Skips elements that cannot be routing keys. */
function keysOf(keys: FieldValue | undefined): string[] {
  if (keys?.type !== 'A') return [];
  return keys.value
    .flatMap((key) => textOf(key) ?? [])
    .filter((key) => Buffer.byteLength(key) <= SHORT_STRING_BYTES_MAX);
}
