/** Tag and SQL filters: their results, their error messages, and seeded random input. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { LograftError } from '#src/base/errors.js';
import { Prng } from '#src/base/prng.js';
import { compileFilter } from '#src/delivery/filter/filter.js';

const HEADERS = Object.entries({
  'lograft-tag': 'paid',
  'content-type': 'text/plain',
  region: 'eu',
  total: '100',
  limit: '20',
  rush: 'true',
  größe: "5'_😀",
}).map(([key, value]) => ({ key, value: Buffer.from(value) }));

const passes = (sql: string) => compileFilter(null, sql)?.(HEADERS, { left: 0 });

test('conditions are true, false or unknown as in SQL', () => {
  const cases: [string, boolean | null][] = [
    ["region = 'eu' and TAGS in ('new', 'paid')", true],
    ["Region = 'eu'", null],
    ['total > limit AND total >= 1e2 AND total <= 100.0 AND total <> 7', true],
    ["total = '100.0'", false],
    ['total - limit * 2 - 10 = -(-50) AND total % 30 = 10', true],
    ['total / 0 = 1', null],
    ['total BETWEEN 100 AND 100 AND limit NOT BETWEEN 21 AND 30', true],
    ['rush AND rush = TRUE', true],
    ['TRUE OR FALSE AND FALSE', true],
    ['region > 5', null],
    ['missing IS NULL AND region IS NOT NULL AND constructor IS NULL', true],
    ['missing = 1 OR rush', true],
    ['missing = 1 AND rush', null],
    ['missing = 1 AND NOT rush', false],
    ["missing NOT IN ('a')", null],
    [`"content-type" LIKE 'text/%'`, true],
    ["größe LIKE '5''!__' ESCAPE '!'", true],
    ["region LIKE 'e.'", false],
    [`0${'+1'.repeat(2000)} = 2000`, true],
  ];
  for (const [sql, expected] of cases) {
    assert.equal(
      [passes(sql), passes(`NOT (${sql})`)],
      [expected === true, expected === false],
      sql,
    );
  }
});

test('a message must pass both filters', () => {
  assert.is(compileFilter(' * ', ' '), null);
  assert.is(compileFilter('new || paid', 'rush')?.(HEADERS, { left: 0 }), true);
  assert.is(compileFilter('new', 'rush')?.(HEADERS, { left: 0 }), false);
  assert.is(compileFilter('paid', 'NOT rush')?.(HEADERS, { left: 0 }), false);
  assert.is(compileFilter('paid', null)?.([], { left: 0 }), false);
});

test('an error says where the mistake is', () => {
  const cases: [string, RegExp][] = [
    ['a == 1', /character 4: expected a name or a value, found "="/],
    ["a = 'it''s", /character 5: the quote is not closed/],
    ['a = 1 && b', /character 7: unexpected "&"/],
    ['(a = 1', /character 7: expected \), found the end/],
    ['a b', /character 3: expected an operator or the end/],
    ['a AND 1', /character 7: expected a condition, found a number/],
    ["content-type = 'a'", /character 1: .* in double quotes/],
    ["a LIKE 'x!' ESCAPE '!'", /character 8: the pattern ends in an escape/],
    ['('.repeat(4000), /more than 64 levels/],
    ['a'.repeat(4097), /at most 4096 characters/],
  ];
  for (const [sql, message] of cases) assert.throws(() => passes(sql), message, sql);
  assert.throws(() => compileFilter('a || b | c', null), /tag filter at character 8/);
});

test('random tokens either compile or are refused with a position', () => {
  const prng = new Prng(2);
  const words = "total rush 1 'a' ' ( ) , = < - * AND OR NOT IS NULL IN LIKE BETWEEN".split(' ');
  for (let round = 0; round < 10_000; round++) {
    const sql = Array.from({ length: prng.int(1, 8) }, () => prng.pick(words)).join(' ');
    try {
      assert.type(passes(sql), 'boolean');
    } catch (error) {
      assert.ok(error instanceof LograftError && /at character \d/.test(error.message), sql);
    }
  }
});

test.run();
