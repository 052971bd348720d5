/**
 * OpenWire's loose encoding, without the object cache and without stack traces. A client uses it
 * when the broker's WireFormatInfo enables neither tight encoding nor those options.
 *
 *     frame      | size (4) | type code (1) | fields |
 *     nullable   | 0 |  or  | 1 | value |          strings, bytes, structures, arrays, throwables
 *     string     | size (2) | modified UTF-8 |
 *     bytes      | size (4) | bytes |
 *     structure  | type code (1) | fields |
 *     array      | count (2) | nullable structures |
 *     throwable  | nullable class name | nullable message |
 */
import { DataInput } from './data-input.js';
import { type DataOutput, SplitOutput } from './data-output.js';
import { MalformedError } from './malformed-error.js';
import {
  type Draft,
  type FieldType,
  type Kind,
  MAGIC,
  NESTED,
  STRUCTURES,
  type Structure,
  type Throwable,
} from './structures.js';

type Layout = {
  readonly kind: Kind;
  readonly code: number;
  readonly fields: readonly Field[];
  /** Copying it gives all structures of a kind one hidden class. */
  readonly template: Readonly<Record<string, unknown>>;
};
type Field = {
  readonly name: string;
  readonly type: FieldType;
  readonly allowed: readonly Kind[] | undefined;
};

const LAYOUTS = (Object.keys(STRUCTURES) as Kind[]).map(layoutOf);
const BY_CODE = new Map(LAYOUTS.map((layout) => [layout.code, layout]));
const BY_KIND = new Map(LAYOUTS.map((layout) => [layout.kind, layout]));

export function isMessageCode(code: number): boolean {
  return NESTED.message.some((kind) => STRUCTURES[kind][0] === code);
}

/** `frame` excludes the size. Throws MalformedError. */
export function decodeFrame(frame: Buffer): Structure {
  const input = new DataInput(frame);
  const structure = readStructure(input, undefined, 0);
  input.expectEnd();
  return structure;
}

export function writeFrame(output: DataOutput, structure: Draft): void {
  const sizeAt = output.reserve(4);
  writeStructure(output, structure);
  output.fillSize(sizeAt);
}

/** The same bytes in parts, without a copy of the large byte fields. */
export function frameParts(structure: Draft, sharedBytesMin: number): Uint8Array[] {
  const output = new SplitOutput(sharedBytesMin);
  const sizeAt = output.reserve(4);
  writeStructure(output, structure);
  const parts = output.parts();
  output.bytes.writeUInt32BE(
    parts.reduce((sum, { length }) => sum + length, -4),
    sizeAt,
  );
  return parts;
}

function layoutOf(kind: Kind): Layout {
  const [code, types] = STRUCTURES[kind];
  const fields = Object.entries<FieldType>(types).map(([name, type]) => {
    return { name, type, allowed: (NESTED as Record<string, readonly Kind[]>)[type] };
  });
  const template = Object.fromEntries([['kind', kind], ...fields.map(({ name }) => [name, null])]);
  return { kind, code, fields, template };
}

function readStructure(input: DataInput, allowed: Field['allowed'], depth: number): Structure {
  input.countValue(depth);
  const code = input.byte() & 0xff;
  const layout = BY_CODE.get(code);
  if (layout === undefined) throw new MalformedError(`unsupported data type ${code}`);
  if (allowed?.includes(layout.kind) === false) {
    throw new MalformedError(`expected ${allowed.join(' or ')}, but found ${layout.kind}`);
  }
  const structure: Record<string, unknown> = { ...layout.template };
  for (const field of layout.fields) {
    const value = readField(input, field, depth);
    if (value !== null) structure[field.name] = value;
  }
  return structure as Structure;
}

function readField(input: DataInput, { type, allowed }: Field, depth: number): unknown {
  if (type === 'boolean') return input.boolean();
  if (type === 'long') return input.long();
  if (type === 'int') return input.int();
  if (type === 'byte') return input.byte();
  if (type === 'magic') return input.raw(MAGIC.length);
  if (!input.boolean()) return null;
  if (type === 'string') return input.utf();
  if (type === 'bytes') return input.raw(input.int());
  if (type === 'array') return readArray(input, depth + 1);
  if (type !== 'throwable') return readStructure(input, allowed, depth + 1);
  const className = input.boolean() ? input.utf() : null;
  return { className, message: input.boolean() ? input.utf() : null };
}

function readArray(input: DataInput, depth: number): (Structure | null)[] {
  const items: (Structure | null)[] = [];
  for (let left = input.short(); left > 0; left--) {
    input.countValue(depth);
    items.push(input.boolean() ? readStructure(input, undefined, depth) : null);
  }
  return items;
}

function writeStructure(output: DataOutput, structure: Draft): void {
  const { code, fields } = BY_KIND.get(structure.kind) as Layout;
  output.byte(code);
  for (const { name, type } of fields) {
    writeField(output, type, (structure as Record<string, unknown>)[name] ?? null);
  }
}

function writeField(output: DataOutput, type: FieldType, value: unknown): void {
  if (type === 'boolean' || type === 'byte') return output.byte(Number(value));
  if (type === 'long') return output.long(Number(value));
  if (type === 'int') return output.int(Number(value));
  if (type === 'magic') return output.raw(MAGIC);
  output.byte(value === null ? 0 : 1);
  if (value === null) return;
  if (type === 'string') output.utf(value as string);
  else if (type === 'bytes') {
    output.int((value as Buffer).length);
    output.raw(value as Buffer);
  } else if (type === 'array') {
    output.short((value as unknown[]).length);
    for (const item of value as unknown[]) writeField(output, 'any', item);
  } else if (type === 'throwable') {
    writeField(output, 'string', (value as Throwable).className);
    writeField(output, 'string', (value as Throwable).message);
  } else writeStructure(output, value as Draft);
}
