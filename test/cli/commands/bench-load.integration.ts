/**
 * `lograft bench produce|latency|consume` on real nodes: what is counted is in the log, nothing of
 * a run is left, and what goes wrong has a name.
 */
import { spawn } from 'node:child_process';
import { setTimeout as sleep } from 'node:timers/promises';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { LOGRAFT, TestCluster } from '../../support/cluster.js';
import { ended } from '../../support/command.js';
import { waitFor } from '../../support/wait-for.js';

type Document = {
  readonly topic: string;
  readonly partitions: number;
  readonly connections: number;
  readonly durability: string;
  readonly recordsPerRequest: number;
  readonly records: number;
  readonly requests: number;
  readonly acknowledgedRecords: number;
  readonly grownRecords: number;
  readonly readRecords: number;
  readonly backlogRecords: number;
  readonly latencyMs: Readonly<Record<string, number>>;
  readonly errors: Readonly<Record<string, number>>;
  readonly faults: readonly string[];
};

const SHORT = ['--seconds', '1', '--warmup', '0'];
let cluster: TestCluster;

test.before(async () => {
  cluster = await TestCluster.start();
  await cluster.createTopic('orders', 2);
});
test.after(() => cluster.down());

function bench(...args: string[]): Promise<Document> {
  return cluster.json<Document>(['bench', ...args]);
}

async function topics(): Promise<string[]> {
  const found = await cluster.json<readonly { readonly name: string }[]>(['topic', 'list']);
  return found.map(({ name }) => name);
}

test('a topic is made, loaded, held against its log and deleted', async () => {
  const load = ['--batch-bytes', '2000', '--record-bytes', '100', '--connections', '7'];
  const result = await bench('produce', ...SHORT, '-p', '4', ...load, '--durability', 'cached');
  assert.match(result.topic, /^lograft-bench-/);
  assert.equal([result.partitions, result.connections], [4, 7]);
  assert.is(result.records, result.requests * result.recordsPerRequest);
  assert.ok(result.recordsPerRequest > 10 && result.recordsPerRequest < 20);
  assert.ok(result.acknowledgedRecords >= result.records && result.records > 0);
  assert.is(result.grownRecords, result.acknowledgedRecords);
  assert.is(result.durability, 'cached');
  const { p50 = 0, p99 = 0, p999 = 0, max = 0 } = result.latencyMs;
  assert.ok(0 < p50 && p50 <= p99 && p99 <= p999 && p999 <= max);
  assert.equal([result.errors, result.faults], [{}, []]);
  assert.equal(await topics(), ['orders']);
});

test('a topic that is named stays, and gets exactly so many', async () => {
  const load = ['--records', '100', '--record-bytes', '10', '--acks', '1'];
  const result = await bench('latency', 'orders', ...load);
  assert.is(result.grownRecords, 100);
  // By their offsets: values are random bytes, and one in 26 of ten has a line feed.
  const offsets = ['consume', 'orders', '-o', 'beginning', '-e', '-f', '%o\\n'];
  assert.is((await cluster.mustRun(offsets)).stdout, `${[...Array(100).keys()].join('\n')}\n`);
  const read = await bench('consume', 'orders', '--records', '250');
  assert.ok(read.readRecords >= 250);
  assert.is(read.backlogRecords, 100);
});

test('a rate is kept, by as many records as it says', async () => {
  const result = await bench('latency', ...SHORT, '--rate', '50');
  assert.ok(result.grownRecords >= 50 && result.grownRecords <= 54, `${result.grownRecords}`);
});

test('a topic is filled and read; it is kept when asked to', async () => {
  const result = await bench('consume', ...SHORT, '--fill-bytes', '2000000', '--keep', '-p', '3');
  assert.ok(result.readRecords > result.backlogRecords && result.backlogRecords >= 1954);
  assert.is(result.connections, 3);
  assert.equal((await topics()).sort(), [result.topic, 'orders']);
  await cluster.mustRun(['topic', 'delete', result.topic]);
});

test('the table, for people', async () => {
  const { stdout, stderr } = await cluster.mustRun(['bench', 'produce', ...SHORT, '-p', '1']);
  assert.match(
    stdout,
    /1 partition x 3 replicas, acks=all, synced, 1 connection x 5 in flight, 63 x/,
  );
  assert.match(stdout, /RECORDS\/S +MB\/S +REQUESTS\/S +P50 MS +P99 MS +P99.9 MS +MAX MS\n +\d/);
  assert.match(stdout, /(\d+) records acknowledged in all; the log grew by \1\n/);
  assert.is(stderr, '', 'progress is for terminals');
});

test('whoever interrupts gets the numbers so far, and the topic goes', async () => {
  const load = ['--seconds', '600', '--rate', '500'];
  const args = ['bench', 'produce', ...load, '--format', 'json', '--data'];
  const child = spawn(process.execPath, [LOGRAFT, ...args, cluster.dataDir]);
  let stdout = '';
  child.stdout.on('data', (chunk: Buffer) => (stdout += chunk));
  await waitFor('its topic', async () => (await topics()).length === 2);
  await sleep(1_000);
  child.kill('SIGINT');
  const [status] = await ended(child);
  assert.is(status, 0);
  const result = JSON.parse(stdout) as Document;
  assert.equal(result.faults, []);
  assert.ok(result.acknowledgedRecords > 0);
  assert.equal(await topics(), ['orders']);
});

test('what cannot be is named, with the way out', async () => {
  for (const [args, status, text] of [
    ['produce nope', 1, /there is no topic nope\n {2}omit the topic/],
    ['consume orders --fill-bytes 1', 2, /--fill-bytes: applies only to a temporary topic/],
    ['produce orders -p 3', 2, /-p 3: applies only to a temporary topic, not to orders\n {2}omit/],
    ['produce orders --keep', 2, /--keep: applies only to a temporary topic/],
    ['produce --acks 0', 2, /--acks 0: there are no responses/],
    ['produce --acks 2', 2, /--acks 2: expected all, 1 or 0/],
    ['produce --connections 1', 2, /--connections 1: 3 brokers lead .*\n {2}expected at least 3/],
    ['produce --records 5 --seconds 2', 2, /cannot be combined with --seconds/],
    ['consume --records 5 --warmup 2', 2, /cannot be combined with --seconds or --warmup/],
    ['produce --in-flight 9999 --batch-bytes 999999', 2, /in memory\n {2}at most 1.0 GiB/],
    ['produce --record-bytes 0', 2, /--record-bytes 0: expected a whole number/],
    ['produce --rate none', 2, /--rate none/],
    ['latency --durability never', 2, /never.* synced, cached/],
    ['produce --speed 9', 2, /unknown option '--speed'/],
    ['produce -c durability=what', 1, /Invalid value what/],
    ['produce --bootstrap 127.0.0.1:1', 3, /no broker answers \(127\.0\.0\.1:1/],
  ] as const) {
    const result = await cluster.run(['bench', ...args.split(' ')]);
    assert.is(result.status, status, `${args}: ${result.stderr}`);
    assert.match(result.stderr, text);
    assert.is(result.stdout, '');
  }
  const empty = ['topic', 'create', 'empty', '-p', '1'];
  await cluster.mustRun(empty);
  const nothing = await cluster.run(['bench', 'consume', 'empty']);
  assert.is(nothing.status, 1);
  assert.match(nothing.stderr, /empty has no records to read\n {2}`lograft bench produce empty`/);
  assert.equal((await topics()).sort(), ['empty', 'orders']);
});

test('the death of a node is counted; the load goes on, the exit code is 1', async () => {
  const args = ['bench', 'produce', '--seconds', '6', '--connections', '6', '--format', 'json'];
  const running = cluster.run(args, { timeoutMs: 60_000 });
  await sleep(3_500);
  cluster.signal(2, 'SIGKILL');
  const { status, stdout, stderr } = await running;
  const result = JSON.parse(stdout) as Document;
  assert.is(status, 1, stderr);
  assert.ok(Object.keys(result.errors).length > 0, stdout);
  assert.ok(result.grownRecords >= result.acknowledgedRecords, stdout);
  assert.equal(result.faults.length, Object.keys(result.errors).length);
  await cluster.startNode(2);
});

test.run();
