/** DescribeQuorum works on any broker, for the metadata partition only. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { ERROR } from '#src/protocol/kafka/errors.js';
import { describeQuorumApi } from '#src/protocol/kafka/messages/describe-quorum.js';
import { TestCluster } from '../../../../support/cluster.js';
import { BrokerClient, only } from '../kit.js';

const cluster = await TestCluster.start();
const clients = await Promise.all(cluster.bootstrap.map((address) => BrokerClient.open(address)));

test.after(async () => {
  for (const client of clients) client.close();
  await cluster.kill();
});

const asked = (topicName: string, ...indexes: number[]) => ({
  topics: [{ topicName, partitions: indexes.map((partitionIndex) => ({ partitionIndex })) }],
});

test('all brokers describe the same metadata quorum', async () => {
  const { controllerId } = await cluster.status();
  for (const { connection } of clients) {
    for (const version of [0, 1, 2]) {
      const body = asked('__cluster_metadata', 0, 0);
      const answer = await connection.request(describeQuorumApi, version, body);
      const told = only(only(answer.topics).partitions);
      assert.is(told.errorCode, ERROR.NONE);
      assert.is(told.leaderId, controllerId);
      assert.ok(told.leaderEpoch > 0 && told.highWatermark > 0);
      assert.equal(told.currentVoters.map(({ replicaId }) => replicaId).sort(), [1, 2, 3]);
      assert.equal(told.observers, []);
      for (const {
        logEndOffset,
        lastFetchTimestamp,
        lastCaughtUpTimestamp,
      } of told.currentVoters) {
        assert.ok(logEndOffset >= told.highWatermark - 1);
        if (version === 0) continue;
        assert.ok(Math.abs(Date.now() - lastFetchTimestamp) < 5_000);
        assert.ok(Math.abs(Date.now() - lastCaughtUpTimestamp) < 5_000);
      }
      assert.is(answer.nodes.length, version === 2 ? 3 : 0);
    }
  }
});

test('other partitions are unknown', async () => {
  const [{ connection }] = clients as [BrokerClient];
  await cluster.createTopic('orders', 1);
  for (const [topic, partition] of [
    ['orders', 0],
    ['__cluster_metadata', 1],
  ] as const) {
    const answer = await connection.request(describeQuorumApi, 2, asked(topic, partition));
    const { errorCode, currentVoters } = only(only(answer.topics).partitions);
    assert.equal([errorCode, currentVoters], [ERROR.UNKNOWN_TOPIC_OR_PARTITION, []]);
  }
});

test.run();
