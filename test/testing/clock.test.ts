/**
 * Advancing the clock triggers elections, session expiry and retention, as observed by kafkajs.
 * Slow on a busy machine, time limit: 240 s.
 */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { startCluster, type TestCluster } from '#src/testing/start-cluster.js';
import { kafkaOf, readTopic, until } from './kafka.js';

const DAY_MS = 24 * 3_600_000;

let cluster: TestCluster;

test.before(async () => {
  cluster = await startCluster();
});
test.after(() => cluster.close());

test('a member without heartbeats is removed after its session timeout', async () => {
  const kafka = kafkaOf(cluster);
  const admin = kafka.admin();
  await admin.connect();
  await admin.createTopics({ topics: [{ topic: 'jobs', numPartitions: 1 }] });
  const { consumer } = await readTopic(kafka, 'jobs', 'workers', 29_000);
  const membersOf = async () => (await admin.describeGroups(['workers'])).groups[0]?.members;
  await until('a member', async () => (await membersOf())?.length === 1);
  // Of a session of 30 s.
  await cluster.clock.advance(20_000);
  assert.is((await membersOf())?.length, 1);
  await cluster.clock.advance(20_000);
  assert.equal(await membersOf(), []);
  await consumer.disconnect();
  await admin.disconnect();
});

test('retention removes what is old in no time', async () => {
  const kafka = kafkaOf(cluster);
  const [admin, producer] = [kafka.admin(), kafka.producer()];
  await Promise.all([admin.connect(), producer.connect()]);
  const send = (value: string) => producer.send({ topic: 'news', messages: [{ value }] });
  await send('old');
  const beforeMs = cluster.clock.now();
  const startMs = performance.now();
  await cluster.clock.advance(8 * DAY_MS);
  console.log(`eight days in ${Math.round(performance.now() - startMs)} ms`);
  assert.ok(cluster.clock.now() - beforeMs >= 8 * DAY_MS);
  const [offsets] = await admin.fetchTopicOffsets('news');
  assert.equal([offsets?.low, offsets?.high], ['1', '1']);
  await Promise.all([admin.disconnect(), producer.disconnect()]);
});

test('a leader is elected as soon as a majority is back', async () => {
  cluster.kill(1);
  cluster.kill(2);
  await cluster.clock.advance(5_000);
  try {
    await cluster.settle();
    assert.unreachable('one of three leads');
  } catch (error) {
    assert.is((error as { code?: string }).code, 'TIMED_OUT');
  }
  await Promise.all([cluster.start(1), cluster.start(2)]);
  await cluster.settle();
  assert.type(cluster.leaderOf('news', 0), 'number');
});

test.run();
