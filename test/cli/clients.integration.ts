/** `produce`, `consume` and `group` as processes, against a cluster in this process. */
import { startCluster } from '#src/testing/start-cluster.js';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { lograft } from '../support/cluster.js';

const cluster = await startCluster();
test.after(() => cluster.close());

function run(command: string, input: string | Buffer = '') {
  return lograft([...command.split(' '), '-b', cluster.brokers.join()], { input });
}

async function stdoutOf(command: string, input?: string | Buffer): Promise<string> {
  const { status, stdout, stderr } = await run(command, input);
  assert.is(status, 0, stderr);
  return stdout;
}

test('produce sends headers and tombstones, and reads UTF-16', async () => {
  await stdoutOf(
    'produce keyed -K : -Z -H a=1=2 -H a',
    Buffer.from('\ufeffü:v\r\nü:\r\n', 'utf16le'),
  );
  const args = ['consume', 'keyed', '-e', '-f', '%k %S %h\\n'];
  const { stdout } = await lograft([...args, '--bootstrap-server', cluster.brokers.join()]);
  assert.is(stdout, 'ü 1 a=1=2,a=NULL\nü -1 a=1=2,a=NULL\n');
});

test('a line above the limit of the topic fails alone, and fits when compressed', async () => {
  await stdoutOf('topic create small -c max.message.bytes=50kB');
  const long = `${'x'.repeat(300_000)}\n`;
  const { status, stderr } = await run('produce small', `a\n${long}b\n`);
  assert.is(status, 1);
  assert.match(stderr, /acked 2 failed 1\nlograft: line 2: longer than 50000 bytes/);
  for (const codec of ['gzip', 'snappy', 'lz4', 'ZSTD']) {
    await stdoutOf(`produce small -z ${codec}`, long);
  }
  assert.ok((await stdoutOf('consume small -e')) === `a\nb\n${long.repeat(4)}`);
});

test('a compacted topic needs -K, and a line without a key fails alone', async () => {
  await stdoutOf('topic create table -c cleanup.policy=compact,delete');
  assert.match((await run('produce table', 'a\n')).stderr, /needs a key\n.*pass -K/);
  const { stderr } = await run('produce table -K :', 'a:1\nb\n:3\n');
  assert.match(stderr, /acked 2 failed 1\nlograft: line 2: it has no key/);
});

test('group seek moves a group to an offset, a time, the start and the end', async () => {
  const group = 'a\n\x1b[2J';
  const seek = async (args: string): Promise<number[]> => {
    const { partitions } = JSON.parse(await stdoutOf(`group seek ${group} ${args} --format json`));
    return [partitions[0].previousOffset, partitions[0].offset];
  };
  await stdoutOf('produce seek', '0\n1\n');
  const between = new Date().toISOString();
  await stdoutOf('produce seek', '2\n3\n');
  assert.equal(await seek('seek --to 99'), [-1, 4]);
  assert.equal(await seek('--to start'), [4, 0]);
  assert.equal(await seek('--to end --dry-run'), [0, 4]);
  assert.equal(await seek(`--to ${between}`), [0, 2]);
  assert.is(await stdoutOf(`consume seek -e -g ${group}`), '2\n3\n');
  assert.match(await stdoutOf('group list'), '\na\\n\\u001b[2J ');
});

test('a lost majority is named as the cause', async () => {
  await stdoutOf('topic create outage');
  cluster.kill(2);
  cluster.kill(3);
  await cluster.clock.advance(5_000);
  const { status, stderr } = await run('produce outage --timeout 1s', 'a\n');
  assert.is(status, 1);
  assert.match(stderr, /lograft: the cluster has no majority: .* node 2, node 3/);
});

test.run();
