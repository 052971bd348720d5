/** Low and full disks on an in-process cluster: the headroom, low followers, and healing. */
import { once } from 'node:events';
import { createConnection } from 'node:net';
import { type ChannelModel, type ConfirmChannel, connect } from 'amqplib';
import { connectAsync } from 'mqtt';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { Cluster } from '#src/testing/cluster.js';
import { take } from '../frontend/amqp/fixture.js';
import { kafkaOf, readTopic } from '../testing/kafka.js';
import { waitFor } from '../support/wait-for.js';

const KiB = 1024;
const FREE_BYTES_MIN = 1024 * KiB;
const VALUE = 'x'.repeat(32 * KiB);

let cluster: Cluster;
let connections: ChannelModel[];

test.before.each(async () => {
  connections = [];
  cluster = await Cluster.start({ settings: { 'log.free.bytes.min': FREE_BYTES_MIN } });
});
test.after.each(() => cluster.close());

function until(what: string, isMet: () => boolean | Promise<boolean>): Promise<unknown> {
  const step = () => cluster.clock.advance(500).then(isMet);
  return waitFor(what, step, { everyMs: 0, timeoutMs: 60_000 });
}

async function openChannel(): Promise<ConfirmChannel> {
  const connection = await connect(`amqp://${cluster.brokersOf('amqp')[0]}`, { noDelay: true });
  connections.push(connection.on('error', () => {}));
  return (await connection.createConfirmChannel()).on('error', () => {});
}

async function setFree(freeBytes: number, nodeIds = cluster.nodeIds): Promise<void> {
  for (const disk of nodeIds.map((nodeId) => cluster.diskOf(nodeId))) {
    disk.capacityBytes = disk.usedBytes + freeBytes;
  }
  await cluster.clock.advance(1_500);
  await cluster.settle();
}

/** The size of a replica's segments. */
function bytesOn(nodeId: number, topic = 't'): number {
  const [disk, folder] = [cluster.diskOf(nodeId), `/node-${nodeId}/${topic}-0`];
  const segments = disk.list(folder).filter((name) => name.endsWith('.log'));
  return segments.reduce((sum, name) => sum + disk.fileSize(`${folder}/${name}`), 0);
}

/** The HTTP status of the last of `count` writes through node 1. */
async function write(count = 1): Promise<number> {
  const headers = { 'content-type': 'application/json' };
  const request = { method: 'POST', headers, body: JSON.stringify([{ value: VALUE }]) };
  let status = 0;
  for (let left = count; left > 0; left--) {
    const response = await fetch(`${cluster.urls[0]}/topics/t/records`, request);
    await response.arrayBuffer();
    status = response.status;
  }
  return status;
}

/** Creates the topic `t`, led by node 1, with three records in each segment. */
async function createTopic(replicas = [1, 2, 3], configs: Record<string, string> = {}) {
  const all = { 'segment.bytes': String(100 * KiB), ...configs };
  const configEntries = Object.entries(all).map(([name, value]) => ({ name, value }));
  const topics = [{ topic: 't', replicaAssignment: [{ partition: 0, replicas }], configEntries }];
  const admin = kafkaOf(cluster).admin();
  await admin.createTopics({ topics }).finally(() => admin.disconnect());
  await cluster.settle();
}

async function deleteRecords(offset: number): Promise<void> {
  const admin = kafkaOf(cluster).admin();
  const partitions = [{ partition: 0, offset: String(offset) }];
  await admin.fetchTopicOffsets('t');
  await admin.deleteTopicRecords({ topic: 't', partitions }).finally(() => admin.disconnect());
}

async function fillQueue(channel: ConfirmChannel, name: string, options = {}): Promise<void> {
  await channel.assertQueue(name, options);
  for (let i = 0; i < 20; i++) channel.sendToQueue(name, Buffer.from(VALUE));
  await channel.waitForConfirms();
}

const WAYS_TO_EMPTY: Record<string, (channel: ConfirmChannel) => Promise<unknown>> = {
  purging: (channel) => channel.purgeQueue('q'),
  deleting: (channel) => channel.deleteQueue('q'),
  'basic.get': async (channel) => {
    for (let i = 0; i < 20; i++) assert.ok(await channel.get('q', { noAck: true }));
  },
  'acking all but a dead letter': async (channel) => {
    const [first, ...rest] = await take(channel, 'q', 20);
    if (first) channel.nack(first, false, false);
    for (const message of rest) channel.ack(message);
    assert.is((await take(channel, 'other', 1)).length, 1);
  },
};

for (const [way, empty] of Object.entries(WAYS_TO_EMPTY)) {
  test(`${way} frees a queue's only segment and unblocks publishers`, async () => {
    const [publisher, consumer] = [await openChannel(), await openChannel()];
    await publisher.assertQueue('other');
    await fillQueue(publisher, 'q', { deadLetterExchange: '', deadLetterRoutingKey: 'other' });
    await setFree(FREE_BYTES_MIN - 256 * KiB);
    let isConfirmed = false;
    publisher.sendToQueue('other', Buffer.from('waits'), {}, (error) => {
      isConfirmed = error === null;
    });
    await once(connections[0] as ChannelModel, 'blocked');
    await empty(consumer);
    await until('the confirm', () => isConfirmed);
  });
}

test('a publish waits beyond its timeout when only its queue lacks space', async () => {
  await createTopic([3]);
  const channel = await openChannel();
  await setFree(FREE_BYTES_MIN / 2, [3]);
  channel.sendToQueue('t', Buffer.from('waits'));
  await once(connections[0] as ChannelModel, 'blocked');
  let unblockings = 0;
  connections[0]?.on('unblocked', () => unblockings++);
  await cluster.clock.advance(35_000);
  assert.is(unblockings, 0);
  cluster.heal();
  await channel.waitForConfirms();
  await until('the unblocking', () => unblockings === 1);
  assert.ok(bytesOn(3) > 0);
});

test('dead letters wait once they would use the last quarter of the headroom', async () => {
  const channel = await openChannel();
  await channel.assertQueue('dead');
  await fillQueue(channel, 'q', { deadLetterExchange: '', deadLetterRoutingKey: 'dead' });
  await setFree(FREE_BYTES_MIN / 8);
  for (const message of await take(channel, 'q', 20)) channel.nack(message, false, false);
  await channel.checkQueue('q');
  await cluster.clock.advance(3_000);
  assert.is(bytesOn(1, 'dead'), 0);
  cluster.heal();
  await until('the dead letters', () => bytesOn(1, 'dead') > 20 * VALUE.length);
});

test('a scheduled message falls due', async () => {
  const channel = await openChannel();
  await channel.assertQueue('q');
  const direct = { arguments: { 'x-delayed-type': 'direct' } };
  await channel.assertExchange('later', 'x-delayed-message', direct);
  await channel.bindQueue('q', 'later', 'q');
  channel.publish('later', 'q', Buffer.from('due'), { headers: { 'x-delay': 10_000 } });
  await channel.waitForConfirms();
  await setFree(FREE_BYTES_MIN / 2);
  assert.is(await channel.get('q'), false);
  await until('the move', () => bytesOn(1, 'q') > 0);
  assert.is(String((await take(channel, 'q', 1))[0]?.content), 'due');
});

test('a retained message is refused, and a will waits for space', async () => {
  const url = `mqtt://${cluster.brokersOf('mqtt')[0]}`;
  const options = { protocolVersion: 5, reconnectPeriod: 0 } as const;
  await setFree(FREE_BYTES_MIN / 5);
  const watcher = await connectAsync(url, options);
  const names: string[] = [];
  await watcher.on('message', (name) => names.push(name)).subscribeAsync('a/#', { qos: 1 });
  const will = { topic: 'a/will', payload: Buffer.from('gone'), qos: 1, retain: true } as const;
  const device = await connectAsync(url, { ...options, will });
  const publish = device.publishAsync('a/state', VALUE, { qos: 1, retain: true });
  assert.match(await publish.then(String, String), /Quota exceeded/);
  device.stream.destroy();
  await cluster.clock.advance(3_000);
  assert.is(bytesOn(1, '__retained~messages'), 0);
  cluster.heal();
  await until('the will', () => names.length > 0);
  assert.equal(names, ['a/will']);
  await watcher.endAsync();
});

test('an open transaction commits its records and offsets', async () => {
  await createTopic();
  const kafka = kafkaOf(cluster);
  const producer = kafka.producer({ transactionalId: 'writer', idempotent: true });
  await producer.connect();
  const transaction = await producer.transaction();
  await transaction.send({ topic: 't', messages: [{ value: 'accepted' }] });
  await setFree(FREE_BYTES_MIN / 2);
  const topics = [{ topic: 't', partitions: [{ partition: 0, offset: '1' }] }];
  await transaction.sendOffsets({ consumerGroupId: 'earlier', topics });
  await transaction.commit();
  const { consumer, values } = await readTopic(kafka, 't', 'g');
  await waitFor('the committed record', () => values.includes('accepted'));
  const admin = kafka.admin();
  const [stored] = await admin.fetchOffsets({ groupId: 'earlier', topics: ['t'] });
  assert.is(stored?.partitions[0]?.offset, '1');
  await Promise.all([producer, consumer, admin].map((client) => client.disconnect()));
});

test('a transaction that only acks commits, and frees the queue', async () => {
  await fillQueue(await openChannel(), 'q');
  await setFree(FREE_BYTES_MIN - 256 * KiB);
  const [host, port] = String(cluster.brokersOf('stomp')[0]).split(':');
  const socket = createConnection({ host, port: Number(port) }).on('error', () => {});
  let input = '';
  socket.on('data', (bytes) => (input += bytes));
  const send = (...lines: string[]) => socket.write(`${lines.join('\n')}\n\n\0`);
  const ackIds = () => [...input.matchAll(/\nack:(.+)\n/g)].map(([, id]) => id);
  send('CONNECT', 'accept-version:1.2', 'host:/');
  send('SUBSCRIBE', 'id:0', 'destination:/queue/q', 'ack:client-individual');
  await waitFor('the messages', () => ackIds().length === 20);
  send('BEGIN', 'transaction:a');
  for (const id of ackIds()) send('ACK', `id:${id}`, 'transaction:a');
  send('COMMIT', 'transaction:a', 'receipt:committed');
  await waitFor('the receipt', () => input.includes('RECEIPT\nreceipt-id:committed'));
  await cluster.clock.advance(30_000);
  await until('the trim', () => bytesOn(1, 'q') === 0);
  socket.destroy();
});

test('a low follower takes no records, follows the log start, and catches up', async () => {
  await createTopic();
  await write(9);
  await until('the copy', () => bytesOn(3) === bytesOn(1));
  await setFree(FREE_BYTES_MIN / 2, [3]);
  const before = bytesOn(3);
  assert.is(await write(3), 200);
  await cluster.clock.advance(1_000);
  assert.is(bytesOn(3), before);
  await deleteRecords(6);
  await until('node 3 to free two segments', () => bytesOn(3) === before / 3);
  cluster.heal();
  await until('node 3 to catch up', () => bytesOn(3) === bytesOn(1));
});

test('a leader with space refuses records if a needed follower has none', async () => {
  await createTopic();
  await setFree(FREE_BYTES_MIN / 2, [2, 3]);
  assert.is(await write(), 507);
  cluster.heal();
  await setFree(FREE_BYTES_MIN / 2, [3]);
  assert.is(await write(), 200);
  cluster.kill(2);
  await cluster.clock.advance(1_000);
  assert.is(await write(), 507);
});

test('min.insync.replicas counts only replicas with space', async () => {
  await createTopic([1, 2, 3], { 'min.insync.replicas': '3' });
  await setFree(FREE_BYTES_MIN / 2, [3]);
  assert.is(await write(), 507);
});

test('a low follower that is behind catches up when a new leader needs it', async () => {
  await createTopic();
  await setFree(FREE_BYTES_MIN / 2, [3]);
  assert.is(await write(3), 200);
  assert.is(bytesOn(3), 0);
  cluster.kill(1);
  await setFree(FREE_BYTES_MIN / 2, [2]);
  await until('node 3 to catch up', () => bytesOn(3) === bytesOn(2));
  await deleteRecords(3);
  await until('both to free the records', () => bytesOn(2) + bytesOn(3) === 0);
});

test('a backlog that does not fit leaves the headroom of a needed follower alone', async () => {
  await createTopic();
  await setFree(FREE_BYTES_MIN / 2, [3]);
  assert.is(await write(20), 200);
  cluster.kill(2);
  await cluster.clock.advance(5_000);
  assert.is(bytesOn(3), 0);
  cluster.heal();
  await until('node 3 to catch up', () => bytesOn(3) === bytesOn(1));
});

test('a follower heals if its state WAL had failed when it was to free space', async () => {
  // The WAL then recovers while its node is still low.
  await cluster.close();
  cluster = await Cluster.start({ settings: { 'log.free.bytes.min': 4 * FREE_BYTES_MIN } });
  await createTopic();
  await write(9);
  await until('the copy', () => bytesOn(3) === bytesOn(1));
  await setFree(2 * FREE_BYTES_MIN, [3]);
  await write(3);
  const disk = cluster.diskOf(3);
  Object.assign(disk, { failSync: /shard-\d+\/\d+\.wal$/, syncErrorCode: 'ENOSPC' });
  await (await openChannel()).assertQueue('other');
  await until('the failure', () => disk.counters.failedSyncs > 0);
  await deleteRecords(6);
  await cluster.clock.advance(2_000);
  disk.failSync = null;
  await cluster.clock.advance(6_000);
  cluster.heal();
  await until('node 3 to catch up', () => bytesOn(3) === bytesOn(1));
  await setFree(FREE_BYTES_MIN / 2, [1, 2]);
  await until('node 3 to lead', () => cluster.leaderOf('t', 0) === 3);
  assert.is(await write(), 507);
});

const FAILING_METADATA_SYNCS = {
  log: /__cluster_metadata-0\/\d+\.log$/,
  WAL: /wal\/main\/\d+\.wal$/,
};

for (const [file, failSync] of Object.entries(FAILING_METADATA_SYNCS)) {
  test(`all nodes heal after ENOSPC in a sync of their metadata ${file}`, async () => {
    await createTopic();
    const disks = cluster.nodeIds.map((nodeId) => cluster.diskOf(nodeId));
    const channel = await openChannel();
    for (const disk of disks) Object.assign(disk, { failSync, syncErrorCode: 'ENOSPC' });
    // A new queue syncs the log, and an election syncs the WAL.
    channel.assertQueue('meanwhile').catch(() => {});
    if (file === 'WAL') for (const nodeId of [1, 2]) cluster.cut(nodeId);
    await cluster.clock.advance(3_000);
    cluster.heal();
    await until('two failures', () => disks.filter((d) => d.counters.failedSyncs > 0).length > 1);
    await cluster.clock.advance(6_000);
    for (const disk of disks) disk.failSync = null;
    await cluster.clock.advance(8_000);
    await cluster.settle();
    await fillQueue(await openChannel(), 'q');
    await until('all copies', () => cluster.nodeIds.every((nodeId) => bytesOn(nodeId, 'q') > 0));
    assert.is(await write(), 200);
  });
}

const FAILING_SYNCS = {
  segments: /\/t-0\/\d+\.log$/,
  'data WALs': /\.batches$/,
  'state WALs': /shard-\d+\/\d+\.wal$/,
  checkpoints: /\/t-0\/.*\.tmp$/,
};

for (const [files, pattern] of Object.entries(FAILING_SYNCS)) {
  test(`all nodes heal after ENOSPC in a sync of their ${files}`, async () => {
    await createTopic();
    assert.is(await write(5), 200);
    const disks = cluster.nodeIds.map((nodeId) => cluster.diskOf(nodeId));
    for (const disk of disks) Object.assign(disk, { failSync: pattern, syncErrorCode: 'ENOSPC' });
    const isState = files === 'state WALs';
    // A control entry syncs the state WAL, and the periodic checkpoint syncs the rest.
    const pending = (isState ? deleteRecords(1) : write()).catch(() => {});
    await until('the failures', () => disks.some(({ counters }) => counters.failedSyncs > 0));
    await cluster.clock.advance(3_000);
    for (const disk of disks) disk.failSync = null;
    await cluster.clock.advance(6_000);
    await pending;
    await until('a write', async () => (await write()) === 200);
    await until('equal replicas', () => bytesOn(1) === bytesOn(2) && bytesOn(2) === bytesOn(3));
    const { consumer, values } = await readTopic(kafkaOf(cluster), 't', 'g');
    await waitFor('the acknowledged records', () => values.length >= (isState ? 5 : 6));
    await consumer.disconnect();
  });
}

test.run();
