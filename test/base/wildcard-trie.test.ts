/** The wildcard trie against a naive matcher, and its memory and work on extreme patterns. */
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { LongKeyMap, mapKey } from '#src/base/map-key.js';
import { Prng } from '#src/base/prng.js';
import { WildcardTrie } from '#src/base/wildcard-trie.js';

setFlagsFromString('--expose-gc');
const collectGarbage = runInNewContext('gc') as () => void;

function heapBytes(): number {
  collectGarbage();
  return process.memoryUsage().heapUsed;
}

const wordsOf = (text: string) => (text === '' ? [] : text.split('.'));

function matches([first, ...rest]: readonly string[], words: readonly string[]): boolean {
  if (first === undefined) return words.length === 0;
  if (first === '#') return [...words, ''].some((_, i) => matches(rest, words.slice(i)));
  return words.length > 0 && ['*', words[0]].includes(first) && matches(rest, words.slice(1));
}

test('it agrees with a naive matcher while nodes split and merge', () => {
  const prng = new Prng(1);
  const long = 'a'.repeat(5_000);
  const draw = (words: string[]) =>
    Array.from({ length: prng.int(0, 6) }, () => prng.pick(words)).join('.');
  const trie = new WildcardTrie<string>('.', '*');
  const patterns = new Set<string>();
  for (let round = 0; round < 3_000; round++) {
    const drawn = draw(['a', 'a', 'ab', '', '*', '#', ...(round % 20 === 0 ? [long] : [])]);
    if (patterns.size > 30 || round % 3 === 0) {
      const pattern = patterns.size > 30 ? prng.pick([...patterns]) : drawn;
      trie.delete(pattern, pattern);
      patterns.delete(pattern);
    } else {
      trie.add(drawn, drawn);
      patterns.add(drawn);
    }
    const names = [draw(['a', 'a', 'ab', '', '*', '#']), draw(['a', long])].slice(round % 2);
    const expected = [...patterns].filter((pattern) =>
      names.some((name) => matches(wordsOf(pattern), wordsOf(name))),
    );
    assert.equal(trie.match(names, { left: 0 }, -Infinity)?.sort(), expected.sort());
  }
});

test('memory follows the size of the live patterns', () => {
  const trie = new WildcardTrie<number>('/', '+');
  const before = heapBytes();
  for (let i = 0; i < 12_000; i++) trie.add(`${i}${'/'.repeat(200)}`, i);
  for (let i = 0; i < 300; i++) {
    const kept = `a-prefix-that-stays-${i}/and-its-second-level`;
    trie.add(`${kept}/${'x'.repeat(60_000)}`, i);
    trie.add(kept, i);
    trie.delete(`${kept}/${'x'.repeat(60_000)}`, i);
  }
  const bytes = heapBytes() - before;
  assert.ok(bytes < 12_000 * 800, `${bytes} bytes`);
  assert.equal(trie.match([`7${'/'.repeat(200)}`], { left: 0 }, -Infinity), [7]);
});

test('a run of # is linear, and a costly match stops at its limit', () => {
  const trie = new WildcardTrie<string>('.', '*');
  const name = `${'a.'.repeat(126)}b`;
  trie.add(`${'#.'.repeat(126)}b`, 'run');
  const budget = { left: 2_000 };
  assert.equal(trie.match([name], budget, 0), ['run']);
  trie.add(`${'#.a.'.repeat(60)}c`, 'alternating');
  budget.left = 100_000;
  assert.is(trie.match(new Array(500).fill(name), budget, 0), null);
  assert.ok(budget.left > -20_000);
});

test('the keys of long texts are distinct, and short enough for V8 to hash', () => {
  const long = 'a'.repeat(20_000);
  const keys = [`${long}\ud800`, `${long}\ud801`, long, mapKey(long)].map(mapKey);
  assert.is(new Set(keys).size, 4);
  assert.ok(keys.every(({ length }) => length <= 16_383));
  const map = new LongKeyMap<number>().set(`${long}1`, 1).set('short', 2).set(`${long}3`, 3);
  assert.equal(
    [map.delete(`${long}1`), map.has(`${long}1`), map.get(`${long}3`)],
    [true, false, 3],
  );
  assert.equal([...map].flat(), ['short', 2, `${long}3`, 3]);
  assert.equal([...map.keys()], ['short', `${long}3`]);
});

test('a match stops at its budget among the many children of one node', () => {
  const trie = new WildcardTrie<number>('.', '*');
  const words = Array.from({ length: 2_000 }, (_, i) => String(i));
  for (const [i, word] of words.entries()) trie.add(`#.${word}`, i);
  const budget = { left: 100_000 };
  assert.is(trie.match([words.join('.')], budget, 0), null);
  assert.ok(budget.left > -10_000, `${-budget.left} steps beyond the budget`);
});

test.run();
