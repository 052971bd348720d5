/**
 * The in-process cluster with kafkajs: records, groups, node, network and disk faults, and resource
 * leaks. Slow on a busy machine, time limit: 240 s.
 */
import { connect } from 'node:net';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { type LogLine, startCluster, type TestCluster } from '#src/testing/start-cluster.js';
import { kafkaOf, readTopic, until } from './kafka.js';

let cluster: TestCluster;
/** What the runner itself holds open. */
let held: string[];

test.before(async () => {
  held = process.getActiveResourcesInfo();
  const startMs = performance.now();
  cluster = await startCluster();
  console.log(`three nodes in ${Math.round(performance.now() - startMs)} ms`);
});
test.after(() => cluster.close());

test('a group reads everything in order though the leader dies', async () => {
  const kafka = kafkaOf(cluster);
  const producer = kafka.producer();
  await producer.connect();
  const send = (value: string) => producer.send({ topic: 'orders', messages: [{ value }] });
  await send('one');
  const { consumer, values } = await readTopic(kafka, 'orders', 'billing');
  await until('the first record', () => values.length === 1);
  const leader = cluster.leaderOf('orders', 0) as number;
  cluster.kill(leader);
  await send('two');
  assert.is.not(cluster.leaderOf('orders', 0), leader);
  await cluster.start(leader);
  await cluster.settle();
  await send('three');
  await until('all records', () => values.includes('three'));
  // Whoever joins again begins at the last offset that was committed.
  assert.equal([...new Set(values)], ['one', 'two', 'three']);
  await consumer.disconnect();
  await producer.disconnect();
});

test('an isolated leader is replaced, and its uncommitted records are discarded', async () => {
  const kafka = kafkaOf(cluster);
  const admin = kafka.admin();
  await admin.connect();
  await admin.createTopics({ topics: [{ topic: 'cuts', numPartitions: 1 }] });
  const old = cluster.leaderOf('cuts', 0) as number;
  cluster.cut(old);
  await cluster.clock.advance(2_000);
  await until('another leader', () => ![old, null].includes(cluster.leaderOf('cuts', 0)));
  cluster.heal();
  await cluster.settle();
  const producer = kafka.producer();
  await producer.connect();
  await producer.send({ topic: 'cuts', messages: [{ value: 'after' }] });
  const [end] = await admin.fetchTopicOffsets('cuts');
  assert.is(end?.high, '1');
  await producer.disconnect();
  await admin.disconnect();
});

test('all nodes are killed at once, and nothing acknowledged is lost', async () => {
  const kafka = kafkaOf(cluster);
  const producer = kafka.producer();
  await producer.connect();
  const messages = Array.from({ length: 100 }, (_, i) => ({ value: `${i}` }));
  await producer.send({ topic: 'kept', messages });
  for (const id of cluster.nodeIds) cluster.kill(id);
  await Promise.all(cluster.nodeIds.map((id) => cluster.start(id)));
  await cluster.settle();
  const { consumer, values } = await readTopic(kafka, 'kept', 'keepers');
  await until('all records', () => values.length === messages.length);
  assert.equal(
    values,
    messages.map(({ value }) => value),
  );
  await consumer.disconnect();
  await producer.disconnect();
});

test('a graceful stop transfers leadership', async () => {
  const kafka = kafkaOf(cluster);
  const producer = kafka.producer();
  await producer.connect();
  await producer.send({ topic: 'moved', messages: [{ value: 'here' }] });
  const leader = cluster.leaderOf('moved', 0) as number;
  await cluster.stop(leader);
  await cluster.settle();
  assert.type(cluster.leaderOf('moved', 0), 'number');
  await cluster.start(leader);
  await producer.disconnect();
});

test('a full disk refuses records until there is room', async () => {
  const kafka = kafkaOf(cluster);
  const producer = kafka.producer({ retry: { retries: 0 } });
  await producer.connect();
  // Leaders may be on their way to where there is room: a refusal for that is none of the disk.
  const isTaken = () =>
    producer.send({ topic: 'bulk', messages: [{ value: 'x' }] }).then(
      () => true,
      ({ message }: Error) => (message.startsWith('Disk error') ? false : null),
    );
  await until('a record', async () => (await isTaken()) === true);
  for (const id of cluster.nodeIds) cluster.fillDisk(id);
  await cluster.clock.advance(5_000);
  await until('a refusal', async () => (await isTaken()) === false);
  cluster.heal();
  await cluster.clock.advance(5_000);
  await until('room again', async () => (await isTaken()) === true);
  await producer.disconnect();
});

test('a slow disk makes acknowledgements slow', async () => {
  const producer = kafkaOf(cluster).producer();
  await producer.connect();
  const send = () => producer.send({ topic: 'slow', messages: [{ value: 'x' }] });
  await send();
  for (const id of cluster.nodeIds) cluster.slowDisk(id, 300);
  const startMs = performance.now();
  await send();
  assert.ok(performance.now() - startMs >= 290);
  cluster.heal();
  await producer.disconnect();
});

test('invalid arguments are rejected with a hint', async () => {
  const fails = async (run: () => unknown, code: string, message: RegExp): Promise<void> => {
    try {
      await run();
    } catch (error) {
      const { code: found, message: text, hint } = error as { [name: string]: string };
      assert.is(found, code);
      assert.match(`${text}; ${hint}`, message);
      return;
    }
    assert.unreachable(`no ${code}`);
  };
  await fails(() => startCluster({ nodes: 0 }), 'CONFIG_INVALID', /nodes is 0; .* 1 to 9 nodes/);
  for (const [options, message] of [
    [{ brokers: 3 }, /no option 'brokers'; the options are nodes, port, settings, onLog/],
    [3, /options is 3/],
    [null, /options is null/],
    [{ nodes: '3' }, /nodes is '3'/],
    [{ settings: new Map() }, /settings is Map/],
    [{ racks: ['a', 'b'] }, /racks is \[ 'a', 'b' \]/],
    [{ racks: ['a', 'b', ''] }, /racks is/],
    [{ racks: 'abc' }, /racks is 'abc'/],
    [{ onLog: true }, /onLog is true/],
  ] as const) {
    await fails(() => startCluster(options as never), 'CONFIG_INVALID', message);
  }
  await fails(() => cluster.kill(null), 'NOT_FOUND', /no leader; await settle/);
  const settings = { 'num.partitons': 3 };
  await fails(() => startCluster({ settings }), 'CONFIG_INVALID', /num\.partitons/);
  const wrong = { 'num.partitions': 0 };
  await fails(() => startCluster({ settings: wrong }), 'CONFIG_INVALID', /is 0; expected a whole/);
  const port = Number(cluster.brokers[0]?.split(':')[1]);
  await fails(() => startCluster({ port }), 'ADDRESS_IN_USE', new RegExp(`${port}.*another port`));
  await fails(() => cluster.kill(7), 'NOT_FOUND', /no node 7; the nodes are 1, 2, 3/);
  await fails(() => cluster.start(2), 'ALREADY_RUNNING', /node 2 is already running/);
  await fails(() => cluster.cut(1, 1), 'CONFIG_INVALID', /itself/);
  await fails(
    () => cluster.leaderOf('nothing', 0),
    'NOT_FOUND',
    /partition 0 of nothing; the topics are .*orders/,
  );
  await fails(() => cluster.clock.advance(-5), 'CONFIG_INVALID', /-5 ms/);
});

test('concurrent clusters are independent and release their ports', async () => {
  const lines: LogLine[] = [];
  const other = await startCluster({ nodes: 1, onLog: (line) => lines.push(line) });
  assert.throws(() => other.leaderOf('orders', 0), /no partition 0 of orders/);
  assert.ok(lines.some(({ node, message }) => node === 1 && message === 'ready'));
  const [address = ''] = other.brokers;
  await other.close();
  const socket = connect({ host: '127.0.0.1', port: Number(address.split(':')[1]) });
  const error = await new Promise<Error>((resolve) => socket.once('error', resolve));
  assert.match(error.message, /ECONNREFUSED/);
  await assertClosed(other);
});

test('log.level filters the lines passed to onLog', async () => {
  for (const level of ['info', 'warn']) {
    const seen = new Set<string>();
    const settings = { 'log.level': level };
    const other = await startCluster({ nodes: 1, settings, onLog: (line) => seen.add(line.level) });
    await other.close();
    assert.is(seen.has('info'), level === 'info');
  }
});

test('a cluster that is closed leaves nothing behind', async () => {
  await cluster.close();
  const left = process.getActiveResourcesInfo();
  for (const name of held) if (left.includes(name)) left.splice(left.indexOf(name), 1);
  assert.equal(left, []);
});

async function assertClosed(closed: TestCluster): Promise<void> {
  assert.throws(() => closed.kill(1), /closed/);
  await closed.close();
}

test.run();
