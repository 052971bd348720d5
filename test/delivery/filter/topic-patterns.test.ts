/** Topic names and patterns. Three matchers are compared with a naive one on random cases. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { Prng } from '#src/base/prng.js';
import { PatternTrie } from '#src/delivery/filter/pattern-trie.js';
import {
  literalPrefix,
  matchesPattern,
  nameError,
  nameOfKey,
  patternError,
} from '#src/delivery/filter/topic-patterns.js';

function naiveMatch(pattern: string, name: string): boolean {
  if (name.startsWith('$') && /^[+#]/.test(pattern)) return false;
  const levels = name.split('/');
  for (const level of pattern.split('/')) {
    if (level === '#') return true;
    const next = levels.shift();
    if (next === undefined || (level !== '+' && level !== next)) return false;
  }
  return levels.length === 0;
}

test('the examples of the specification', () => {
  for (const name of ['sport', 'sport/', 'sport/a/b']) assert.ok(matchesPattern('sport/#', name));
  assert.not(matchesPattern('sport/+', 'sport'));
  assert.ok(matchesPattern('+/+', '/finance'));
  assert.not(matchesPattern('+', '/finance'));
  assert.not(matchesPattern('#', '$SYS/a'));
  assert.ok(matchesPattern('$SYS/#', '$SYS/a'));
});

test('invalid names and patterns are refused', () => {
  const invalid = [
    '',
    'a\0',
    '\ud800',
    'é'.repeat(32_768),
    '/'.repeat(201),
    'a#',
    'a+',
    '+a',
    '++',
  ];
  for (const text of [...invalid, '#/a', '#\n', '+#']) assert.ok(patternError(text), text);
  for (const text of [...invalid, '+', 'a/#']) assert.ok(nameError(text), text);
  for (const text of ['/', ' ', '😀/*', 'a'.repeat(65_535), '/'.repeat(200)]) {
    assert.equal([nameError(text), patternError(text)], [null, null]);
  }
});

test('every key has a name', () => {
  const keys = ['a/b', 'a/+/#\0', '', '/'.repeat(300), 'a'.repeat(70_000)];
  assert.equal([null, Buffer.of(0xff), ...keys.map((key) => Buffer.from(key))].map(nameOfKey), [
    'pubsub',
    '\ufffd',
    'a/b',
    'a/_/__',
    'pubsub',
    'pubsub',
    'pubsub',
  ]);
});

test('the matcher, the prefix and the trie agree with a naive matcher', () => {
  const random = new Prng(35);
  const words = ['a', 'ab', '', '$s', '*'];
  const text = (from: string[]) =>
    Array.from({ length: random.int(1, 4) }, () => random.pick(from)).join('/');
  const trie = new PatternTrie<{ pattern: string }>();
  const entries: { pattern: string }[] = [];
  for (let round = 0; round < 3_000; round++) {
    const added = { pattern: text([...words, '+', '+', '#']) };
    if (patternError(added.pattern) !== null) continue;
    entries.push(added);
    trie.add(added);
    if (entries.length > 30) trie.delete(entries.splice(random.int(0, 29), 1)[0] as typeof added);
    const name = text(words) || 'a';
    const patterns = entries.map(({ pattern }) => pattern).sort();
    const expected = patterns.filter((pattern) => naiveMatch(pattern, name));
    const found = trie.match(name, { left: 0 }).map(({ pattern }) => pattern);
    const matched = patterns.filter((pattern) => matchesPattern(pattern, name));
    assert.equal([found.sort(), matched], [expected, expected], name);
    assert.ok(expected.every((pattern) => name.startsWith(literalPrefix(pattern))));
  }
});

test.run();
