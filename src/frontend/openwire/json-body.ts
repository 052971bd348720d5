/**
 * Map and stream bodies are stored as JSON, so that every protocol can read them. JSON lacks
 * Java's types, so their codes are kept beside it, in the order of a walk with sorted names.
 * Bytes are base64, and a number that JSON cannot hold exactly is a string.
 */
import { asBuffer } from '../../base/as-buffer.js';
import { MalformedError } from './codec/malformed-error.js';
import { PRIMITIVE_TYPES, type Primitive } from './codec/primitives.js';

/** Above the codec's limit, which the outer map or list does not count towards. */
const DEPTH_MAX = 64;

export function toJson(root: Primitive): { readonly json: string; readonly types: Uint8Array } {
  const types: number[] = [];
  const print = (primitive: Primitive): string => {
    const { type, value } = primitive;
    types.push((PRIMITIVE_TYPES as readonly string[]).indexOf(type));
    if (type === 'list') return `[${value.map(print).join()}]`;
    if (type !== 'map') return JSON.stringify(scalarOf(primitive));
    const member = (name: string) =>
      `${JSON.stringify(name)}:${print(value.get(name) as Primitive)}`;
    return `{${[...value.keys()].sort().map(member).join()}}`;
  };
  return { json: print(root), types: Uint8Array.from(types) };
}

/** Throws MalformedError if the two do not match. */
export function fromJson(json: string, types: Uint8Array): Primitive {
  let next = 0;
  const restore = (value: unknown, depth: number): Primitive => {
    const type = PRIMITIVE_TYPES[types[next++] ?? -1];
    if (type === undefined || depth > DEPTH_MAX) throw mismatch();
    if (typeof value !== 'object' || value === null) return restoreScalar(type, value);
    const child = (item: unknown) => restore(item, depth + 1);
    if (type === 'list' && Array.isArray(value)) return { type, value: value.map(child) };
    if (type !== 'map' || Array.isArray(value)) throw mismatch();
    const members = Object.entries(value).sort(([a], [b]) => (a < b ? -1 : 1));
    return { type, value: new Map(members.map(([name, item]) => [name, child(item)])) };
  };
  try {
    return restore(JSON.parse(json), 0);
  } catch (error) {
    throw error instanceof SyntaxError ? mismatch() : error;
  }
}

function scalarOf({ type, value }: Primitive): unknown {
  if (value instanceof Uint8Array) return asBuffer(value).toString('base64');
  if (type === 'long') return Number.isSafeInteger(Number(value)) ? Number(value) : String(value);
  if (typeof value !== 'number') return value;
  if (Object.is(value, -0)) return '-0';
  if (!Number.isFinite(value)) return String(value);
  return type === 'float' ? shortestFloat(value) : value;
}

/** 0.1 rather than 0.10000000149011612. */
function shortestFloat(value: number): number {
  for (let digits = 1; ; digits++) {
    const rounded = Number(value.toPrecision(digits));
    if (Math.fround(rounded) === value) return rounded;
  }
}

function restoreScalar(type: (typeof PRIMITIVE_TYPES)[number], value: unknown): Primitive {
  if (type === 'map' || type === 'list') throw mismatch();
  if (type === 'null') return { type, value: null };
  if (type === 'boolean') return { type, value: value === true };
  if (type === 'string' || type === 'char') return { type, value: String(value) };
  if (type === 'bytes') return { type, value: Buffer.from(String(value), 'base64') };
  if (type !== 'long') return { type, value: Number(value) };
  if (!/^-?\d{1,19}$/.test(String(value))) throw mismatch();
  return { type, value: BigInt(String(value)) };
}

function mismatch(): MalformedError {
  return new MalformedError('the body does not match its types');
}
