/** Random field tables and methods. */
import fc from 'fast-check';
import type { FieldTable } from '#src/protocol/amqp/field-table.js';
import { METHODS, type Method, type MethodName } from '#src/protocol/amqp/methods.js';

const unsigned = (bits: number) => fc.integer({ min: 0, max: 2 ** bits - 1 });
const signed = (bits: number) => unsigned(bits).map((value) => value - 2 ** (bits - 1));
const bytes = fc.uint8Array().map((array) => Buffer.from(array));
const text = fc.oneof(
  fc.constantFrom('', 'q', 'amq.topic', '__proto__'),
  fc.string({ unit: 'binary' }),
);
const int64 = fc.bigInt(-(2n ** 63n), 2n ** 63n - 1n);

function fields(depth: number): fc.Arbitrary<unknown> {
  const values: Record<string, fc.Arbitrary<unknown>> = {
    t: fc.boolean(),
    b: signed(8),
    B: unsigned(8),
    s: signed(16),
    u: unsigned(16),
    I: signed(32),
    i: unsigned(32),
    l: int64,
    L: int64,
    T: int64.map((value) => BigInt.asUintN(64, value)),
    f: fc.float(),
    d: fc.double(),
    D: fc.tuple(unsigned(8), unsigned(32)).map(([scale, digits]) => ({ scale, digits })),
    S: bytes,
    x: bytes,
    V: fc.constant(null),
    ...(depth > 0 && { A: fc.array(fields(depth - 1)), F: tables(depth - 1) }),
  };
  return fc.oneof(
    ...Object.entries(values).map(([type, each]) => each.map((value) => ({ type, value }))),
  );
}

export function tables(depth = 2): fc.Arbitrary<FieldTable> {
  return fc.array(fc.tuple(text, fields(depth))).map((entries) => new Map(entries) as FieldTable);
}

const DOMAINS = {
  bit: fc.boolean(),
  octet: unsigned(8),
  short: unsigned(16),
  long: unsigned(32),
  longlong: fc.maxSafeNat(),
  shortstr: text,
  longstr: bytes,
  table: tables(),
};

export function methods(names = Object.keys(METHODS) as MethodName[]): fc.Arbitrary<Method> {
  const methodOf = (name: MethodName) => {
    const used = Object.entries<keyof typeof DOMAINS>(METHODS[name][2])
      .filter(([field]) => !field.startsWith('_'))
      .map(([field, domain]) => [field, DOMAINS[domain]] as const);
    return fc
      .record(Object.fromEntries(used))
      .map((args) => ({ name, args: { ...args } }) as Method);
  };
  return fc.oneof(...names.map(methodOf));
}
