/**
 * The payload of a method frame: class:u16 method:u16 arguments. Adjacent bit arguments share one
 * octet, lowest bit first.
 */
import { AmqpError } from './amqp-error.js';
import { type Domains, readDomain, writeDomain } from './domains.js';
import { type Args, type Method, type MethodName, METHODS } from './methods.js';
import { Reader } from './reader.js';
import { isBinary } from './short-string.js';
import type { Writer } from './writer.js';

type Field = {
  /** Null if reserved. */
  readonly name: string | null;
  readonly domain: keyof Domains | 'bit';
  /** Of a bit within its octet. */
  readonly mask: number;
};
type Layout = { readonly name: string; readonly id: number; readonly fields: readonly Field[] };

const LAYOUTS = Object.entries(METHODS).map(([name, [classId, methodId, args]]): Layout => {
  let mask = 0;
  const fields = Object.entries<Field['domain']>(args).map(([field, domain]) => {
    mask = domain === 'bit' ? 2 * mask || 1 : 0;
    return { name: field.startsWith('_') ? null : field, domain, mask };
  });
  return { name, id: (classId << 16) | methodId, fields };
});
const BY_ID = new Map(LAYOUTS.map((layout) => [layout.id, layout]));
const BY_NAME = new Map(LAYOUTS.map((layout) => [layout.name, layout]));
const RESERVED: Readonly<Record<string, unknown>> = { shortstr: '', longstr: Buffer.alloc(0) };

/** Throws AmqpError. */
export function decodeMethod(payload: Buffer): Method {
  const reader = new Reader(payload);
  const id = reader.long();
  const layout = BY_ID.get(id);
  if (layout === undefined) {
    throw new AmqpError('FRAME_ERROR', `unknown method ${id & 0xffff} of class ${id >>> 16}`);
  }
  const args: Record<string, unknown> = {};
  let bits = 0;
  for (const { name, domain, mask } of layout.fields) {
    if (mask === 1) bits = reader.octet();
    const value = domain === 'bit' ? (bits & mask) !== 0 : readDomain(reader, domain);
    if (typeof value === 'string' && isBinary(value)) {
      throw new AmqpError('FRAME_ERROR', 'Malformed UTF-8 in shortstr');
    }
    if (name !== null) args[name] = value;
  }
  reader.expectEnd();
  return { name: layout.name, args } as Method;
}

export function writeMethod<N extends MethodName>(writer: Writer, method: N, args: Args<N>): void {
  const { id, fields } = BY_NAME.get(method) as Layout;
  writer.long(id);
  for (const { name, domain, mask } of fields) {
    const value = name === null ? (RESERVED[domain] ?? 0) : args[name as keyof Args<N>];
    if (mask === 1) writer.octet(0);
    if (domain !== 'bit') writeDomain(writer, domain, value);
    else if (value) (writer.bytes[writer.length - 1] as number) |= mask;
  }
}
