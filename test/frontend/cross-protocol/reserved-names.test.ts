/** No name that one client chooses takes away what the broker needs for the others. */
import { connect as connectAmqp } from 'amqplib';
import { Kafka, logLevel } from 'kafkajs';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { REQUEST, RESPONSE } from '#src/frontend/rocketmq/codec/codes.js';
import { startCluster, type TestCluster } from '#src/testing/start-cluster.js';
import { RawClient as MqttClient } from '../mqtt/raw-client.js';
import { refusal } from '../openwire/raw-client.js';
import { RawClient as RocketMqClient } from '../rocketmq/raw-client.js';
import { RawClient as StompClient } from '../stomp/raw-client.js';
import { post } from './protocols.js';

const COMPACT = [{ name: 'cleanup.policy', value: 'compact' }];

let cluster: TestCluster;
const addressOf = (listener: string) => cluster.brokersOf(listener)[0] as string;

async function stomp(headers = {}): Promise<StompClient> {
  const client = new StompClient(addressOf('stomp'));
  assert.is((await client.connect(headers)).command, 'CONNECTED');
  return client;
}

async function withAdmin<T>(use: (admin: ReturnType<Kafka['admin']>) => Promise<T>): Promise<T> {
  const options = { brokers: cluster.brokers, logLevel: logLevel.NOTHING, retry: { retries: 0 } };
  const admin = new Kafka(options).admin();
  await admin.connect();
  return use(admin).finally(() => admin.disconnect());
}

function createTopic(topic: string, more = {}): Promise<boolean> {
  return withAdmin((admin) =>
    admin.createTopics({ topics: [{ topic, numPartitions: 1, ...more }] }),
  );
}

/** Through an MQTT subscription and a durable one, which also needs the dead-letter queue. */
async function assertTopicsWork(name: string): Promise<void> {
  const device = await new MqttClient(addressOf('mqtt')).connect();
  await device.subscribe(name);
  const client = await stomp({ 'client-id': name });
  const destination = `/topic/${name}`;
  await client.must('SUBSCRIBE', { id: 's', destination, 'activemq.subscriptionName': 's' });
  await client.must('SEND', { destination }, 'hello');
  assert.equal([await device.texts(1), await client.bodies(1)], [['hello'], ['hello']]);
}

async function assertQueueHolds(name: string, body: string): Promise<void> {
  const client = await stomp();
  await client.must('SUBSCRIBE', { id: 's', destination: `/queue/${name}` });
  await client.must('SEND', { destination: `/queue/${name}` }, 'last');
  assert.equal(await client.bodies(2), [body, 'last']);
  await client.must('DISCONNECT');
}

test.before.each(async () => {
  cluster = await startCluster({ nodes: 1 });
});
test.after.each(() => cluster?.close());

for (const isLogFirst of [false, true]) {
  test(`a queue named pubsub works ${isLogFirst ? 'after' : 'before'} a topic`, async () => {
    if (isLogFirst) await assertTopicsWork('before');
    await (await stomp()).must('SEND', { destination: '/queue/pubsub' }, 'job');
    await assertTopicsWork('after');
    await assertQueueHolds('pubsub', 'job');
  });
}

test('a stored queue with the topic pubsub keeps its messages, and topics work', async () => {
  await post(`${cluster.urls[0]}/queues`, { name: 'pubsub' });
  await (await stomp()).must('SEND', { destination: '/queue/pubsub' }, 'job');
  await assertTopicsWork('news');
  await assertQueueHolds('pubsub', 'job');
  await withAdmin((admin) => admin.deleteTopics({ topics: ['pubsub'] }));
  await assertTopicsWork('later');
  assert.not((await withAdmin((admin) => admin.listTopics())).includes('pubsub'));
});

for (const layout of [{ numPartitions: 3 }, { configEntries: COMPACT }]) {
  test(`topics work beside a Kafka topic pubsub with ${Object.keys(layout)}`, async () => {
    assert.is.not(await refusal(createTopic('lograft-pubsub')), 'accepted');
    await createTopic('pubsub', layout);
    assert.is.not(await refusal(createTopic('lograft-pubsub', layout)), 'accepted');
    await assertTopicsWork('news');
  });
}

test('a will goes to the spare log, and not to the topic named pubsub', async () => {
  await createTopic('pubsub', { numPartitions: 3 });
  const watcher = await new MqttClient(addressOf('mqtt')).connect();
  await watcher.subscribe('state');
  const will = { topic: 'state', payload: Buffer.from('offline'), qos: 1 as const };
  (await new MqttClient(addressOf('mqtt')).connect({ clientId: 'd', will })).socket.destroy();
  const device = await new MqttClient(addressOf('mqtt')).connect({ clientId: 'd' });
  assert.is(await device.publish('state', 'online'), 0);
  assert.equal(await watcher.texts(1), ['offline']);
  assert.equal(await watcher.texts(1), ['online']);
  const ends = await withAdmin((admin) => admin.fetchTopicOffsets('pubsub'));
  assert.equal(
    ends.map(({ high }) => high),
    ['0', '0', '0'],
  );
});

test('a RocketMQ group gets its retry topic where topics are compacted by default', async () => {
  await cluster.close();
  cluster = await startCluster({ nodes: 1, settings: { 'log.cleanup.policy': 'compact' } });
  const client = new RocketMqClient(addressOf('rocketmq'));
  const { code } = await client.call(REQUEST.SEND_V2, client.sendFields('%RETRY%g'));
  await client.close();
  assert.is(code, RESPONSE.SUCCESS);
});

test('the log in use cannot be given more partitions', async () => {
  await assertTopicsWork('before');
  const topicPartitions = [{ topic: 'pubsub', count: 2 }];
  const growth = withAdmin((admin) => admin.createPartitions({ topicPartitions }));
  assert.is.not(await refusal(growth), 'accepted');
  await assertTopicsWork('after');
});

test("an operator's log with a durable subscription cannot be given more partitions", async () => {
  await createTopic('pubsub');
  const client = await stomp({ 'client-id': 'reader' });
  const durable = { 'activemq.subscriptionName': 'news' };
  await client.must('SUBSCRIBE', { id: 's', destination: '/topic/news', ...durable });
  const topicPartitions = [{ topic: 'pubsub', count: 2 }];
  const growth = withAdmin((admin) => admin.createPartitions({ topicPartitions }));
  assert.is.not(await refusal(growth), 'accepted');
});

test("one subscription's length limit cannot refuse everybody's topic messages", async () => {
  await assertTopicsWork('before');
  const create = (configs: object) =>
    post(`${cluster.urls[0]}/queues/pubsub/subscriptions`, { name: 'audit', configs });
  assert.match(await refusal(create({ 'max.length': '1' })), 'overflow=drop-oldest');
  await create({ 'max.length': '1', overflow: 'drop-oldest' });
  await assertTopicsWork('after');
  await assertTopicsWork('later');
});

test('a subscriber is told when its log is replaced by the spare one', async () => {
  await createTopic('pubsub');
  const client = await stomp();
  await client.must('SUBSCRIBE', { id: 's', destination: '/topic/news' });
  const topicPartitions = [{ topic: 'pubsub', count: 2 }];
  await withAdmin((admin) => admin.createPartitions({ topicPartitions }));
  await cluster.clock.advance(5_000);
  assert.match(await client.fatalError(), 'log was replaced');
  await assertTopicsWork('news');
});

test('topics with similar or reserved names disable nothing', async () => {
  for (const name of ['ActiveMQ_DLQ', '__consumer.offsets', 'rocketmq_retry_g', 'amq.delayed']) {
    await createTopic(name);
  }
  for (const name of ['ActiveMQ.DLQ', 'rocketmq.retry.g']) {
    assert.is.not(await refusal(createTopic(name, { configEntries: COMPACT })), 'accepted');
  }
  const connection = await connectAmqp(`amqp://${addressOf('amqp')}`);
  const channel = async () => (await connection.createChannel()).on('error', () => undefined);
  const limits = [{ maxLength: 0 }, { messageTtl: 1 }];
  for (const options of [{ exclusive: true }, { autoDelete: true }, { expires: 1 }, ...limits]) {
    assert.match(await refusal((await channel()).assertQueue('ActiveMQ.DLQ', options)), '403');
  }
  assert.match(await refusal((await channel()).assertQueue('ActiveMQ.ClientId.x')), '403');
  const delayed = { arguments: { 'x-delayed-type': 'direct' } };
  await (await channel()).assertExchange('later', 'x-delayed-message', delayed);
  await connection.close();
  await assertTopicsWork('news');
  assert.ok(await createTopic('rocketmq.retry.g'));
  // The first attempt only starts the creation of the offsets topic.
  await withAdmin((admin) => admin.listTopics().then(() => admin.describeGroups(['g']))).catch(
    () => undefined,
  );
  assert.ok((await withAdmin((admin) => admin.listTopics())).includes('__consumer_offsets'));
});

test.run();
