/**
 * Encodes the packets of the delivery path. What subscribers share is encoded once, and a packet is
 * assembled in a buffer of the thread, so it is valid only until the next call.
 */
import { type AckType, PACKET, type Qos, type Version } from './packets.js';
import { PROPERTY, type Properties } from './properties.js';

const EMPTY = Buffer.alloc(0);
const scratch = Buffer.allocUnsafeSlow(64 << 10);
const ack = Buffer.of(0, 2, 0, 0);

/** The part of a message that is the same for all subscribers. */
export type Content = {
  readonly topic: Uint8Array;
  /** From {@link encodeProperties}. */
  readonly properties: Uint8Array;
  readonly payload: Uint8Array;
};

export type Envelope = {
  readonly qos: Qos;
  readonly isRetain: boolean;
  readonly isDuplicate: boolean;
  readonly packetId: number;
  readonly subscriptionIds: readonly number[];
  /** Null if the message never expires. */
  readonly expirySeconds: number | null;
};

/** The strings must be valid. */
export function encodeProperties(properties: Properties): Buffer {
  const parts: Uint8Array[] = [];
  const pushField = (bytes: Uint8Array): void => {
    parts.push(Uint8Array.of(bytes.length >> 8, bytes.length & 0xff), bytes);
  };
  const { payloadFormat, user = [] } = properties;
  if (payloadFormat !== undefined) parts.push(Uint8Array.of(PROPERTY.payloadFormat, payloadFormat));
  for (const name of ['contentType', 'responseTopic', 'correlationData'] as const) {
    const value = properties[name];
    if (value === undefined) continue;
    parts.push(Uint8Array.of(PROPERTY[name]));
    pushField(value);
  }
  for (const { key, value } of user) {
    parts.push(Uint8Array.of(PROPERTY.user));
    pushField(Buffer.from(key));
    pushField(value ?? EMPTY);
  }
  return parts.length === 0 ? EMPTY : Buffer.concat(parts);
}

/** With `isHeadOnly`, the caller sends the payload after the result. */
export function encodePublish(
  content: Content,
  envelope: Envelope,
  version: Version,
  isHeadOnly = false,
): Buffer {
  const { topic, properties, payload } = content;
  const { qos, isRetain, isDuplicate, packetId, subscriptionIds, expirySeconds } = envelope;
  let propertyBytes = properties.length + (expirySeconds === null ? 0 : 5);
  for (const id of subscriptionIds) propertyBytes += 1 + varintBytes(id);
  let remaining = 2 + topic.length + (qos > 0 ? 2 : 0) + payload.length;
  if (version === 5) remaining += varintBytes(propertyBytes) + propertyBytes;
  const length = 1 + varintBytes(remaining) + remaining - (isHeadOnly ? payload.length : 0);
  const out = length <= scratch.length ? scratch.subarray(0, length) : Buffer.allocUnsafe(length);

  out[0] = (PACKET.PUBLISH << 4) | (isDuplicate ? 8 : 0) | (qos << 1) | (isRetain ? 1 : 0);
  let at = out.writeUInt16BE(topic.length, writeVarint(out, remaining, 1));
  out.set(topic, at);
  at += topic.length;
  if (qos > 0) at = out.writeUInt16BE(packetId, at);
  if (version === 5) {
    at = writeVarint(out, propertyBytes, at);
    if (expirySeconds !== null) {
      at = out.writeUInt32BE(expirySeconds, out.writeUInt8(PROPERTY.messageExpirySeconds, at));
    }
    for (const id of subscriptionIds) {
      at = writeVarint(out, id, out.writeUInt8(PROPERTY.subscriptionId, at));
    }
    out.set(properties, at);
    at += properties.length;
  }
  if (!isHeadOnly) out.set(payload, at);
  return out;
}

/** Success has the same four bytes in every version. */
export function encodeAck(type: AckType, packetId: number): Buffer {
  ack[0] = (PACKET[type] << 4) | (type === 'PUBREL' ? 2 : 0);
  ack.writeUInt16BE(packetId, 2);
  return ack;
}

function varintBytes(value: number): number {
  if (value < 1 << 14) return value < 1 << 7 ? 1 : 2;
  return value < 1 << 21 ? 3 : 4;
}

function writeVarint(out: Buffer, value: number, start: number): number {
  let at = start;
  let rest = value;
  for (; rest >= 0x80; rest >>= 7) out[at++] = (rest & 0x7f) | 0x80;
  out[at] = rest;
  return at + 1;
}
