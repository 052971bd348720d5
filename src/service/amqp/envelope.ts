/**
 * The exact copy of an AMQP message's address and properties that its record carries. Pure.
 *
 *   version:1 | exchange | routingKey | bccCount:4 | bcc key … | properties, as on the wire
 *
 * Names and keys are AMQP short strings. Any Kafka producer can write this header, so it is
 * validated like a client's frame.
 */
import { AmqpError } from '../../protocol/amqp/amqp-error.js';
import { decodeProperties } from '../../protocol/amqp/properties.js';
import { Reader } from '../../protocol/amqp/reader.js';
import { isBinary } from '../../protocol/amqp/short-string.js';
import { Writer } from '../../protocol/amqp/writer.js';
import type { AmqpMessage } from './message.js';

const VERSION = 1;
const FIXED_BYTES = 7;
/** Twice the largest frame, which leaves space for the headers of a dead letter. */
const ENVELOPE_BYTES_MAX = 256 * 1024;

export function encodeEnvelope({ exchange, routingKey, bcc, rawProperties }: AmqpMessage): Buffer {
  const textBytesMax = 3 * (exchange.length + routingKey.length);
  const writer = new Writer(FIXED_BYTES + textBytesMax + rawProperties.length);
  writer.octet(VERSION);
  writer.shortstr(exchange);
  writer.shortstr(routingKey);
  writer.long(bcc.length);
  for (const key of bcc) writer.shortstr(key);
  writer.raw(rawProperties);
  return writer.written();
}

/** Null if the envelope is malformed or of another version. */
export function decodeEnvelope(envelope: Buffer, body: Buffer): AmqpMessage | null {
  if (envelope[0] !== VERSION || envelope.length > ENVELOPE_BYTES_MAX) return null;
  const reader = new Reader(envelope);
  try {
    reader.skip(1);
    const exchange = reader.shortstr();
    const routingKey = reader.shortstr();
    if (isBinary(exchange) || isBinary(routingKey)) return null;
    const bcc: string[] = [];
    for (let left = reader.long(); left > 0; left--) bcc.push(reader.shortstr());
    const rawProperties = envelope.subarray(reader.skip(0));
    const properties = decodeProperties(rawProperties);
    return { exchange, routingKey, bcc, properties, rawProperties, body };
  } catch (error) {
    if (error instanceof AmqpError) return null;
    throw error;
  }
}
