/** The incremental validator agrees with JSON.parse, however the text is split. */
import fc from 'fast-check';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { JsonValidator } from '#src/frontend/http/handlers/produce/json-validator.js';

function parses(text: string): boolean {
  try {
    JSON.parse(text);
    return true;
  } catch {
    return false;
  }
}

test('valid and mutated documents', () => {
  const insert = fc.constantFrom('', '\\u00aF', '0'.repeat(40), ...'[]{}",:\\ \n\0\ufeff-+.e01u');
  const agrees = fc.property(fc.json(), fc.nat(), fc.nat(1), insert, (json, n, cut, inserted) => {
    const at = n % (json.length + 1);
    const parts = [json.slice(0, at), inserted, json.slice(at + cut)];
    const validator = new JsonValidator();
    const isValid = parts.every((part) => validator.push(part)) && validator.end();
    return isValid === parses(parts.join(''));
  });
  fc.assert(agrees, { seed: 1, numRuns: 10_000 });
});

test('nesting is bounded', () => {
  const validator = new JsonValidator();
  assert.equal([validator.push('['.repeat(65_536)), validator.push('[')], [true, false]);
});

test.run();
