/**
 * NSQ's wire format. Integers are big-endian.
 *
 *     command   NAME param…\n  [ size:4 | body ]
 *     MPUB body count:4 | ( size:4 | message )…
 *     frame     size:4 | type:4 | data
 *     message   timestamp in ns:8 | attempts:2 | id:16 | body
 *     id        partition:4 | offset:12, in hexadecimal, because it returns in text commands
 */
import type { Delivery } from '../../service/delivery/delivery-types.js';
import type { MessageRef } from '../../service/queues/queue-types.js';
import { BODY_BYTES_MAX, MESSAGE_BYTES_MAX } from './limits.js';
import { NsqError } from './nsq-error.js';

export const MAGIC = '  V2';
export const ID_LENGTH = 16;
const PARTITION_DIGITS = 4;
const FRAME_TYPES = { response: 0, error: 1, message: 2 };
const MESSAGE_HEAD_BYTES = 18 + ID_LENGTH;
const MESSAGES_MAX = Math.floor((BODY_BYTES_MAX - 4) / 5);

export const OK = textFrame('response', 'OK');

export function textFrame(type: 'response' | 'error', text: string): Buffer {
  const frame = Buffer.allocUnsafe(8 + Buffer.byteLength(text));
  frame.writeInt32BE(frame.length - 4);
  frame.writeInt32BE(FRAME_TYPES[type], 4);
  frame.write(text, 8);
  return frame;
}

/** Calls `onId` with the id of each message. */
export function messageFrames(deliveries: readonly Delivery[], onId: (id: string) => void): Buffer {
  const sizeOf = ({ record }: Delivery) => MESSAGE_HEAD_BYTES + (record.value?.length ?? 0);
  const frames = Buffer.allocUnsafe(deliveries.reduce((sum, each) => sum + sizeOf(each), 0));
  let at = 0;
  for (const delivery of deliveries) {
    const { partition, record, attempt } = delivery;
    const id = formatId({ partition, offset: record.offset });
    frames.writeInt32BE(sizeOf(delivery) - 4, at);
    frames.writeInt32BE(FRAME_TYPES.message, at + 4);
    // A Kafka producer may have set any timestamp.
    frames.writeBigInt64BE(BigInt.asIntN(64, BigInt(record.timestamp) * 1_000_000n), at + 8);
    frames.writeUInt16BE(Math.min(attempt, 0xffff), at + 16);
    frames.write(id, at + 18, 'latin1');
    if (record.value !== null) frames.set(record.value, at + MESSAGE_HEAD_BYTES);
    at += sizeOf(delivery);
    onId(id);
  }
  return frames;
}

export function formatId({ partition, offset }: MessageRef): string {
  return (
    partition.toString(16).padStart(PARTITION_DIGITS, '0') +
    offset.toString(16).padStart(ID_LENGTH - PARTITION_DIGITS, '0')
  );
}

/** For an id from {@link formatId}. */
export function parseId(id: string): MessageRef {
  return {
    partition: Number.parseInt(id.slice(0, PARTITION_DIGITS), 16),
    offset: Number.parseInt(id.slice(PARTITION_DIGITS), 16),
  };
}

/** Returns views of the messages in an MPUB body. Throws NsqError. */
export function splitMessages(body: Buffer): Buffer[] {
  if (body.length < 4) throw new NsqError('E_BAD_BODY', 'MPUB failed to read message count');
  const count = body.readInt32BE();
  if (count <= 0 || count > MESSAGES_MAX) {
    throw new NsqError('E_BAD_BODY', `MPUB invalid message count ${count}`);
  }
  const bad = (problem: string) => new NsqError('E_BAD_MESSAGE', `MPUB ${problem}`);
  const messages: Buffer[] = [];
  for (let i = 0, at = 4; i < count; i++) {
    if (at + 4 > body.length) throw bad(`failed to read message(${i}) body size`);
    const size = body.readInt32BE(at);
    if (size <= 0) throw bad(`invalid message(${i}) body size ${size}`);
    if (size > MESSAGE_BYTES_MAX) throw bad(`message too big ${size} > ${MESSAGE_BYTES_MAX}`);
    at += 4 + size;
    if (at > body.length) throw bad('failed to read message body');
    messages.push(body.subarray(at - size, at));
  }
  return messages;
}
