/** The prefixes of a permission's pattern must never cover a name that it does not match. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { branchesOf } from '#src/service/definitions/pattern-branches.js';

function sequences(parts: readonly string[], length: number): string[] {
  if (length === 0) return [''];
  return ['', ...sequences(parts, length - 1).flatMap((head) => parts.map((part) => head + part))];
}

test('alternatives become names and prefixes', () => {
  assert.equal(branchesOf('^(amq\\.gen.*|logs)$'), {
    branches: [
      { text: 'amq.gen', isPrefix: true },
      { text: 'logs', isPrefix: false },
    ],
    isExact: true,
  });
  assert.equal(branchesOf('^(?!amq\\.).*'), { branches: [], isExact: false });
});

test('short patterns agree with RegExp', () => {
  const names = sequences(['a', 'b', '.'], 3).slice(1);
  const parts = ['^', '$', 'a', '.', '\\.', '.*', '\\.*', '|', 'b?', '(a|b.*)'];
  for (const pattern of sequences(parts, 4)) {
    const { branches, isExact } = branchesOf(pattern);
    const regex = new RegExp(pattern);
    const wrong = names.find((name) =>
      branches.some(({ text, isPrefix }) => (isPrefix ? name.startsWith(text) : name === text))
        ? !regex.test(name)
        : isExact && regex.test(name),
    );
    assert.is(wrong, undefined, pattern);
  }
});

test.run();
