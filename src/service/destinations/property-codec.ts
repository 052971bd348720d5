/** Converts between a typed property and the value of its record header. Pure. */
import { isUtf8 } from 'node:buffer';
import { asBuffer } from '../../base/as-buffer.js';
import type { Property } from './message.js';

const INTEGER = /^-?\d{1,19}$/;
const DECIMAL = /^(NaN|-?(Infinity|\d+(\.\d+)?(e[+-]?\d+)?))$/i;
const INTEGER_BITS = { byte: 8, short: 16, int: 32, long: 64 };

export function propertyBytes({ value }: Property): Uint8Array | null {
  if (typeof value === 'object') return value;
  return Buffer.from(Object.is(value, -0) ? '-0' : String(value));
}

/** Any producer can state a type, so a value that does not fit it stays a string or bytes. */
export function propertyOf(bytes: Uint8Array | null, type: string | undefined): Property {
  if (bytes === null) return { type: 'null', value: null };
  if (type === 'nested') return { type, value: bytes };
  if (type === 'bytes' || !isUtf8(bytes)) return { type: 'bytes', value: bytes };
  const text = asBuffer(bytes).toString();
  return typed(text, type) ?? { type: 'string', value: text };
}

function typed(text: string, type: string | undefined): Property | null {
  switch (type) {
    case 'boolean':
      return text === 'true' || text === 'false' ? { type, value: text === 'true' } : null;
    case 'char':
      return text.length === 1 ? { type, value: text } : null;
    case 'float':
    case 'double':
      return DECIMAL.test(text) ? { type, value: Number(text) } : null;
    case 'byte':
    case 'short':
    case 'int':
    case 'long': {
      const value = INTEGER.test(text) ? BigInt(text) : null;
      if (value === null || BigInt.asIntN(INTEGER_BITS[type], value) !== value) return null;
      return type === 'long' ? { type, value } : { type, value: Number(value) };
    }
    default:
      return null;
  }
}
