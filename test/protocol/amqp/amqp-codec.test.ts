/** The AMQP codec: round trips, agreement with amqplib's generated codec, and damaged input. */
import { deepStrictEqual } from 'node:assert';
import { createRequire } from 'node:module';
import fc from 'fast-check';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { AmqpError } from '#src/protocol/amqp/amqp-error.js';
import { decodeField, encodeField, type FieldValue } from '#src/protocol/amqp/field-table.js';
import { tableFromJson, tableToJson } from '#src/protocol/amqp/field-values.js';
import { readFrame, writeMethodFrame } from '#src/protocol/amqp/frames.js';
import { decodeMethod } from '#src/protocol/amqp/method-codec.js';
import { METHODS, type Method } from '#src/protocol/amqp/methods.js';
import { decodeProperties, encodeProperties } from '#src/protocol/amqp/properties.js';
import { Writer } from '#src/protocol/amqp/writer.js';
import { methods, tables } from './arbitraries.js';

const RUNS = { seed: 91, numRuns: 500 };
const amqplib = createRequire(createRequire(import.meta.url).resolve('amqplib'))('./lib/defs.js');

function encode({ name, args }: Method): Buffer {
  const writer = new Writer(1);
  writeMethodFrame(writer, 1, name, args);
  return writer.written();
}

function decode(bytes: Buffer): Method | null {
  const frame = readFrame(bytes, 0, 131_072);
  return frame && decodeMethod(frame.payload);
}

test('every method and field type survives a round trip', () => {
  const check = (method: Method) => deepStrictEqual(decode(encode(method)), method);
  fc.assert(fc.property(methods(), check), RUNS);
});

test('the ids and argument types are those of amqplib', () => {
  for (const [name, [classId, methodId, args]] of Object.entries(METHODS)) {
    const theirs = amqplib.info((classId << 16) | methodId);
    assert.is(name.replace(/\W/g, ''), theirs.name.toLowerCase());
    // Its five bits are skipped as one octet.
    if (name === 'access.request') continue;
    assert.equal(
      Object.values(args),
      theirs.args.map(({ type }: { type: string }) => type),
      name,
    );
  }
});

test('damaged methods and properties decode or throw a frame error', () => {
  const properties = tables().map((headers) => encodeProperties({ headers, timestamp: 1n }));
  const damage = fc.array(fc.tuple(fc.nat(), fc.nat(255)), { minLength: 1, maxLength: 3 });
  const cases = [
    [methods().map(encode), decode],
    [properties, decodeProperties],
  ] as const;
  for (const [inputs, parse] of cases) {
    const property = fc.property(inputs, damage, (bytes, changes) => {
      for (const [at, byte] of changes) bytes[at % bytes.length] = byte;
      try {
        return parse(bytes) !== undefined;
      } catch (error) {
        return error instanceof AmqpError && error.code === 501;
      }
    });
    fc.assert(property, RUNS);
  }
});

test('a binary correlation id survives a round trip', () => {
  const property = fc.property(fc.uint8Array({ maxLength: 255, size: 'max' }), (id) => {
    const raw = Buffer.from([4, 0, id.length, ...id]);
    return encodeProperties(decodeProperties(raw)).equals(raw);
  });
  fc.assert(property, { ...RUNS, numRuns: 100 });
});

test('a long text is cut between characters', () => {
  assert.is(decodeProperties(encodeProperties({ type: 'é'.repeat(200) })).type, 'é'.repeat(127));
});

test('nesting is bounded', () => {
  const nest = (depth: number): FieldValue => ({
    type: 'A',
    value: depth ? [nest(depth - 1)] : [],
  });
  assert.equal(decodeField(encodeField(nest(64))), nest(64));
  assert.throws(() => decodeField(encodeField(nest(65))), /nested more than 64/);
});

test('JSON converts to a table and back', () => {
  const json = '{"__proto__":{"a":[1,-2.5,"é",true,null]}}';
  assert.is(JSON.stringify(tableToJson(tableFromJson(JSON.parse(json)))), json);
});

test.run();
