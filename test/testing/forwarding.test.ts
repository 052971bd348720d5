/** The shard RPC over the in-memory connections of lograft/testing. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { electLeadersApi } from '#src/protocol/kafka/messages/elect-leaders.js';
import { startCluster } from '#src/testing/start-cluster.js';
import { parseAddress } from '../support/kafka-client.js';
import { KafkaConnection } from '../support/kafka-connection.js';
import { kafkaOf, until } from './kafka.js';

test('a restarted follower forwards ElectLeaders to the leader', async () => {
  const cluster = await startCluster({ settings: { 'auto.leader.rebalance.enable': false } });
  try {
    const admin = kafkaOf(cluster).admin();
    const replicaAssignment = [{ partition: 0, replicas: [1, 2, 3] }];
    await admin.createTopics({ topics: [{ topic: 'orders', replicaAssignment }] });
    await admin.disconnect();
    await cluster.stop(1);
    await cluster.settle();
    await cluster.start(1);
    await cluster.settle();
    assert.is.not(cluster.leaderOf('orders', 0), 1);
    const address = parseAddress(cluster.brokers[0] as string);
    const connection = await KafkaConnection.open(address, 'elect');
    const request = { electionType: 0, topicPartitions: null, timeoutMs: 5_000 };
    await until('the preferred leader', async () => {
      await connection.request(electLeadersApi, 2, request);
      return cluster.leaderOf('orders', 0) === 1;
    });
    connection.close();
  } finally {
    await cluster.close();
  }
});

test.run();
