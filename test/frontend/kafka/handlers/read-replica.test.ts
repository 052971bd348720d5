/** Fetching from followers (KIP-392). Node 1 leads, and node 3 is in rack c. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { RACK_AWARE_SELECTOR } from '#src/config/settings.js';
import { clientRack } from '#src/frontend/kafka/handlers/data/read-replica.js';
import { ERROR } from '#src/protocol/kafka/errors.js';
import { fetchApi } from '#src/protocol/kafka/messages/fetch.js';
import type { ShardService } from '#src/service/service.js';
import { startCluster, type TestCluster } from '#src/testing/start-cluster.js';
import { imageWithBrokers } from '../../../control/fixtures.js';
import { parseAddress } from '../../../support/kafka-client.js';
import { KafkaConnection } from '../../../support/kafka-connection.js';
import { produceBytes } from '../../../support/produce.js';
import { kafkaOf, until } from '../../../testing/kafka.js';
import { makeBatch } from './kit.js';

const topic = 'orders';
/** Longer than the request timeout, so a poll that is not woken fails the test. */
const LONG_POLL = { maxWaitMs: 30_000 };
let cluster: TestCluster;

async function start(selector = RACK_AWARE_SELECTOR): Promise<void> {
  const settings = { 'replica.selector.class': selector };
  cluster = await startCluster({ racks: ['a', 'b', 'c'], settings });
  const admin = kafkaOf(cluster).admin();
  const replicaAssignment = [{ partition: 0, replicas: [1, 2, 3] }];
  await admin.createTopics({ topics: [{ topic, replicaAssignment }] });
  await admin.disconnect();
  await produce();
  await cluster.clock.advance(5_000);
}

function connect(nodeId: number): Promise<KafkaConnection> {
  return KafkaConnection.open(parseAddress(cluster.brokers[nodeId - 1] as string), 'rack');
}

async function produce(nodeId = 1): Promise<void> {
  const call = { topic, partition: 0, bytes: makeBatch(), acks: -1, timeoutMs: 5_000 } as const;
  assert.is((await produceBytes(await connect(nodeId), call)).errorCode, 0);
}

async function request(nodeId: number, fetchOffset: number, changes: object) {
  const topics = [
    { topic, topicId: '', partitions: [{ partition: 0, fetchOffset, partitionMaxBytes: 9_999 }] },
  ];
  const body = { maxWaitMs: 0, minBytes: 1, rackId: 'c', topics, ...changes };
  return (await connect(nodeId)).request(fetchApi, 12, body);
}

/** Returns the error code, or what the response holds. */
async function fetchFrom(nodeId: number, offset: number, changes = {}): Promise<string | number> {
  const result = (await request(nodeId, offset, changes)).responses[0]?.partitions[0];
  if (result === undefined) return 'unchanged';
  if (result.errorCode !== 0) return result.errorCode;
  if (result.records?.length) return 'records';
  return result.preferredReadReplica === -1 ? 'empty' : `node ${result.preferredReadReplica}`;
}

test.after.each(() => cluster.close());

test('without the selector, only the leader serves', async () => {
  await start('leader');
  assert.is(await fetchFrom(1, 0), 'records');
  assert.is(await fetchFrom(3, 0), ERROR.NOT_LEADER_OR_FOLLOWER);
});

test('racks are ignored below feature level 3', () => {
  const rackAt = (featureLevel: number) => {
    const image = () => ({ ...imageWithBrokers(2, String), featureLevel });
    return clientRack(
      {
        nodeId: 1,
        settings: { isRackAware: true },
        image,
        session: { listener: { name: 'kafka' } },
      } as unknown as ShardService,
      '2',
    );
  };
  assert.is(rackAt(2), undefined);
  assert.equal(rackAt(3), { isLocal: false, nodeIds: [2] });
});

test('the leader names the follower in the rack, which serves only that rack', async () => {
  await start();
  assert.is(await fetchFrom(1, 0, LONG_POLL), 'node 3');
  assert.is(await fetchFrom(3, 0), 'records');
  assert.is(await fetchFrom(2, 0), 'node 1');
  assert.is(await fetchFrom(3, 0, { rackId: '' }), ERROR.NOT_LEADER_OR_FOLLOWER);
  for (const rackId of ['', 'a', 'unknown'])
    assert.is(await fetchFrom(1, 0, { rackId }), 'records');
});

test('only the leader reports an offset as out of range', async () => {
  await start();
  for (const offset of [-5, 2]) {
    assert.is(await fetchFrom(3, offset), 'node 1');
    assert.is(await fetchFrom(1, offset), ERROR.OFFSET_OUT_OF_RANGE);
  }
  const ahead = fetchFrom(3, 2, LONG_POLL);
  await produce();
  await produce();
  assert.is(await ahead, 'records');
});

test('incremental fetches carry redirects and records', async () => {
  await start();
  const openSession = async (nodeId: number) => {
    const { sessionId } = await request(nodeId, 1, { sessionEpoch: 0 });
    return { sessionId, sessionEpoch: 1, topics: [] };
  };
  assert.is(await fetchFrom(1, 1, await openSession(1)), 'node 3');
  const session = await openSession(3);
  assert.is(await fetchFrom(3, 1, session), 'unchanged');
  const poll = fetchFrom(3, 1, { ...session, ...LONG_POLL, sessionEpoch: 2 });
  await produce();
  assert.is(await poll, 'records');
});

test('a follower that is cut off sends its consumers back until it has caught up', async () => {
  await start();
  const poll = fetchFrom(3, 1, LONG_POLL);
  assert.is(await fetchFrom(3, 1), 'empty');
  cluster.cut(3);
  await cluster.clock.advance(5_000);
  assert.is(await poll, 'node 1');
  assert.is(await fetchFrom(1, 0), 'records');
  await produce();
  cluster.heal();
  await cluster.clock.advance(10_000);
  assert.is(await fetchFrom(1, 1), 'node 3');
  assert.is(await fetchFrom(3, 1), 'records');
});

test('a long poll on a follower outlasts a failover', async () => {
  await start();
  const poll = fetchFrom(3, 1, LONG_POLL);
  cluster.kill(1);
  await cluster.settle();
  await until('a new leader', () => cluster.leaderOf(topic, 0) !== null);
  await produce(cluster.leaderOf(topic, 0) as number);
  assert.is(await poll, 'records');
});

test.run();
