/** Topics described page by page, as Kafka's admin client asks for them. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { ERROR, errorInfo } from '#src/protocol/kafka/errors.js';
import { describeClusterApi } from '#src/protocol/kafka/messages/describe-cluster.js';
import { describeTopicPartitionsApi } from '#src/protocol/kafka/messages/describe-topic-partitions.js';
import { metadataApi, OPERATIONS_UNKNOWN } from '#src/protocol/kafka/messages/metadata.js';
import { TestCluster } from '../../../support/cluster.js';
import { BrokerClient, only } from './kit.js';

/** What Kafka 4.3 answers without an authorizer. */
const TOPIC_OPERATIONS = 3576;
const CLUSTER_OPERATIONS = 8096;

const cluster = await TestCluster.start({ nodes: 1 });
const client = await BrokerClient.open(cluster.bootstrap[0] as string);

test.after(async () => {
  client.close();
  await cluster.down();
});

test('DescribeTopicPartitions: all topics or some, page after page', async () => {
  await client.createTopic('paged-b', 5);
  await client.createTopic('paged-a', 3);
  const ask = async (
    names: readonly string[],
    responsePartitionLimit: number,
    cursor: { topicName: string; partitionIndex: number } | null = null,
  ) => {
    const topics = names.map((name) => ({ name }));
    const body = { topics, responsePartitionLimit, cursor };
    const answer = await client.connection.request(describeTopicPartitionsApi, 0, body);
    const told = answer.topics.map(({ errorCode, name, partitions }) =>
      errorCode === ERROR.NONE
        ? `${name} ${partitions.map(({ partitionIndex }) => partitionIndex).join('')}`
        : `${name} ${errorInfo(errorCode).name}`,
    );
    const { nextCursor: next } = answer;
    return next === null ? told : [...told, `next ${next.topicName} ${next.partitionIndex}`];
  };
  const both = ['paged-b', 'paged-a', 'paged-b'];
  assert.equal(await ask(both, 2_000), ['paged-a 012', 'paged-b 01234']);
  assert.equal(await ask(both, 3), ['paged-a 012', 'next paged-b 0']);
  assert.equal(await ask(both, 4), ['paged-a 012', 'paged-b 0', 'next paged-b 1']);
  assert.equal(await ask(both, 0), ['paged-a 0', 'next paged-a 1'], 'one at least');
  const from = { topicName: 'paged-b', partitionIndex: 1 };
  assert.equal(await ask(both, 4, from), ['paged-b 1234']);
  assert.equal(await ask([], 4, from), ['paged-b 1234']);
  assert.equal(await ask(['paged-a'], 4, from), ['paged-a INVALID_REQUEST']);
  const before = { topicName: 'paged-a', partitionIndex: -1 };
  assert.equal(await ask([], 4, before), ['paged-a INVALID_REQUEST']);
  assert.equal(await ask(['no where', 'nowhere', 'paged-a'], 9), [
    'no where INVALID_TOPIC_EXCEPTION',
    'nowhere UNKNOWN_TOPIC_OR_PARTITION',
    'paged-a 012',
  ]);
});

test('DescribeTopicPartitions and Metadata agree', async () => {
  await client.createTopic('paged-one');
  const topics = [{ name: 'paged-one' }];
  const cursor = null;
  const paged = await client.connection.request(describeTopicPartitionsApi, 0, { topics, cursor });
  const known = only((await client.connection.request(metadataApi, 12, { topics })).topics);
  const { eligibleLeaderReplicas, lastKnownElr, ...told } = only(only(paged.topics).partitions);
  assert.equal([eligibleLeaderReplicas, lastKnownElr], [[], []], "Kafka's client fails on null");
  assert.equal([told], known.partitions);
  assert.is(only(paged.topics).topicId, known.topicId);
});

test('Metadata: an id takes precedence over a name since version 12', async () => {
  await client.createTopic('by-id');
  const topicId = await client.topicId('by-id');
  const ask = async (version: number, name: string | null) => {
    const body = { topics: [{ name, topicId }] };
    const topic = only((await client.connection.request(metadataApi, version, body)).topics);
    return [topic.errorCode, topic.name, topic.topicId];
  };
  assert.equal(await ask(12, null), [ERROR.NONE, 'by-id', topicId]);
  assert.equal(await ask(12, 'nowhere'), [ERROR.NONE, 'by-id', topicId]);
  assert.equal(await ask(11, null), [ERROR.INVALID_REQUEST, '', topicId]);
});

test('authorized operations are all allowed, and reported on request', async () => {
  await client.createTopic('paged-all');
  const topics = [{ name: 'paged-all' }];
  const ask = async (version: number, isAsked: boolean) => {
    const answer = await client.connection.request(metadataApi, version, {
      topics,
      includeTopicAuthorizedOperations: isAsked,
      includeClusterAuthorizedOperations: isAsked && version <= 10,
    });
    return [only(answer.topics).topicAuthorizedOperations, answer.clusterAuthorizedOperations];
  };
  assert.equal(await ask(8, true), [TOPIC_OPERATIONS, CLUSTER_OPERATIONS]);
  assert.equal(await ask(12, true), [TOPIC_OPERATIONS, OPERATIONS_UNKNOWN]);
  assert.equal(await ask(10, false), [OPERATIONS_UNKNOWN, OPERATIONS_UNKNOWN]);
  const body = { topics, cursor: null };
  const paged = await client.connection.request(describeTopicPartitionsApi, 0, body);
  assert.is(only(paged.topics).topicAuthorizedOperations, TOPIC_OPERATIONS);
  for (const [includeClusterAuthorizedOperations, told] of [
    [true, CLUSTER_OPERATIONS],
    [false, OPERATIONS_UNKNOWN],
  ] as const) {
    const asked = { includeClusterAuthorizedOperations };
    const described = await client.connection.request(describeClusterApi, 0, asked);
    assert.is(described.clusterAuthorizedOperations, told);
  }
});

test.run();
