/**
 * Produce, fetch and group tests for any number of shards. Results must not depend on whether a
 * partition is on the same shard as the connection.
 */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { ERROR } from '#src/protocol/kafka/errors.js';
import type { TestCluster } from '../../../support/cluster.js';
import {
  testByteLimits,
  testHurriedPolls,
  testLongPolls,
  testRefusedFetches,
} from './fetch-plane.js';
import { testGroups } from './group-plane.js';
import { BrokerClient, makeBatch } from './kit.js';
import { testAdmin, testClients, testFeatures, testReplicaDirs } from './admin-plane.js';
import { testDeletedRecords, testOffsets, testPackedTimes } from './offset-plane.js';
import { ALL, type Plane, openPlane } from './plane.js';
import { testAcks, testProduceOrder, testProducers } from './produce-plane.js';
import { testTransactions } from './transaction-plane.js';

export async function testDataPlane(cluster: TestCluster): Promise<void> {
  const plane = await openPlane(cluster.bootstrap[0] as string);
  test.after(async () => {
    plane.client.close();
    await cluster.down();
  });
  // First: no coordinator exists yet.
  testGroups(plane);
  testAcks(plane);
  testProduceOrder(plane);
  testProducers(plane);
  testLongPolls(plane);
  testHurriedPolls(plane);
  testByteLimits(plane);
  testRefusedFetches(plane);
  testOffsets(plane);
  testPackedTimes(plane);
  testDeletedRecords(plane);
  testAdmin(plane);
  testReplicaDirs(plane);
  testClients(plane);
  testFeatures(plane);
  testTransactions(plane, `http://127.0.0.1:${cluster.basePort + 201}/metrics`);
  testTopicsThatGo(plane, cluster);
}

function testTopicsThatGo({ client, address, newTopic }: Plane, cluster: TestCluster): void {
  test('requests that wait at a topic are answered when it is deleted', async () => {
    const topic = await newTopic();
    const startMs = performance.now();
    const polls = ALL.map(async (partition) => {
      const own = await BrokerClient.open(address);
      const { errorCode } = await own.fetch(topic, { partition, maxWaitMs: 8_000 });
      own.close();
      return errorCode;
    });
    await cluster.mustRun(['topic', 'delete', topic]);
    const gone = [ERROR.NOT_LEADER_OR_FOLLOWER, ERROR.UNKNOWN_TOPIC_OR_PARTITION] as number[];
    for (const errorCode of await Promise.all(polls)) assert.ok(gone.includes(errorCode));
    assert.ok(performance.now() - startMs < 7_000);
    const { errorCode } = await client.produce(topic, 0, makeBatch());
    assert.is(errorCode, ERROR.UNKNOWN_TOPIC_OR_PARTITION);
  });
}
