/** The work of selectors and patterns on extreme but legal input, counted in steps. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { Prng } from '#src/base/prng.js';
import { TURN_STEPS } from '#src/base/work-budget.js';
import { Evaluation } from '#src/delivery/filter/evaluation.js';
import { compileLike, type Like, LikeProgress } from '#src/delivery/filter/like.js';
import { compileSelector, type Selector } from '#src/delivery/filter/selector.js';
import { expandedSize, foldedClassCount } from '#src/groups/consumer/regex-size.js';
import { Turns } from '#src/service/turns.js';

function recordOf(properties: Record<string, string>) {
  const headers = Object.entries(properties).map(([key, text]) => {
    return { key, value: Buffer.from(text) };
  });
  return { timestamp: 0, headers };
}

/** Calls a selector until it has a verdict, and returns the steps of each call. */
function evaluate(selector: string, properties: Record<string, string>) {
  const matches = compileSelector(selector) as Selector;
  const record = recordOf(properties);
  const slices: number[] = [];
  for (;;) {
    const budget = { left: 0 };
    const verdict = matches(record, budget);
    slices.push(-budget.left);
    if (verdict !== null) return { verdict, slices };
  }
}

/** The textbook table of all prefixes of both. */
function likeByTable(pattern: string, text: string): boolean {
  const characters = [...text];
  let row = [true, ...characters.map(() => false)];
  for (const wanted of pattern) {
    const next = [wanted === '%' && row[0] === true];
    for (const [i, character] of characters.entries()) {
      if (wanted === '%') next.push(next[i] === true || row[i + 1] === true);
      else next.push(row[i] === true && (wanted === '_' || wanted === character));
    }
    row = next;
  }
  return row.at(-1) === true;
}

test('LIKE agrees with a table, wherever it is interrupted', () => {
  const prng = new Prng(1);
  let matchCount = 0;
  for (let round = 0; round < 3_000; round++) {
    const alphabet = prng.pick([['a', 'b'], [...'aaaaaaab'], ['a', '😀', '\n', '\ud83d']]);
    const length = prng.int(0, prng.pick([6, 150]));
    const text = Array.from({ length }, () => prng.pick(alphabet)).join('');
    const odds = prng.pick([4, 60, 200]);
    const blurred = [...text].slice(prng.int(0, 3)).map((character) => {
      if (round % 2 === 0 && prng.int(0, 3) === 0) return '_';
      return prng.int(0, odds) === 0 ? prng.pick(['%', '%', '', 'a']) : character;
    });
    const pattern = prng.pick(['%', '%', '']) + blurred.join('') + prng.pick(['%', '%', '']);
    const like = compileLike(pattern, null) as Like;
    const progress = new LikeProgress();
    let result: boolean | null = null;
    while (result === null) result = like(text, progress, { left: prng.int(1, 40) });
    assert.is(result, likeByTable(pattern, text), `${pattern} on ${text}`);
    if (result) matchCount++;
  }
  assert.ok(matchCount > 500 && matchCount < 2_500, `${matchCount}`);
});

test('long patterns, lists and chains cost steps in proportion to the input', () => {
  const [long, digits] = ['a'.repeat(200_000), `${'0'.repeat(200_000)}7`];
  const numbers = Array.from({ length: 5_000 }, (_, i) => i);
  const many = Object.fromEntries(numbers.map((i) => [`p${i}`, `${i}`]));
  const cases: [string, Record<string, string>, boolean][] = [
    [`x LIKE '${'_'.repeat(32_000)}'`, { x: '€' }, false],
    [`x LIKE '${'_'.repeat(32_000)}'`, { x: '€'.repeat(32_000) }, true],
    [`x LIKE '%${'a'.repeat(32_000)}b%'`, { x: long }, false],
    [`x LIKE '${'%a'.repeat(16_000)}%b%'`, { x: `${long}b` }, true],
    [`x IN (${numbers})`, { x: digits }, true],
    [`x${'+x'.repeat(9_999)} = 70000`, { x: digits }, true],
    [`4999 IN (${Object.keys(many)})`, many, true],
  ];
  for (const [selector, properties, expected] of cases) {
    const { verdict, slices } = evaluate(selector, properties);
    const size = selector.length + JSON.stringify(properties).length;
    assert.equal([verdict, slices.length], [expected, 1], selector.slice(0, 20));
    assert.ok((slices[0] as number) < 2 * size, `${slices} steps for ${selector.slice(0, 20)}`);
  }
});

test('work that is a product comes in bounded slices, with the right result', () => {
  const x = 'a'.repeat(50_000);
  const likes = Array.from({ length: 100 }, (_, i) => `x LIKE '%b${i}!%'`).join(' OR ');
  const wildcards = `x LIKE '%${'a_'.repeat(2_000)}b%'`;
  const cases: [string, Record<string, string>, boolean][] = [
    [likes, { x: `${x}b99!` }, true],
    [likes, { x: `${x}b99?` }, false],
    [wildcards, { x: `${x}b` }, true],
    [wildcards, { x: `${x}c` }, false],
    [`x IN (${'y,'.repeat(2_000)}z)`, { x: `${x}1`, y: `${x}2`, z: `${x}1` }, true],
  ];
  for (const [selector, properties, expected] of cases) {
    const { verdict, slices } = evaluate(selector, properties);
    assert.is(verdict, expected);
    assert.ok(slices.length > 2);
    assert.ok(Math.max(...slices) < 5 * TURN_STEPS, `${slices}`);
  }
});

test('costly selectors share the turns of a thread, and cheap ones do not wait', async () => {
  const due: (() => void)[] = [];
  const turns = new Turns({ soon: (task) => void due.push(task) });
  const selector = `x LIKE '%${'a_'.repeat(2_000)}b%'`;
  const matches = compileSelector(selector) as Selector;
  let callCount = 0;
  const verdicts = [...'bcdbe'].map((last, i) => {
    const record = recordOf({ x: 'a'.repeat(20_000 + i) + last });
    const run = (budget: { left: number }) => {
      callCount++;
      return matches(record, budget);
    };
    return turns.decide(selector.length, record.headers, run, () => i === 3);
  });
  assert.is(
    turns.decide(
      10,
      [],
      () => true,
      () => false,
    ),
    true,
  );
  for (let turn = 1; due.length > 0; turn++) {
    assert.ok(callCount <= turn);
    due.shift()?.();
  }
  assert.equal(await Promise.all(verdicts), [true, false, false, false, false]);
});

test('more paused evaluations than are kept still finish when they take turns', () => {
  const program = {
    source: 'needs three slices',
    names: ['id'],
    evaluate: (evaluation: Evaluation) =>
      evaluation.like((_, progress) => {
        const calls = (callsOf.get(progress) ?? 0) + 1;
        callsOf.set(progress, calls);
        return calls > 3 ? true : null;
      }, ''),
  };
  const callsOf = new WeakMap<LikeProgress, number>();
  let waiting = Array.from({ length: 1_500 }, (_, i) => `${i}`);
  for (let round = 0; round < 12; round++) {
    waiting = waiting.filter((id) => !new Evaluation(program, () => id).decide({ left: 0 }));
  }
  assert.is(waiting.length, 0);
});

test('the size of a regular expression is known before it is compiled', () => {
  const sizes = ['a{3}b', '(ab{2,4}){10}', '(a[)(]\\)){7,}', '[]{9}[:alpha:]]{5}', '\\x{1000}'];
  assert.equal(sizes.map(expandedSize), [4, 50, 21, 5, 1]);
  assert.equal(['(?i)[a-z]\\PL[B-𞥂][B-\\x{ffff}]', '\\pL'].map(foldedClassCount), [3, 0]);
});

test.run();
