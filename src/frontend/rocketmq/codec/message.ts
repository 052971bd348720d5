/**
 * RocketMQ's encodings of a message. A host is an IPv4 or IPv6 address and a port of 4 bytes.
 *
 *     properties     { name 0x01 value 0x02 }
 *     batch entry    size:4 unused:8 flag:4 bodyLength:4 body propertiesLength:2 properties
 *     stored         size:4 magic:4 bodyCrc:4 queueId:4 flag:4 queueOffset:8 brokerOffset:8
 *                    sysFlag:4 bornTime:8 bornHost storeTime:8 storeHost reconsumeTimes:4
 *                    unused:8 bodyLength:4 body topicLength:1or2 topic
 *                    propertiesLength:2 properties
 */
import { crc32 } from 'node:zlib';
import { writeInt64 } from '../../../base/int64.js';
import type { Offset, WallMs } from '../../../base/units.js';
import { RemotingError } from './codes.js';
import { type BrokerOffset, writeBrokerOffset } from './message-id.js';

/** Clients read the length as a signed 16-bit number. */
export const PROPERTIES_BYTES_MAX = 32_767;
const MAGIC = 0xdaa320a7;
/** Has a topic length of two bytes. */
const LONG_TOPIC_MAGIC = 0xdaa320ab;
const SHORT_TOPIC_BYTES_MAX = 127;
const BORN_HOST_V6 = 1 << 4;
const STORE_HOST_V6 = 1 << 5;
const IPV4_HOST_BYTES = 8;
const STORED_FIXED_BYTES = 74;
const ENTRY_BODY_AT = 20;

export type Properties = Map<string, string>;

export type Payload = {
  readonly body: Uint8Array;
  readonly flag: number;
  readonly properties: Properties;
};

export type Message = Payload & {
  readonly bornAtMs: WallMs;
  readonly bornHost: Buffer;
  readonly reconsumeTimes: number;
};

export type Location = {
  readonly topic: string;
  readonly queueId: number;
  readonly queueOffset: Offset;
  readonly brokerOffset: BrokerOffset;
  readonly storedAtMs: WallMs;
  readonly storeHost: Buffer;
};

export function decodeProperties(text: string): Properties {
  const properties: Properties = new Map();
  for (const entry of text.split('\x02')) {
    const at = entry.indexOf('\x01');
    if (at > 0) properties.set(entry.slice(0, at), entry.slice(at + 1));
  }
  return properties;
}

/** Omits the properties that do not fit, which only other protocols can have written. */
export function encodeProperties(properties: Properties): string {
  let text = '';
  let bytes = 0;
  for (const [name, value] of properties) {
    const entry = `${withoutSeparators(name)}\x01${withoutSeparators(value)}\x02`;
    const size = Buffer.byteLength(entry);
    if (bytes + size > PROPERTIES_BYTES_MAX) continue;
    text += entry;
    bytes += size;
  }
  return text;
}

/** The bodies are views. Throws RemotingError. */
export function decodeBatch(bytes: Buffer): Payload[] {
  const payloads: Payload[] = [];
  let at = 0;
  do {
    const bodyAt = at + ENTRY_BODY_AT;
    const bodyEnd = bodyAt > bytes.length ? Infinity : bodyAt + bytes.readUInt32BE(bodyAt - 4);
    const end = bodyEnd + 2 > bytes.length ? Infinity : bodyEnd + 2 + bytes.readUInt16BE(bodyEnd);
    if (end > bytes.length) {
      throw new RemotingError('MESSAGE_ILLEGAL', `message ${payloads.length + 1} is truncated`);
    }
    payloads.push({
      body: bytes.subarray(bodyAt, bodyEnd),
      flag: bytes.readInt32BE(at + 12),
      properties: decodeProperties(bytes.toString('utf8', bodyEnd + 2, end)),
    });
    at = end;
  } while (at < bytes.length);
  return payloads;
}

export function encodeStored(message: Message, location: Location): Buffer {
  const { body, bornHost } = message;
  const { topic, storeHost } = location;
  const properties = encodeProperties(message.properties);
  const propertiesBytes = Buffer.byteLength(properties);
  const topicLengthBytes = topic.length > SHORT_TOPIC_BYTES_MAX ? 2 : 1;
  const variableBytes = bornHost.length + storeHost.length + body.length + propertiesBytes;
  const size = STORED_FIXED_BYTES + variableBytes + topicLengthBytes + topic.length;
  const bytes = Buffer.allocUnsafe(size);
  bytes.writeInt32BE(size, 0);
  bytes.writeUInt32BE(topicLengthBytes === 1 ? MAGIC : LONG_TOPIC_MAGIC, 4);
  bytes.writeInt32BE(crc32(body) & 0x7fffffff, 8);
  bytes.writeInt32BE(location.queueId, 12);
  bytes.writeInt32BE(message.flag | 0, 16);
  writeInt64(bytes, location.queueOffset, 20);
  writeBrokerOffset(bytes, location.brokerOffset, 28);
  const bornFlag = bornHost.length > IPV4_HOST_BYTES ? BORN_HOST_V6 : 0;
  bytes.writeInt32BE(bornFlag | (storeHost.length > IPV4_HOST_BYTES ? STORE_HOST_V6 : 0), 36);
  writeInt64(bytes, message.bornAtMs, 40);
  let at = 48 + bornHost.copy(bytes, 48);
  writeInt64(bytes, location.storedAtMs, at);
  at += 8 + storeHost.copy(bytes, at + 8);
  at = bytes.writeInt32BE(message.reconsumeTimes | 0, at);
  writeInt64(bytes, 0, at);
  at = bytes.writeInt32BE(body.length, at + 8);
  bytes.set(body, at);
  at = bytes.writeUIntBE(topic.length, at + body.length, topicLengthBytes);
  at += bytes.write(topic, at, 'latin1');
  bytes.write(properties, bytes.writeUInt16BE(propertiesBytes, at));
  return bytes;
}

function withoutSeparators(text: string): string {
  if (!text.includes('\x01') && !text.includes('\x02')) return text;
  return text.replaceAll('\x01', '\ufffd').replaceAll('\x02', '\ufffd');
}
