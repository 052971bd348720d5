/**
 * Field tables. Values keep their wire type, because typed clients tell the integer widths apart.
 * The type letters are RabbitMQ's, which differ from the specification's, plus py-amqp's `L`.
 *
 *     table   size:u32 ( name:shortstr type:u8 value )*
 *     array   size:u32 ( type:u8 value )*
 */
import { AmqpError } from './amqp-error.js';
import { Reader } from './reader.js';
import { Writer } from './writer.js';

const NESTING_MAX = 64;

/** The size of each type, and the suffix of its Buffer methods. */
const NUMBERS = {
  b: [1, 'Int8'],
  B: [1, 'UInt8'],
  s: [2, 'Int16BE'],
  u: [2, 'UInt16BE'],
  I: [4, 'Int32BE'],
  i: [4, 'UInt32BE'],
  f: [4, 'FloatBE'],
  d: [8, 'DoubleBE'],
} as const;

export type FieldValue =
  | { readonly type: 't'; readonly value: boolean }
  | { readonly type: keyof typeof NUMBERS; readonly value: number }
  | { readonly type: 'l' | 'L' | 'T'; readonly value: bigint }
  | { readonly type: 'D'; readonly value: { readonly scale: number; readonly digits: number } }
  | { readonly type: 'S' | 'x'; readonly value: Buffer }
  | { readonly type: 'A'; readonly value: readonly FieldValue[] }
  | { readonly type: 'F'; readonly value: FieldTable }
  | { readonly type: 'V'; readonly value: null };

export type FieldTable = ReadonlyMap<string, FieldValue>;

export const EMPTY_TABLE: FieldTable = new Map();

/** Takes the entries without their size. Of duplicate names the first counts. Throws AmqpError. */
export function decodeTable(bytes: Buffer, depth = 0): FieldTable {
  if (bytes.length === 0) return EMPTY_TABLE;
  const reader = new Reader(bytes);
  const table = new Map<string, FieldValue>();
  while (!reader.isAtEnd) {
    const name = reader.shortstr();
    const value = readField(reader, depth);
    if (!table.has(name)) table.set(name, value);
  }
  return table;
}

/** Returns the entries without their size. */
export function encodeTable(table: FieldTable): Buffer {
  const writer = new Writer();
  writeTable(writer, table);
  return writer.written().subarray(4);
}

export function decodeField(bytes: Buffer): FieldValue {
  const reader = new Reader(bytes);
  const field = readField(reader, 0);
  reader.expectEnd();
  return field;
}

export function encodeField(field: FieldValue): Buffer {
  const writer = new Writer();
  writeField(writer, field);
  return writer.written();
}

export function writeTable(writer: Writer, table: FieldTable): void {
  const sizeAt = writer.reserve(4);
  for (const [name, field] of table) {
    writer.shortstr(name);
    writeField(writer, field);
  }
  writer.fillSize(sizeAt);
}

export function checkNesting(depth: number): void {
  if (depth <= NESTING_MAX) return;
  throw new AmqpError('FRAME_ERROR', `field table is nested more than ${NESTING_MAX} levels deep`);
}

function readField(reader: Reader, depth: number): FieldValue {
  checkNesting(depth);
  const code = reader.octet();
  const type = String.fromCharCode(code) as FieldValue['type'];
  switch (type) {
    case 't':
      return { type, value: reader.octet() !== 0 };
    case 'l':
    case 'L':
      return { type, value: BigInt.asIntN(64, reader.timestamp()) };
    case 'T':
      return { type, value: reader.timestamp() };
    case 'D':
      return { type, value: { scale: reader.octet(), digits: reader.long() } };
    case 'S':
    case 'x':
      return { type, value: reader.longstr() };
    case 'A': {
      const items = new Reader(reader.longstr());
      const value: FieldValue[] = [];
      while (!items.isAtEnd) value.push(readField(items, depth + 1));
      return { type, value };
    }
    case 'F':
      return { type, value: decodeTable(reader.longstr(), depth + 1) };
    case 'V':
      return { type, value: null };
    default: {
      if (!(type in NUMBERS)) throw new AmqpError('FRAME_ERROR', `unknown field type ${code}`);
      const [size, suffix] = NUMBERS[type];
      return { type, value: reader.bytes[`read${suffix}`](reader.skip(size)) };
    }
  }
}

function writeField(writer: Writer, { type, value }: FieldValue): void {
  writer.octet(type.charCodeAt(0));
  switch (type) {
    case 't':
      return writer.octet(Number(value));
    case 'l':
    case 'L':
    case 'T':
      return writer.timestamp(BigInt.asUintN(64, value));
    case 'D':
      writer.octet(value.scale);
      return writer.long(value.digits);
    case 'S':
    case 'x':
      return writer.longstr(value);
    case 'A': {
      const sizeAt = writer.reserve(4);
      for (const item of value) writeField(writer, item);
      return writer.fillSize(sizeAt);
    }
    case 'F':
      return writeTable(writer, value);
    case 'V':
      return;
    default: {
      const [size, suffix] = NUMBERS[type];
      const at = writer.reserve(size);
      writer.bytes[`write${suffix}`](value, at);
    }
  }
}
