/** What the command line of the bench asks for, and which runs are good enough to be kept. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';

type Options = {
  readonly isPublished: boolean;
  readonly isHttp: boolean;
  readonly workloads: readonly { readonly key: string }[];
  readonly size: { readonly rounds: number; readonly measureMs: number };
};

// The bench is a TypeScript project of its own, which the tests do not compile against.
const { readOptions } = (await import(new URL('../../bench/options.js', import.meta.url).href)) as {
  readOptions(args: readonly string[]): Options;
};

const keysOf = (...args: readonly string[]) => readOptions(args).workloads.map(({ key }) => key);

test('workloads are selected by name or alias', () => {
  assert.equal(keysOf('produce-64k', 'latency'), ['W2-64k', 'W5']);
  assert.equal(keysOf('--headline'), ['W3-100x5', 'W2-64k', 'W4-6', 'W2-1m']);
  assert.equal(keysOf('W3'), ['W3-16x1', 'W3-100x5']);
  assert.equal(keysOf('W4-64', '--workload', 'W9'), ['W9', 'W4-64']);
  assert.equal(keysOf('W12'), keysOf('W2'));
  assert.equal(keysOf('W10'), []);
  assert.ok(keysOf().length > keysOf('W3').length);
});

test('only complete runs on an idle machine are published', () => {
  for (const args of [
    [],
    ['--full'],
    ['--headline'],
    ['latency'],
    ['W3', 'W4'],
    ['W10'],
    ['--rounds', '5'],
  ]) {
    assert.ok(readOptions(args).isPublished, args.join(' '));
  }
  for (const args of [
    ['--smoke'],
    ['--alone'],
    ['--rounds', '1'],
    ['--seconds', '60'],
    ['--allow-busy'],
    ['--against', '.'],
    ['W10', '--smoke'],
    ['W10', '--rounds', '2'],
  ]) {
    assert.not.ok(readOptions(args).isPublished, args.join(' '));
  }
});

test('sizes', () => {
  const { size } = readOptions(['--rounds', '2', '--seconds', '3']);
  assert.equal([size.rounds, size.measureMs], [2, 3_000]);
});

test('what makes no sense is refused', () => {
  for (const [args, message] of [
    [['W77'], /no workload W77/],
    [['W3-17'], /no workload W3-17/],
    [['W10', 'W3'], /http runs by itself/],
    [['W10', '--seconds', '1'], /http does not support --seconds/],
    [['--rounds', '0'], /--rounds 0: expected a whole number, at least 1/],
    [['--seconds', 'x'], /--seconds x: expected a whole number/],
    [['--smoke', '--full'], /not both/],
    [['--format', 'xml'], /xml.* table, json/],
    [['--speed', '9'], /unknown option '--speed'/],
  ] as const) {
    assert.throws(() => readOptions(args), message);
  }
});

test.run();
