/** Message properties: 16 flag bits, highest first, then the value of each flagged property. */
import { AmqpError } from './amqp-error.js';
import { type Domains, readDomain, writeDomain } from './domains.js';
import { Reader } from './reader.js';
import { Writer } from './writer.js';

const PROPERTIES = {
  contentType: 'shortstr',
  contentEncoding: 'shortstr',
  headers: 'table',
  deliveryMode: 'octet',
  priority: 'octet',
  correlationId: 'shortstr',
  replyTo: 'shortstr',
  expiration: 'shortstr',
  messageId: 'shortstr',
  timestamp: 'timestamp',
  type: 'shortstr',
  userId: 'shortstr',
  appId: 'shortstr',
  clusterId: 'shortstr',
} as const;

const FIELDS = Object.entries(PROPERTIES).map(([name, domain], index) => ({
  name: name as keyof Properties,
  domain,
  flag: 0x8000 >> index,
}));
const UNKNOWN_FLAGS = 0xffff >> FIELDS.length;

export type Properties = {
  -readonly [P in keyof typeof PROPERTIES]?: Domains[(typeof PROPERTIES)[P]] | undefined;
};

/** Throws AmqpError. */
export function decodeProperties(raw: Buffer): Properties {
  const reader = new Reader(raw);
  const flags = reader.short();
  if (flags & UNKNOWN_FLAGS) throw new AmqpError('FRAME_ERROR', 'unknown property flags');
  const properties: Record<string, unknown> = {};
  for (const { name, domain, flag } of FIELDS) {
    if (flags & flag) properties[name] = readDomain(reader, domain);
  }
  reader.expectEnd();
  return properties;
}

export function encodeProperties(properties: Properties): Buffer {
  const writer = new Writer();
  const flagsAt = writer.reserve(2);
  let flags = 0;
  for (const { name, domain, flag } of FIELDS) {
    const value = properties[name];
    if (value === undefined) continue;
    flags |= flag;
    writeDomain(writer, domain, value);
  }
  writer.bytes.writeUInt16BE(flags, flagsAt);
  return writer.written();
}
