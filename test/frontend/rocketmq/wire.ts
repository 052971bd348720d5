/** The client's half of RocketMQ's message encodings. */
import { decodeProperties, encodeProperties } from '#src/frontend/rocketmq/codec/message.js';

export type Properties = Record<string, string>;

export function propertiesText(properties: Properties): string {
  return encodeProperties(new Map(Object.entries(properties)));
}

export function encodeBatch(messages: readonly { body: Buffer; properties: Properties }[]): Buffer {
  return Buffer.concat(
    messages.map(({ body, properties }) => {
      const text = Buffer.from(propertiesText(properties));
      const entry = Buffer.alloc(22 + body.length + text.length);
      entry.writeInt32BE(entry.length);
      const at = entry.writeInt32BE(body.length, 16) + body.copy(entry, 20);
      text.copy(entry, entry.writeInt16BE(text.length, at));
      return entry;
    }),
  );
}

/** For IPv4 hosts and topics of up to 127 bytes. */
export function decodeStored(bytes: Buffer) {
  const messages = [];
  for (let at = 0; at < bytes.length; at += bytes.readInt32BE(at)) {
    const bodyEnd = at + 88 + bytes.readInt32BE(at + 84);
    const topicEnd = bodyEnd + 1 + bytes.readUInt8(bodyEnd);
    const text = bytes.toString('utf8', topicEnd + 2, at + bytes.readInt32BE(at));
    messages.push({
      topic: bytes.toString('utf8', bodyEnd + 1, topicEnd),
      queueOffset: Number(bytes.readBigInt64BE(at + 20)),
      brokerOffset: String(bytes.readBigInt64BE(at + 28)),
      reconsumeTimes: bytes.readInt32BE(at + 72),
      body: bytes.toString('utf8', at + 88, bodyEnd),
      bytes: bytes.subarray(at + 88, bodyEnd),
      properties: Object.fromEntries(decodeProperties(text)),
    });
  }
  return messages;
}

export function brokerOffsetOf(messageId: string): string {
  return String(BigInt(`0x${messageId.slice(-16)}`));
}
