/** From results to docs/benchmarks.md. */
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { test } from 'uvu';
import * as assert from 'uvu/assert';

const DOCUMENT = fileURLToPath(new URL('../../../docs/benchmarks.md', import.meta.url));

// The bench is a TypeScript project of its own, which the tests do not compile against.
const load = (file: string): Promise<unknown> =>
  import(new URL(`../../bench/${file}`, import.meta.url).href);
const { makeDocument, publish } = (await load('reporting/results.js')) as {
  makeDocument(): string;
  publish(name: string, result: object, root: string): void;
};

const spread = (median: number) => ({ median, min: median - 1, max: median + 1 });
const throughput = { name: 'throughput', unit: 'MB/s', better: 'higher' };
const elections = { name: 'elections', unit: '', better: 'lower' };
const run = { system: 'lograft', round: 1, idleBefore: 0.978, values: {}, faults: [] };
const workload = {
  name: 'produce-64k',
  warmUps: {},
  title: 'batches',
  durability: 'cached',
  beside: 'kafka',
  acknowledged: { lograft: 'a majority', kafka: 'everywhere' },
  isValid: false,
  rows: [
    { ...throughput, lograft: spread(600), beside: spread(100), ratio: 6 },
    { ...elections, lograft: spread(0), beside: null, ratio: null },
  ],
  runs: [run],
};
const report = {
  size: 'full',
  startedAt: '2026-01-02T03:04:05.000Z',
  machine: { CPU: 'one | two', cores: 2 },
  settings: { rounds: 3 },
  systems: { lograft: 'lograft 1', kafka: 'Kafka 2' },
};
const invalid = { ...run, faults: ['the machine is busy'] };

/** Publishes each variation of the workload in order, and returns the page. */
function pageAfter(...variations: readonly object[]): string {
  const root = mkdtempSync(join(tmpdir(), 'lograft-results-'));
  const page = join(root, 'docs/benchmarks.md');
  try {
    for (const dir of ['docs', 'bench/results']) mkdirSync(join(root, dir), { recursive: true });
    writeFileSync(page, '# Method\n');
    for (const variation of variations) {
      publish(workload.name, { ...report, workloads: [{ ...workload, ...variation }] }, root);
    }
    return readFileSync(page, 'utf8');
  } finally {
    rmSync(root, { recursive: true });
  }
}

test('publishing keeps the prose and replaces the earlier result', () => {
  const page = pageAfter({ title: 'earlier' }, {});
  assert.match(page, /^# Method\n.*### 2026-01-02, lograft 1.*cores 2/s);
  assert.match(page, '(cached) | throughput, MB/s | 600 (599–601) | Kafka 2: 100 (99–101) | 6 × |');
  assert.not.match(page, 'earlier');
});

test('unsteady systems and invalid runs are flagged', () => {
  const warmUps = { lograft: { isSteady: true }, kafka: { isSteady: false } };
  const page = pageAfter({ warmUps, runs: [run, run, invalid] });
  assert.match(page, '(cached); **kafka unsteady**; **1 of 3 runs invalid** |');
});

test('a result is not published if most runs of one system are invalid', () => {
  assert.is(pageAfter({}, { runs: [run, run, { ...invalid, system: 'kafka' }] }), pageAfter({}));
});

test('the page in the repository is made of the results in the repository', () => {
  assert.is(readFileSync(DOCUMENT, 'utf8'), makeDocument());
});

test.run();
