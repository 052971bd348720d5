/**
 * Framing. A message is a method frame, a header frame, and as many body frames as it needs.
 *
 *     0      1         3          7             7+size
 *     | type | channel |   size   |   payload   | 0xCE |
 *
 *     header payload   class:u16 weight:u16 bodySize:u64 properties
 */
import { AmqpError } from './amqp-error.js';
import { writeMethod } from './method-codec.js';
import { type Args, type MethodName, METHODS } from './methods.js';
import { Reader } from './reader.js';
import type { Writer } from './writer.js';

export const PROTOCOL_HEADER = Buffer.from('AMQP\x00\x00\x09\x01');
export const FRAME_TYPES = { method: 1, header: 2, body: 3, heartbeat: 8 } as const;
export const FRAME_OVERHEAD_BYTES = 8;
const PAYLOAD_START = 7;
const FRAME_END = 0xce;
const [BASIC_CLASS] = METHODS['basic.publish'];
const KNOWN_TYPES: readonly number[] = Object.values(FRAME_TYPES);

export type Frame = { readonly type: number; readonly channel: number; readonly payload: Buffer };
export type ContentHeader = { readonly bodyBytes: number; readonly rawProperties: Buffer };

/** Null if the frame is incomplete. After an AmqpError, the next frame cannot be found. */
export function readFrame(bytes: Buffer, start: number, frameMax: number): Frame | null {
  if (bytes.length - start < PAYLOAD_START) return null;
  const type = bytes[start] as number;
  const size = bytes.readUInt32BE(start + 3);
  if (!KNOWN_TYPES.includes(type)) throw new AmqpError('FRAME_ERROR', `unknown frame type ${type}`);
  // Like RabbitMQ, this tolerates clients that do not count the overhead.
  if (size > frameMax) {
    const reason = `{frame_too_large,${size},${frameMax - FRAME_OVERHEAD_BYTES}}`;
    throw new AmqpError('FRAME_ERROR', `type ${type}: ${reason}`);
  }
  const end = start + PAYLOAD_START + size;
  if (end >= bytes.length) return null;
  if (bytes[end] !== FRAME_END) {
    throw new AmqpError('FRAME_ERROR', `type ${type}: {invalid_frame_end_marker,${bytes[end]}}`);
  }
  const payload = bytes.subarray(start + PAYLOAD_START, end);
  return { type, channel: bytes.readUInt16BE(start + 1), payload };
}

/** Throws AmqpError. */
export function decodeContentHeader(payload: Buffer): ContentHeader {
  const reader = new Reader(payload);
  const classId = reader.short();
  if (classId !== BASIC_CLASS) {
    const expected = `expected content header for class ${BASIC_CLASS}`;
    throw new AmqpError('UNEXPECTED_FRAME', `${expected}, got one for class ${classId} instead`);
  }
  reader.skip(2);
  return { bodyBytes: reader.longlong(), rawProperties: payload.subarray(reader.skip(0)) };
}

export function writeMethodFrame<N extends MethodName>(
  writer: Writer,
  channel: number,
  name: N,
  args: Args<N>,
): void {
  const sizeAt = beginFrame(writer, FRAME_TYPES.method, channel);
  writeMethod(writer, name, args);
  endFrame(writer, sizeAt);
}

/** A header cannot be split, so as in RabbitMQ it may exceed the receiver's `frameMax`. */
export function writeContentFrames(
  writer: Writer,
  channel: number,
  rawProperties: Uint8Array,
  body: Uint8Array,
  frameMax: number,
): void {
  const headerSizeAt = beginFrame(writer, FRAME_TYPES.header, channel);
  writer.short(BASIC_CLASS);
  writer.short(0);
  writer.longlong(body.length);
  writer.raw(rawProperties);
  endFrame(writer, headerSizeAt);
  const step = frameMax - FRAME_OVERHEAD_BYTES;
  for (let start = 0; start < body.length; start += step) {
    const sizeAt = beginFrame(writer, FRAME_TYPES.body, channel);
    writer.raw(body.length <= step ? body : body.subarray(start, start + step));
    endFrame(writer, sizeAt);
  }
}

export function writeHeartbeatFrame(writer: Writer): void {
  endFrame(writer, beginFrame(writer, FRAME_TYPES.heartbeat, 0));
}

function beginFrame(writer: Writer, type: number, channel: number): number {
  writer.octet(type);
  writer.short(channel);
  return writer.reserve(4);
}

function endFrame(writer: Writer, sizeAt: number): void {
  writer.fillSize(sizeAt);
  writer.octet(FRAME_END);
}
