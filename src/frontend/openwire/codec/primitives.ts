/**
 * The typed values of properties, map bodies and stream bodies. Decoding throws MalformedError.
 *
 *     value   | type code (1) | bytes by type |
 *     map     | count (4) | name, value | …
 *     stream  | value | …
 */
import type { Property } from '../../../service/destinations/message.js';
import { DataInput } from './data-input.js';
import { DataOutput, UTF_LENGTH_SAFE } from './data-output.js';
import { MalformedError } from './malformed-error.js';
import { encodeModified } from './modified-utf8.js';

/** By type code. A string above 64 KiB has the code after the last of these. */
export const PRIMITIVE_TYPES = [
  ...(['null', 'boolean', 'byte', 'char', 'short', 'int', 'long', 'double', 'float'] as const),
  ...(['string', 'bytes', 'map', 'list'] as const),
] as const;
const BIG_STRING = PRIMITIVE_TYPES.length;

export type PrimitiveMap = ReadonlyMap<string, Primitive>;
export type Primitive =
  | Property
  | { readonly type: 'map'; readonly value: PrimitiveMap }
  | { readonly type: 'list'; readonly value: readonly Primitive[] };

/**
 * The Java client writes all strings in modified UTF-8, but reads those of a map as standard
 * UTF-8, except for big ones in a nested map or list.
 */
type Strings = 'modified' | 'map' | 'nested';

export function decodeMap(bytes: Buffer): PrimitiveMap {
  return readMap(new DataInput(bytes), 0);
}

export function encodeMap(map: PrimitiveMap, strings: Strings = 'map'): Buffer {
  const output = new DataOutput();
  writeMap(output, map, strings);
  return output.written();
}

export function decodeStream(bytes: Buffer): Primitive[] {
  const input = new DataInput(bytes);
  const values: Primitive[] = [];
  while (!input.isAtEnd) values.push(readValue(input, 0));
  return values;
}

export function encodeStream(values: readonly Primitive[], strings: Strings = 'modified'): Buffer {
  const output = new DataOutput();
  for (const value of values) writeValue(output, value, strings);
  return output.written();
}

function readMap(input: DataInput, depth: number): PrimitiveMap {
  const map = new Map<string, Primitive>();
  for (let left = input.int(); left > 0; left--) map.set(input.utf(), readValue(input, depth));
  return map;
}

function readValue(input: DataInput, depth: number): Primitive {
  input.countValue(depth);
  const code = input.byte();
  if (code === BIG_STRING) return { type: 'string', value: input.utf(input.int()) };
  const type = PRIMITIVE_TYPES[code];
  switch (type) {
    case 'null':
      return { type, value: null };
    case 'boolean':
      return { type, value: input.boolean() };
    case 'byte':
    case 'short':
    case 'int':
      return { type, value: input[type]() };
    case 'char':
      return { type, value: String.fromCharCode(input.short()) };
    case 'long':
      return { type, value: input.raw(8).readBigInt64BE() };
    case 'double':
      return { type, value: input.raw(8).readDoubleBE() };
    case 'float':
      return { type, value: input.raw(4).readFloatBE() };
    case 'string':
      return { type, value: input.utf() };
    case 'bytes':
      return { type, value: input.raw(input.int()) };
    case 'map':
      return { type, value: readMap(input, depth + 1) };
    case 'list': {
      const value: Primitive[] = [];
      for (let left = input.int(); left > 0; left--) value.push(readValue(input, depth + 1));
      return { type, value };
    }
    default:
      throw new MalformedError(`unknown primitive type ${code}`);
  }
}

function writeMap(output: DataOutput, map: PrimitiveMap, strings: Strings): void {
  output.int(map.size);
  for (const [name, value] of map) {
    output.utf(name);
    writeValue(output, value, strings);
  }
}

function writeValue(output: DataOutput, primitive: Primitive, strings: Strings): void {
  const { type, value } = primitive;
  if (type === 'string') return writeString(output, value, strings);
  if (type === 'nested') return output.raw(value);
  output.byte(PRIMITIVE_TYPES.indexOf(type));
  const inner = strings === 'map' ? 'nested' : strings;
  if (type === 'boolean') output.byte(Number(value));
  else if (type === 'byte' || type === 'short' || type === 'int') output[type](value);
  else if (type === 'char') output.short(value.charCodeAt(0));
  else if (type === 'long') fixed(output, 8).writeBigInt64BE(BigInt.asIntN(64, value));
  else if (type === 'double') fixed(output, 8).writeDoubleBE(value);
  else if (type === 'float') fixed(output, 4).writeFloatBE(value);
  else if (type === 'map') writeMap(output, value, inner);
  else if (type === 'bytes') {
    output.int(value.length);
    output.raw(value);
  } else if (type === 'list') {
    output.int(value.length);
    for (const item of value) writeValue(output, item, inner);
  }
}

function writeString(output: DataOutput, text: string, strings: Strings): void {
  const isBig = text.length > UTF_LENGTH_SAFE;
  const isModified = strings === 'modified' || (strings === 'nested' && isBig);
  const bytes = isModified ? encodeModified(text) : Buffer.from(text);
  output.byte(isBig ? BIG_STRING : PRIMITIVE_TYPES.indexOf('string'));
  output[isBig ? 'int' : 'short'](bytes.length);
  output.raw(bytes);
}

function fixed(output: DataOutput, count: number): Buffer {
  const at = output.reserve(count);
  return output.bytes.subarray(at);
}
