/**
 * `lograft queue` and `lograft message` against the in-process cluster.
 * time limit: 180 s
 */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { createClient } from '#src/queue-client/create-client.js';
import { startCluster } from '#src/testing/start-cluster.js';
import { LOGRAFT, lograft } from '../../support/cluster.js';
import { runCommand } from '../../support/command.js';
import { tempDir } from '../../support/temp-dir.js';
import { waitFor } from '../../support/wait-for.js';

const cluster = await startCluster({ nodes: 1 });
const client = createClient({ urls: cluster.urls });
const url = ['--url', cluster.urls.join()];
test.after(() => client.close().then(() => cluster.close()));

async function run(line: string, status = 0, input: string | Buffer = ''): Promise<string> {
  const result = await lograft([...line.split(' '), ...url], { input });
  assert.is(result.status, status, `${line}: ${result.stderr}`);
  return status === 0 ? result.stdout : result.stderr;
}

test('lines are read as produce reads them, and -n leases no more than it prints', async () => {
  await client.createQueue('lines', { configs: { 'queue.retention.ms': '1h' } });
  await run('queue send lines -K :', 0, Buffer.from('\ufeffa:Zoë\r\nb:two\r\nthree', 'utf16le'));
  assert.is(await run('queue receive lines -n 2 -f %k=%v;'), 'a=Zoë;b=two;');
  const { value, attempt } = JSON.parse(await run('queue receive lines -e --format json'));
  assert.equal([value, attempt], ['three', 1]);
  await run('queue seek lines --to 2');
  assert.is(await run('queue purge lines'), 'dropped 1 message from lines\n');
});

test('a rejected message is shown as text, and only dead letters are redriven', async () => {
  await run('queue create jobs -c dead.letter.topic=dead');
  await client.send('jobs', '\x1b[2J\n');
  await run('queue receive jobs --settle reject --reason \x07');
  await waitFor('the dead letter', async () => (await countsOf('dead')).available === 1);
  assert.match(await run('queue peek dead'), 'rejected in jobs: \\u0007  \\u001b[2J\\n');
  assert.is(await run('queue redrive dead'), 'moved 1 message\n');
  await waitFor('the redriven message', async () => (await countsOf('jobs')).available === 1);
  assert.match(await run('queue redrive jobs', 1), 'left 1 message in jobs');
});

test('a delayed binary message is found by its id and cancelled', async () => {
  await client.createQueue('later');
  assert.match(await run('queue send later x --delay 30', 2), 'with a unit');
  await run('queue send later --file - --delay 30m --id a&b', 0, Buffer.of(0xff, 0xfe, 10));
  const found = JSON.parse(await run('message find later --id a&b --format json'));
  assert.equal([found.valueBase64, found.subscriptions[0].state], ['//4K', 'scheduled']);
  assert.match(await run('queue cancel later 0'), 'was scheduled');
});

test('a trace shows each attempt as text, and says when tracing is off', async () => {
  await client.createQueue('untraced');
  assert.match(await run('message trace untraced --id a', 1), 'trace.enable=true');
  assert.match(await run('message trace untraced --id a --key b', 2), 'one of');
  await run('queue create traced -c trace.enable=true');
  await client.send('traced', 'x', { id: 'a' });
  await run('queue receive traced -n 1 --settle reject --reason \x07');
  const args = ['message', 'trace', 'traced', '--id', 'a', ...url];
  await waitFor('the history', async () =>
    /delivered +attempt 1.*\n.*rejected .*\\u0007/.test((await lograft(args)).stdout),
  );
});

test('a long line is skipped, and a full queue says where the input stopped', async () => {
  await client.createQueue('small', { configs: { 'max.length': 3, 'max.message.bytes': 1_000 } });
  const errors = await run('queue send small', 1, `1\n${'x'.repeat(2_000)}\n3\n4\n5\n6\n`);
  assert.match(errors, /skipping line 2.*acked 3 failed 3.*max\.length.*from line 5 on/s, errors);
});

test('a message that is written only in part is not acknowledged', async () => {
  await client.createQueue('large');
  await client.send('large', 'x'.repeat(5_000));
  const command = [process.execPath, LOGRAFT, 'queue', 'receive', 'large', '-e', ...url];
  const args = ['-c', 'ulimit -f 1; exec "$@" > out', 'bash', ...command];
  assert.match((await runCommand('bash', args, { cwd: tempDir('receive') })).stderr, 'EFBIG');
  const { available, leased } = await countsOf('large');
  assert.is(available + leased, 1);
});

function countsOf(queue: string): Promise<{ available: number; leased: number }> {
  return client.request('GET', `/queues/${queue}/subscriptions/${queue}`);
}

test.run();
