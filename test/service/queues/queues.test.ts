/** `service.queues`, trimming and publish limits end to end, on three nodes. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { type Attributes, attributeHeaders } from '#src/delivery/attributes.js';
import { recordChecksum } from '#src/native/checksum.js';
import type { Extent, ProduceOutcome } from '#src/partition/access.js';
import { encodeBatch, setProducer } from '#src/records/batch.js';
import type { SendOutcome } from '#src/service/queues/queue-types.js';
import { ACK, ServiceCluster, TIMEOUT_MS, until, valuesOf } from '../delivery/service-cluster.js';

/** Longer than the interval between trims. */
const TRIM_MS = 7_000;

let nodes: ServiceCluster;

const queues = (nodeId = 1) => nodes.node(nodeId).queues;
const refOf = (topic: string, name = topic) => ({ topic, name });
const keyOf = (topic: string) => ({
  topicId: nodes.node(1).image().topics.get(topic)?.topicId ?? '',
  partition: 0,
});
const failureOf = (promise: Promise<unknown>) => promise.then(() => 'no error', String);

function message(value: string, attributes: Attributes = {}) {
  return { key: null, value: Buffer.from(value), headers: attributeHeaders(attributes) };
}

async function send(topic: string, value: string, attributes: Attributes = {}, nodeId = 2) {
  const [outcome] = await queues(nodeId).send(topic, [message(value, attributes)]);
  return outcome as SendOutcome;
}

async function consume(topic: string, name = topic, countMax = 100): Promise<string[]> {
  const { subscription } = queues(3).resolve({ topic, name }, 'READ');
  const { delivery } = nodes.node(3);
  const received = await delivery.receive(subscription, { countMax, waitMs: 0 });
  await delivery.settle(
    subscription,
    received.map(({ receipt }) => ({ receipt, disposition: ACK })),
  );
  return valuesOf(received);
}

async function logStart(topic: string): Promise<number> {
  const leader = nodes.node(1).leader(keyOf(topic));
  const extent = await new Promise<Extent>((done) =>
    leader.extent({ offset: 0, endOffset: null }, done),
  );
  return extent.logStartOffset;
}

/** When a trim happens depends on the phases of the report and trim intervals. */
function untilTrimmed(isTrimmed: () => Promise<boolean>) {
  return until('a trim', () => nodes.cluster.clock.advance(1_000).then(isTrimmed));
}

test.before(async () => {
  nodes = await ServiceCluster.start();
});

test.after(() => nodes.cluster.close());

test('a new queue works at once on every node, and can be paused, rewound and purged', async () => {
  const ref = refOf('jobs');
  await queues().create({ name: 'jobs', configs: { 'queue.retention.ms': '1h' } });
  await send('jobs', 'a');
  await nodes.cluster.clock.advance(5);
  const timestampMs = nodes.cluster.clock.now();
  await queues().subscribe({ ...refOf('jobs', 'late'), start: 'latest' });
  await send('jobs', 'b');
  assert.equal(await consume('jobs', 'late'), ['b']);
  await queues().pause(ref);
  assert.equal(await consume('jobs'), []);
  await queues().resume(ref);
  assert.equal(await consume('jobs'), ['a', 'b']);
  await queues().seek(ref, { timestampMs });
  assert.equal(await consume('jobs'), ['b']);
  const offsets = [{ partition: 0, offset: 3 }];
  assert.match(await failureOf(queues().seek(ref, { offsets })), 'spans 0 to 2');
  await queues().seek(ref, 'earliest');
  assert.equal(await queues().purge(ref), { count: 2 });
  await queues().delete('jobs');
  assert.equal(queues(2).list(), []);
});

test('scheduled messages of all partitions are listed, found and cancelled', async () => {
  const ref = refOf('timers');
  await queues().create({ name: 'timers', partitions: 2 });
  const late = await send('timers', 'late', { delayMs: 9e6 });
  const soon = await send('timers', 'soon', { delayMs: 7e6 });
  assert.is.not(late.partition, soon.partition);
  const named = await send('timers', 'named', { delayMs: 8e6, id: 'x' });
  const listed = await queues().peek(ref, { state: 'scheduled', countMax: 2 });
  assert.equal(
    listed.map(({ value }) => Buffer.from(value ?? []).toString()),
    ['soon', 'named'],
  );
  await queues().cancel(ref, named);
  assert.match(await failureOf(queues().cancel(ref, named)), 'already settled');
  const [found] = await queues().find('timers', { id: 'x' }, 10);
  assert.equal([found?.offset, found?.subscriptions[0]?.status?.state], [named.offset, 'settled']);
  assert.is((await queues().describe(ref)).total.scheduled, 2);
  // A scrape omits a dispatcher that is slow to respond.
  const depths = await until('both partitions in the metrics', async () => {
    const pages = await Promise.all(
      nodes.cluster.urls.map(async (url) => (await fetch(`${url}/metrics`)).text()),
    );
    const values = pages.join('').match(/(?<=^lograft_subscription_depth.*"scheduled"} )\d+/gm);
    return values !== null && values.length >= 2 && values;
  });
  assert.equal(depths, ['1', '1']);
});

test('a queue is trimmed at its lowest floor, and frees the disk of every replica', async () => {
  await queues().create({ name: 'trim', configs: { 'queue.retention.ms': '0' } });
  await queues().subscribe(refOf('trim', 'slow'));
  for (const value of 'abc') await send('trim', value);
  await consume('trim');
  await consume('trim', 'slow', 1);
  await nodes.cluster.clock.advance(TRIM_MS);
  await untilTrimmed(async () => (await logStart('trim')) > 0);
  assert.is(await logStart('trim'), 1);
  await queues().unsubscribe(refOf('trim', 'slow'));
  const isEmptyOn = async (nodeId: number) => {
    const { replicas } = await nodes.node(nodeId).logDir();
    return replicas.find(({ topic }) => topic === 'trim')?.bytes === 0;
  };
  for (const nodeId of nodes.cluster.nodeIds) await untilTrimmed(() => isEmptyOn(nodeId));
});

test('the original of a waiting duplicate is kept beyond the window', async () => {
  const configs = { 'queue.retention.ms': '0', 'deduplication.window.ms': '10s' };
  await queues().create({ name: 'once', configs });
  await send('once', 'original', { id: 'x' });
  await consume('once');
  await send('once', 'duplicate', { id: 'x' });
  await nodes.cluster.clock.advance(10_000 + TRIM_MS);
  assert.equal(await consume('once'), []);
  await untilTrimmed(async () => (await logStart('once')) === 2);
});

for (const limit of ['queue.max.bytes', 'max.length.bytes']) {
  test(`at ${limit} publishes are refused until messages are settled`, async () => {
    await queues().create({ name: limit, configs: { [limit]: '2500' } });
    const sendOne = () => send(limit, 'x'.repeat(1_000));
    assert.equal([(await sendOne()).offset, (await sendOne()).offset], [0, 1]);
    assert.match((await sendOne()).message ?? '', `${limit} (2500)`);
    await consume(limit);
    await until('free space', async () => (await sendOne()).offset === 2);
  });
}

test('a length limit is exact, spares retries, and survives a failover', async () => {
  await queues().create({ name: 'short', configs: { 'max.length': '2' } });
  const leaderId = nodes.cluster.leaderOf('short', 0) as number;
  const otherId = (leaderId % 3) + 1;
  const burst = [...'abc'].map(
    (value) =>
      new Promise<SendOutcome>((done) =>
        nodes.node(otherId).sendMessage('short', message(value), done),
      ),
  );
  assert.equal(
    (await Promise.all(burst)).map(({ error }) => error),
    [null, null, 'QUEUE_FULL'],
  );
  const produce = (baseSequence: number) =>
    new Promise<ProduceOutcome>((done) => {
      const batch = encodeBatch({ records: [{ value: 'k' }] }, recordChecksum);
      setProducer(batch, { producerId: 99_999, producerEpoch: 0, baseSequence }, recordChecksum);
      const options = { acks: -1, timeoutMs: TIMEOUT_MS } as const;
      nodes.node(leaderId).publish(keyOf('short'), batch, 0, batch.length, options, done);
    });
  await consume('short', 'short', 1);
  // The leader learns of the free space from the dispatcher's next report.
  const first = await until('free space', async () => {
    const outcome = await produce(0);
    return outcome.error !== 'QUEUE_FULL' && outcome;
  });
  assert.equal([first.baseOffset, (await produce(0)).baseOffset], [2, 2]);
  assert.is((await produce(1)).error, 'QUEUE_FULL');
  nodes.cluster.kill(leaderId);
  await nodes.cluster.settle();
  assert.is((await send('short', 'd', {}, otherId)).error, 'QUEUE_FULL');
  await queues(otherId).alter(refOf('short'), { 'max.length': '3' });
  await until('the new limit', async () => (await send('short', 'd', {}, otherId)).offset === 3);
});

test.run();
