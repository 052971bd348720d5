/**
 * The whole bench at its smoke size: every workload runs against three real nodes, every run is
 * valid, every number is there. What the numbers are is not judged here.
 *
 * time limit: 1200 s
 */
import { mkdtempSync, readdirSync, rmdirSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { lograft } from '../support/cluster.js';
import { runCommand } from '../support/command.js';

const BENCH = fileURLToPath(new URL('../../bench/main.js', import.meta.url));
// The bench is a TypeScript project of its own, which the tests do not compile against.
const { deviceBytesWritten } = (await import(
  new URL('../../bench/machine/block-device.js', import.meta.url).href
)) as { deviceBytesWritten(directory: string): number | null };
const { missingRdkafka } = (await import(
  new URL('../../bench/generator/rdkafka-program.js', import.meta.url).href
)) as { missingRdkafka(): string | null };
const { isNatsBuilt } = (await import(
  new URL('../../bench/peers/nats.js', import.meta.url).href
)) as { isNatsBuilt(): boolean };
const { missingPerfTest } = (await import(
  new URL('../../bench/generator/perf-test.js', import.meta.url).href
)) as { missingPerfTest(): string | null };
const { missingJavaTools } = (await import(
  new URL('../../bench/peers/java.js', import.meta.url).href
)) as { missingJavaTools(): string | null };
const NATS = 'NATS JetStream 2.11.4';
const WORKLOADS = [
  ...['W9', 'W1-64k', 'W1-1m', 'W2-64k', 'W2-1m', 'W2-60s', 'W3-16x1', 'W3-100x5'],
  ...[
    'W4-6',
    'W4-1',
    'W4-64',
    'W4-256',
    'W4-1000',
    'W4-100x5',
    'W4-1x1',
    'W5',
    'TXN-50',
    'TXN-1',
    'W1c',
    'W2c-lz4',
    'W2c-zstd',
    'W6',
    'SHARE',
    'QUEUE-10m',
    'QUEUE-due',
    'QUEUE-k9',
    'NSQ',
    ...(missingPerfTest() === null ? ['AMQP-1', 'AMQP-100', 'AMQP-lat'] : []),
    'AMQP-excl',
    'AMQP-idle',
    ...(missingJavaTools() === null ? ['RMQ-1', 'RMQ-3', 'JMS', 'MQTT'] : []),
    'MQTT-idle',
    'W6-cold',
    'W14-1m',
    'W14-10m',
    'SEC-tls',
    'SEC-acl',
    'SEC-idle',
  ],
  ...['W7', 'W7-10000', 'W7-restart', 'UI-0', 'UI-10000', 'W8', 'W8-stop', 'W8-50', 'W2n', 'W5n'],
];

type Report = {
  readonly size: string;
  readonly systems: Readonly<Record<string, string>>;
  readonly isValid: boolean;
  readonly workloads: readonly {
    readonly key: string;
    readonly isValid: boolean;
    readonly rows: readonly {
      readonly name: string;
      readonly lograft: { readonly median: number } | null;
      readonly beside: { readonly median: number } | null;
      readonly ratio: null;
    }[];
    readonly runs: readonly { readonly faults: readonly string[] }[];
  }[];
};

function bench(...args: readonly string[]) {
  return runCommand(process.execPath, [BENCH, ...args], { timeoutMs: 1_080_000 });
}

test('every workload on three nodes', async () => {
  if (process.platform !== 'linux') return;
  const hasDevice = deviceBytesWritten(tmpdir()) !== null;
  if (!hasDevice) console.log('# skip: no single block device to count the writes of');
  const missing = missingRdkafka();
  if (missing !== null) {
    assert.is.not(process.env['CI'], 'true', missing);
    console.log(`# skip: W1c, W2c: ${missing}`);
  }
  // The bench includes NATS if it is built. beside-nats.conformance.ts requires it.
  const hasNats = isNatsBuilt();
  const directory = mkdtempSync(join(tmpdir(), 'lograft-smoke-'));
  const { status, stdout, stderr } = await bench(
    ...['--smoke', '--format', 'json', '--dir', directory],
  );
  assert.equal(readdirSync(directory), []);
  rmdirSync(directory);
  assert.is(status, 0, stderr + stdout);
  assert.is(/^librdkafka is skipped: /m.test(stderr), missing !== null, stderr);
  const report = JSON.parse(stdout) as Report;
  assert.is(report.size, 'smoke');
  assert.ok(report.isValid);
  const { version } = JSON.parse((await lograft(['version', '--format', 'json'])).stdout);
  assert.equal(report.systems, {
    lograft: `lograft ${version}`,
    ...(hasNats ? { nats: NATS } : {}),
  });
  assert.equal(
    report.workloads.map(({ key }) => key),
    WORKLOADS.filter((key) => (/^W\dc/.test(key) ? missing === null : hasNats || !/n$/.test(key))),
  );
  for (const { key, rows, runs } of report.workloads) {
    assert.equal(
      runs.map(({ faults }) => faults),
      key.endsWith('n') ? [[], []] : [[]],
      key,
    );
    // On a busy machine half a second may pass without an acknowledgement, and nothing is per it.
    const isIdle = rows.some(
      ({ name, lograft: own }) => name === 'throughput' && own?.median === 0,
    );
    for (const row of rows) {
      const isThere =
        (hasDevice || !row.name.startsWith('block device')) && !(isIdle && / per /.test(row.name));
      assert.is(Number.isFinite(row.lograft?.median), isThere, `${key} ${row.name}`);
      const isCompared = key.endsWith('n') && isThere && row.name !== 'elections';
      assert.is(Number.isFinite(row.beside?.median), isCompared, `${key} ${row.name} beside`);
    }
  }
});

test('--against reports CPU per request for both checkouts', async () => {
  if (process.platform !== 'linux') return;
  const checkout = fileURLToPath(new URL('../../..', import.meta.url));
  const { status, stdout, stderr } = await bench('--smoke', '--against', checkout, 'cpu-fetch');
  assert.is(status, 0, stderr + stdout);
  assert.match(stdout, /lograft +baseline +ratio\n +broker CPU per million requests/);
});

test('what does not exist is a usage error, help is none', async () => {
  for (const [args, text] of [
    [['--workload', 'W77'], /^lograft: no workload W77\n {2}--help lists the workloads/],
    [
      ['--speed', '9'],
      /^lograft: unknown option '--speed'\n {2}--help lists the options and workloads\n$/,
    ],
    [['--rounds', 'x'], /^lograft: --rounds x: expected a whole number, at least 1\n$/],
  ] as const) {
    const { status, stdout, stderr } = await bench(...args);
    assert.is(status, 2);
    assert.is(stdout, '');
    assert.match(stderr, text);
  }
  const help = await bench('--help', '--smoke');
  assert.equal([help.status, help.stderr], [0, '']);
  assert.match(help.stdout, /Usage: npm run bench -- .*produce-64k +W2-64k/s);
});

test.run();
