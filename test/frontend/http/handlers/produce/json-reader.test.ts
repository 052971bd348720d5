/** Compares the JSON reader with JSON.parse on valid and damaged documents. */
import fc from 'fast-check';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { JsonReader } from '#src/frontend/http/handlers/produce/json-reader.js';
import { Problem } from '#src/frontend/http/handlers/problem.js';

function build(reader: JsonReader): unknown {
  if (reader.isAtArray) {
    const elements: unknown[] = [];
    reader.array(() => elements.push(build(reader)));
    return elements;
  }
  if (!reader.isAtObject) return slice(reader);
  const members: [string, unknown][] = [];
  reader.object((name) => members.push([name, build(reader)]));
  return Object.fromEntries(members);
}

function slice(reader: JsonReader): unknown {
  return JSON.parse(reader.value().source.toString());
}

/** Returns null if `parse` throws the expected kind of error. */
function outcome(parse: () => unknown, kind: typeof Problem | typeof SyntaxError): string | null {
  try {
    return JSON.stringify(parse());
  } catch (error) {
    if (error instanceof kind) return null;
    throw error;
  }
}

test('accepts the same documents as JSON.parse, with the same values', () => {
  const inserted = fc.constantFrom('', '\\u12', '\\u00e9', ...'"\\,:[]{}0-+.eE \t\n\0é');
  const edit = fc.tuple(fc.nat(), fc.nat(2), inserted);
  fc.assert(
    fc.property(fc.jsonValue(), fc.nat(1), edit, (value, indent, [position, removed, insert]) => {
      const valid = JSON.stringify(value, null, indent);
      const at = position % (valid.length + 1);
      const bytes = Buffer.from(valid.slice(0, at) + insert + valid.slice(at + removed));
      const expected = outcome(() => JSON.parse(bytes.toString()), SyntaxError);
      for (const read of [build, slice]) {
        const parse = (): unknown => {
          const reader = new JsonReader(bytes);
          const result = read(reader);
          reader.finish();
          return result;
        };
        assert.is(outcome(parse, Problem), expected);
      }
    }),
    { numRuns: 5_000, seed: 1 },
  );
});

test('unescapes long strings wherever the chunks end', () => {
  const unit = '€\\ud83d\\uDE00\\\\udc00\\n😀';
  for (let shift = 0; shift < Buffer.byteLength(unit); shift++) {
    const json = `"${'x'.repeat(shift)}${unit.repeat(2_000)}"`;
    const bytes = new JsonReader(Buffer.from(json)).value().asBytes();
    assert.ok(bytes.equals(Buffer.from(JSON.parse(json))), `shift ${shift}`);
  }
});

test('an error names the line, the byte and an invisible character', () => {
  const reader = new JsonReader(Buffer.from('1\n \r\n[\u00a0]'));
  assert.throws(() => reader.lines(() => reader.value()), /line 3 .* U\+00A0 at byte 6/);
});

test.run();
