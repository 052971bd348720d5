/** Dynamic broker and group configs on an in-process cluster: their effect and their durability. */
import kafkajs from 'kafkajs';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import {
  CONFIG_SOURCES,
  RESOURCE_GROUP,
} from '#src/frontend/kafka/handlers/configs/config-codes.js';
import { ERROR } from '#src/protocol/kafka/errors.js';
import { consumerGroupHeartbeatApi } from '#src/protocol/kafka/messages/consumer-group-heartbeat.js';
import { describeProducersApi } from '#src/protocol/kafka/messages/describe-producers.js';
import { startCluster } from '#src/testing/start-cluster.js';
import { alterConfig } from '../../../support/alter-config.js';
import { coordinatorOf } from '../../../support/group.js';
import { parseAddress } from '../../../support/kafka-client.js';
import { KafkaConnection } from '../../../support/kafka-connection.js';
import { kafkaOf, until } from '../../../testing/kafka.js';

const { BROKER, TOPIC } = kafkajs.ConfigResourceTypes;
const cluster = await startCluster({
  settings: {
    'message.max.bytes': 9_000,
    'auto.leader.rebalance.enable': false,
    'group.consumer.min.session.timeout.ms': 10_000,
    'metadata.log.max.record.bytes.between.snapshots': 1_024,
  },
});
const kafka = kafkaOf(cluster);
const admin = kafka.admin();
const producer = kafka.producer({ retry: { retries: 1 } });

test.before(async () => {
  await Promise.all([admin.connect(), producer.connect()]);
  // Each topic is named after the node that has its only replica.
  const topics = [1, 2].map((id) => ({
    topic: `on-${id}`,
    replicaAssignment: [{ partition: 0, replicas: [id] }],
  }));
  await admin.createTopics({ topics });
});
test.after(async () => {
  await Promise.all([admin.disconnect(), producer.disconnect()]);
  await cluster.close();
});

async function setDefault(name: string, value: string | null): Promise<void> {
  assert.is(await alterConfig(cluster.brokers[0] as string, name, value), 'NONE');
}

function replace(type: number, name: string, configs: Record<string, string>) {
  const configEntries = Object.entries(configs).map(([key, value]) => ({ name: key, value }));
  return admin.alterConfigs({ validateOnly: false, resources: [{ type, name, configEntries }] });
}

async function describeBroker(name: string, config: string) {
  const resources = [{ type: BROKER, name, configNames: [config] }];
  const response = await admin.describeConfigs({ includeSynonyms: true, resources });
  return response.resources[0]?.configEntries[0];
}

function errorOf(call: Promise<unknown>): Promise<string> {
  return call.then(
    () => 'NONE',
    (error) => error.type ?? error.cause?.type ?? error.message,
  );
}

function send(topic: string, bytes: number): Promise<string> {
  return errorOf(producer.send({ topic, messages: [{ value: Buffer.alloc(bytes) }] }));
}

test('a topic config overrides the broker, which overrides the cluster default', async () => {
  assert.is(await send('on-1', 3_000), 'NONE');
  await setDefault('message.max.bytes', '2000');
  assert.is(await send('on-1', 3_000), 'MESSAGE_TOO_LARGE');
  await replace(BROKER, '1', { 'message.max.bytes': '4000' });
  assert.is(await send('on-1', 3_000), 'NONE');
  assert.is(await send('on-2', 3_000), 'MESSAGE_TOO_LARGE');
  await replace(TOPIC, 'on-1', { 'max.message.bytes': '1000' });
  assert.is(await send('on-1', 3_000), 'MESSAGE_TOO_LARGE');
  await replace(TOPIC, 'on-1', {});
});

test('synonyms list every level in order of precedence', async () => {
  const entry = await describeBroker('1', 'message.max.bytes');
  assert.equal([entry?.configValue, entry?.readOnly], ['4000', false]);
  assert.equal(
    entry?.configSynonyms.map(({ configValue, configSource }) => [configValue, configSource]),
    [
      ['4000', CONFIG_SOURCES.DYNAMIC_BROKER_CONFIG],
      ['2000', CONFIG_SOURCES.DYNAMIC_DEFAULT_BROKER_CONFIG],
      ['9000', CONFIG_SOURCES.STATIC_BROKER_CONFIG],
      ['1048588', CONFIG_SOURCES.DEFAULT_CONFIG],
    ],
  );
});

test('a read-only setting is refused together with the rest of its resource', async () => {
  assert.is((await describeBroker('1', 'num.shards'))?.readOnly, true);
  const configs = { 'message.max.bytes': '1', 'num.shards': '2' };
  assert.is(await errorOf(replace(BROKER, '1', configs)), 'INVALID_REQUEST');
  assert.is(await send('on-1', 3_000), 'NONE');
});

test('min.insync.replicas applies to existing topics', async () => {
  await admin.createTopics({ topics: [{ topic: 'replicated', replicationFactor: 3 }] });
  await setDefault('min.insync.replicas', '3');
  await cluster.stop(3);
  await cluster.clock.advance(31_000);
  await until('a refusal', async () => (await send('replicated', 1)) === 'NOT_ENOUGH_REPLICAS');
  await setDefault('min.insync.replicas', null);
  assert.is(await send('replicated', 1), 'NONE');
  await cluster.start(3);
});

test('configs survive snapshots and a crash of all nodes', async () => {
  for (let i = 0; i < 10; i++) await replace(TOPIC, 'on-2', { 'segment.jitter.ms': String(i) });
  for (const id of cluster.nodeIds) cluster.kill(id);
  await Promise.all(cluster.nodeIds.map((id) => cluster.start(id)));
  await cluster.settle();
  await producer.disconnect();
  await producer.connect();
  assert.is(await send('on-1', 3_000), 'NONE');
  assert.is(await send('on-2', 3_000), 'MESSAGE_TOO_LARGE');
  await replace(BROKER, '1', {});
  assert.is(await send('on-1', 3_000), 'MESSAGE_TOO_LARGE');
});

test('log.retention.ms deletes the records of existing topics', async () => {
  const startOffset = async () => Number((await admin.fetchTopicOffsets('on-1'))[0]?.low);
  assert.is(await startOffset(), 0);
  await setDefault('log.retention.ms', '1');
  await until('retention', async () => (await startOffset()) > 0);
});

test('producer.id.expiration.ms expires the producers of open partitions', async () => {
  await setDefault('log.retention.ms', null);
  const idempotent = kafka.producer({ idempotent: true });
  await idempotent.connect();
  await idempotent.send({ topic: 'on-1', messages: [{ value: 'v' }] });
  await idempotent.disconnect();
  const connection = await KafkaConnection.open(parseAddress(cluster.brokers[0] as string), 'test');
  const countAfterTwoChecks = async () => {
    for (let i = 0; i < 2; i++) await cluster.clock.advance(61_000);
    const topics = [{ name: 'on-1', partitionIndexes: [0] }];
    const response = await connection.request(describeProducersApi, 0, { topics });
    const partition = response.topics[0]?.partitions[0];
    assert.is(partition?.errorCode, 0);
    return partition?.activeProducers.length;
  };
  assert.is(await countAfterTwoChecks(), 1);
  await setDefault('producer.id.expiration.ms', '1000');
  assert.is(await countAfterTwoChecks(), 0);
  connection.close();
});

test('group configs change the heartbeat interval and session timeout of a member', async () => {
  await coordinatorOf(cluster.brokers, 'g');
  await cluster.settle();
  const address = cluster.brokers[(await coordinatorOf(cluster.brokers, 'g')) - 1] as string;
  const connection = await KafkaConnection.open(parseAddress(address), 'test');
  const member = { groupId: 'g', memberId: 'm', memberEpoch: 0, rebalanceTimeoutMs: 60_000 };
  const heartbeat = async () => {
    const body = { ...member, subscribedTopicNames: ['on-1'], topicPartitions: [] };
    const response = await connection.request(consumerGroupHeartbeatApi, 1, body);
    if (response.errorCode === ERROR.NONE) member.memberEpoch = response.memberEpoch;
    return response;
  };
  await until('the join', async () => (await heartbeat()).errorCode === ERROR.NONE);
  await cluster.clock.advance(21_000);
  const before = await heartbeat();
  assert.equal([before.errorCode, before.heartbeatIntervalMs], [ERROR.NONE, 5_000]);
  const group = { resourceType: RESOURCE_GROUP, resourceName: 'g' };
  await alterConfig(address, 'consumer.heartbeat.interval.ms', '7000', group);
  await alterConfig(address, 'consumer.session.timeout.ms', '20000', group);
  assert.is((await heartbeat()).heartbeatIntervalMs, 7_000);
  await cluster.clock.advance(21_000);
  assert.is((await heartbeat()).errorCode, ERROR.UNKNOWN_MEMBER_ID);
  connection.close();
});

test.run();
