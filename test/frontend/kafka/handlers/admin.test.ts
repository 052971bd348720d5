/**
 * Metadata, topics, configs and producer ids on three brokers, including the details that real
 * clients depend on and every error code.
 */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { ERROR } from '#src/protocol/kafka/errors.js';
import { createPartitionsApi } from '#src/protocol/kafka/messages/create-partitions.js';
import { createTopicsApi } from '#src/protocol/kafka/messages/create-topics.js';
import { deleteTopicsApi } from '#src/protocol/kafka/messages/delete-topics.js';
import { describeClusterApi } from '#src/protocol/kafka/messages/describe-cluster.js';
import { describeConfigsApi } from '#src/protocol/kafka/messages/describe-configs.js';
import { incrementalAlterConfigsApi } from '#src/protocol/kafka/messages/incremental-alter-configs.js';
import { initProducerIdApi } from '#src/protocol/kafka/messages/init-producer-id.js';
import { metadataApi } from '#src/protocol/kafka/messages/metadata.js';
import { TestCluster } from '../../../support/cluster.js';
import { BrokerClient, connectToLeader, makeBatch, only } from './kit.js';

const TOPIC = 2;
const BROKER = 4;
const cluster = await TestCluster.start({ settings: ['num.partitions=4'] });
const clients = await Promise.all(cluster.bootstrap.map((address) => BrokerClient.open(address)));
const [client] = clients as [BrokerClient];

test.after(async () => {
  for (const open of clients) open.close();
  await cluster.kill();
});

// --- metadata --------------------------------------------------------------------------------

test('Metadata has brokers, a live controller and a cluster id', async () => {
  for (const own of clients) {
    for (let version = 1; version <= metadataApi.advertised.max; version++) {
      const answer = await own.connection.request(metadataApi, version, { topics: [] });
      assert.equal(
        answer.brokers.map(({ nodeId, host, port }) => [nodeId, `${host}:${port}`]).sort(),
        cluster.bootstrap.map((address, i) => [i + 1, address]),
      );
      assert.ok(answer.brokers.every(({ rack }) => rack === null));
      assert.ok(answer.controllerId >= 1 && answer.controllerId <= 3, `v${version}`);
      if (version >= 2) assert.ok((answer.clusterId ?? '').length > 0);
      assert.equal(answer.topics, []);
    }
  }
});

test('an empty list is all topics in version 0 and none later; null is all', async () => {
  await client.createTopic('one');
  await client.createTopic('two');
  const names = async (version: number, topics: [] | null): Promise<(string | null)[]> => {
    const answer = await client.connection.request(metadataApi, version, { topics });
    return answer.topics.map(({ name }) => name).sort();
  };
  assert.equal(await names(0, []), ['one', 'two']);
  assert.equal(await names(1, []), []);
  assert.equal(await names(1, null), ['one', 'two']);
  assert.equal(await names(12, null), ['one', 'two']);
});

test('every broker reports an auto-created topic with its leaders', async () => {
  for (const [i, own] of clients.entries()) {
    for (let n = 0; n < 5; n++) {
      const name = `auto-${i}-${n}`;
      const body = { topics: [{ name }], allowAutoTopicCreation: true };
      const answer = await own.connection.request(metadataApi, 6, body);
      const topic = only(answer.topics);
      assert.is(topic.errorCode, ERROR.NONE, name);
      assert.is(topic.partitions.length, 4);
      for (const partition of topic.partitions) {
        assert.is(partition.errorCode, ERROR.NONE);
        assert.ok(partition.leaderId >= 1);
        assert.is(partition.replicaNodes.length, 3);
      }
      // And nobody else calls it unknown.
      for (const other of clients) {
        const known = await other.connection.request(metadataApi, 6, {
          topics: [{ name }],
          allowAutoTopicCreation: false,
        });
        assert.is(only(known.topics).errorCode, ERROR.NONE);
      }
    }
  }
});

test('after CreateTopics every broker knows the topic and its leaders', async () => {
  for (let n = 0; n < 6; n++) {
    const name = `made-${n}`;
    await (clients[n % 3] as BrokerClient).createTopic(name, 3);
    for (const other of clients) {
      const body = { topics: [{ name }], allowAutoTopicCreation: false };
      const topic = only((await other.connection.request(metadataApi, 6, body)).topics);
      assert.is(topic.errorCode, ERROR.NONE);
      assert.ok(topic.partitions.every(({ errorCode }) => errorCode === ERROR.NONE));
    }
  }
});

test('topics that are not auto-created', async () => {
  const ask = async (name: string, allowAutoTopicCreation = true): Promise<number> => {
    const body = { topics: [{ name }], allowAutoTopicCreation };
    return only((await client.connection.request(metadataApi, 6, body)).topics).errorCode;
  };
  assert.is(await ask('not-wanted', false), ERROR.UNKNOWN_TOPIC_OR_PARTITION);
  for (const name of ['', '.', '..', 'a b', 'ä', 'x'.repeat(250), '../../etc', '__proto__/x']) {
    assert.is(await ask(name), ERROR.INVALID_TOPIC_EXCEPTION, name);
    assert.is(await ask(name, false), ERROR.INVALID_TOPIC_EXCEPTION, name);
  }
  assert.is(await ask('__consumer_offsets'), ERROR.UNKNOWN_TOPIC_OR_PARTITION);
  const all = await client.connection.request(metadataApi, 6, { topics: null });
  assert.not(all.topics.some(({ isInternal }) => isInternal));
});

test('topics by id', async () => {
  const topics = [{ name: 'one' }];
  const named = only((await client.connection.request(metadataApi, 12, { topics })).topics);
  const { topicId } = named;
  const byId = { topics: [{ topicId, name: null }] };
  assert.is(only((await client.connection.request(metadataApi, 12, byId)).topics).name, 'one');
  const stranger = { topics: [{ topicId: 'AAAAAAAAAAAAAAAAAAAAZg', name: null }] };
  const unknown = only((await client.connection.request(metadataApi, 12, stranger)).topics);
  assert.equal([unknown.errorCode, unknown.name], [ERROR.UNKNOWN_TOPIC_ID, null]);
});

test('DescribeCluster', async () => {
  const asked = { includeClusterAuthorizedOperations: false, includeFencedBrokers: true };
  for (const version of [0, 2]) {
    const answer = await client.connection.request(describeClusterApi, version, asked);
    assert.equal([answer.errorCode, answer.errorMessage], [ERROR.NONE, null]);
    assert.equal(answer.brokers.map(({ brokerId }) => brokerId).sort(), [1, 2, 3]);
    assert.ok(answer.controllerId >= 1 && answer.brokers.every(({ isFenced }) => !isFenced));
  }
});

// --- topics ----------------------------------------------------------------------------------

type Asked = {
  readonly name?: string;
  readonly numPartitions?: number;
  readonly replicationFactor?: number;
  readonly assignments?: { partitionIndex: number; brokerIds: number[] }[];
  readonly configs?: { name: string; value: string | null }[];
};

const PLAIN = { numPartitions: 1, replicationFactor: 1, assignments: [], configs: [] };

async function create(asked: Asked, validateOnly = false) {
  const body = { topics: [{ name: 'new', ...PLAIN, ...asked }], timeoutMs: 10_000, validateOnly };
  return only((await client.connection.request(createTopicsApi, 7, body)).topics);
}

test('CreateTopics: errors', async () => {
  const manual = { numPartitions: -1, replicationFactor: -1 };
  const on = (...lists: number[][]) =>
    lists.map((brokerIds, partitionIndex) => ({ partitionIndex, brokerIds }));
  const cases: [Asked, number][] = [
    [{ name: 'one' }, ERROR.TOPIC_ALREADY_EXISTS],
    [{ name: '' }, ERROR.INVALID_TOPIC_EXCEPTION],
    [{ name: 'a/b' }, ERROR.INVALID_TOPIC_EXCEPTION],
    [{ name: '__consumer_offsets' }, ERROR.INVALID_REQUEST],
    [{ numPartitions: 0 }, ERROR.INVALID_PARTITIONS],
    [{ numPartitions: -2 }, ERROR.INVALID_PARTITIONS],
    [{ numPartitions: 2 ** 31 - 1 }, ERROR.INVALID_PARTITIONS],
    [{ replicationFactor: 4 }, ERROR.INVALID_REPLICATION_FACTOR],
    [{ replicationFactor: 0 }, ERROR.INVALID_REPLICATION_FACTOR],
    [{ configs: [{ name: 'no.such', value: '1' }] }, ERROR.INVALID_CONFIG],
    [{ configs: [{ name: 'retention.ms', value: 'soon' }] }, ERROR.INVALID_CONFIG],
    [{ configs: [{ name: 'retention.ms', value: null }] }, ERROR.INVALID_CONFIG],
    [{ assignments: on([1]) }, ERROR.INVALID_REQUEST],
    [{ ...manual, assignments: on([1, 1]) }, ERROR.INVALID_REPLICA_ASSIGNMENT],
    [{ ...manual, assignments: on([9]) }, ERROR.INVALID_REPLICA_ASSIGNMENT],
    [{ ...manual, assignments: on([1, 2], [3]) }, ERROR.INVALID_REPLICA_ASSIGNMENT],
    [
      { ...manual, assignments: [{ partitionIndex: 1, brokerIds: [1] }] },
      ERROR.INVALID_REPLICA_ASSIGNMENT,
    ],
  ];
  for (const [asked, expected] of cases) {
    const { errorCode, errorMessage } = await create(asked);
    assert.is(errorCode, expected, `${JSON.stringify(asked)}: ${errorCode} ${errorMessage}`);
  }
  const twice = { name: 'twice', ...PLAIN };
  const body = { topics: [twice, twice], timeoutMs: 5_000, validateOnly: false };
  const answer = await client.connection.request(createTopicsApi, 7, body);
  assert.is(only(answer.topics).errorCode, ERROR.INVALID_REQUEST);
});

test('CreateTopics: as assigned, with defaults, and only validated', async () => {
  const assignments = [
    { partitionIndex: 1, brokerIds: [3] },
    { partitionIndex: 0, brokerIds: [2] },
  ];
  const assigned = { name: 'assigned', numPartitions: -1, replicationFactor: -1, assignments };
  assert.is((await create(assigned)).errorCode, ERROR.NONE);
  const body = { topics: [{ name: 'assigned' }] };
  const { partitions } = only((await client.connection.request(metadataApi, 9, body)).topics);
  assert.equal(
    partitions.map(({ leaderId }) => leaderId),
    [2, 3],
  );
  const defaults = await create({ name: 'defaults', numPartitions: -1, replicationFactor: -1 });
  assert.equal([defaults.numPartitions, defaults.replicationFactor], [4, 3]);
  assert.is(defaults.errorMessage, null);
  // The Java admin client reads them without asking whether they are there.
  assert.ok(
    defaults.configs?.some(({ name, value }) => name === 'cleanup.policy' && value !== null),
  );
  assert.is((await create({ name: 'tried' }, true)).errorCode, ERROR.NONE);
  const all = await client.connection.request(metadataApi, 9, { topics: null });
  assert.not(all.topics.some(({ name }) => name === 'tried'));
});

test('CreatePartitions', async () => {
  await client.createTopic('growing', 2);
  const grow = async (name: string, count: number, brokers: number[][] | null = null) => {
    const assignments = brokers === null ? null : brokers.map((brokerIds) => ({ brokerIds }));
    const topics = [{ name, count, assignments }];
    const body = { topics, timeoutMs: 10_000, validateOnly: false };
    const answer = await client.connection.request(createPartitionsApi, 3, body);
    const { errorCode, errorMessage } = only(answer.results);
    // What an unknown topic is, clients say in their own words, as they do with Kafka.
    assert.is(errorMessage === null, errorCode === ERROR.NONE || name === 'nowhere');
    return errorCode;
  };
  assert.is(await grow('growing', 2), ERROR.INVALID_PARTITIONS);
  assert.is(await grow('growing', 1), ERROR.INVALID_PARTITIONS);
  assert.is(await grow('nowhere', 5), ERROR.UNKNOWN_TOPIC_OR_PARTITION);
  assert.is(await grow('growing', 3, [[9, 1, 2]]), ERROR.INVALID_REPLICA_ASSIGNMENT);
  assert.is(await grow('growing', 5), ERROR.NONE);
  const leader = await connectToLeader(cluster.bootstrap, 'growing', 4);
  assert.is((await leader.produce('growing', 4, makeBatch())).baseOffset, 0);
  leader.close();
});

test('DeleteTopics by name and by id takes effect on every broker', async () => {
  await client.createTopic('short');
  await client.createTopic('lived');
  const topics = [{ name: 'lived' }];
  const { topicId } = only((await client.connection.request(metadataApi, 12, { topics })).topics);
  const byName = { topicNames: ['short', 'nowhere'], timeoutMs: 10_000 };
  const first = await client.connection.request(deleteTopicsApi, 5, byName);
  assert.equal(
    first.responses.map(({ name, errorCode }) => [name, errorCode]),
    [
      ['short', ERROR.NONE],
      ['nowhere', ERROR.UNKNOWN_TOPIC_OR_PARTITION],
    ],
  );
  const byBoth = { topics: [{ name: 'lived', topicId }], timeoutMs: 10_000 };
  const unclear = await client.connection.request(deleteTopicsApi, 6, byBoth);
  assert.is(only(unclear.responses).errorCode, ERROR.INVALID_REQUEST);
  const byId = { topics: [{ name: null, topicId }], timeoutMs: 10_000 };
  const second = await client.connection.request(deleteTopicsApi, 6, byId);
  assert.equal(
    [only(second.responses).errorCode, only(second.responses).name],
    [ERROR.NONE, 'lived'],
  );
  const again = await client.connection.request(deleteTopicsApi, 6, byId);
  assert.is(only(again.responses).errorCode, ERROR.UNKNOWN_TOPIC_ID);
  for (const own of clients) {
    const { errorCode } = await own.produce('short', 0, makeBatch());
    assert.is(errorCode, ERROR.UNKNOWN_TOPIC_OR_PARTITION);
  }
});

// --- configs ---------------------------------------------------------------------------------

async function configOf(resourceType: number, resourceName: string, key: string, at = client) {
  const resources = [{ resourceType, resourceName, configurationKeys: [key] }];
  const body = { resources, includeSynonyms: true, includeDocumentation: true };
  const answer = await at.connection.request(describeConfigsApi, 4, body);
  return only(only(answer.results).configs);
}

async function alter(name: string, configs: { name: string; value: string | null; op?: number }[]) {
  const changes = configs.map((config) => ({ ...config, configOperation: config.op ?? 0 }));
  const resources = [{ resourceType: TOPIC, resourceName: name, configs: changes }];
  const body = { resources, validateOnly: false };
  const answer = await client.connection.request(incrementalAlterConfigsApi, 1, body);
  return only(answer.responses);
}

test('DescribeConfigs reports effective values and their sources', async () => {
  await client.createTopic('described', 1, { 'retention.ms': '1234567' });
  const set = await configOf(TOPIC, 'described', 'retention.ms');
  assert.equal([set.value, set.configSource, set.isSensitive], ['1234567', 1, false]);
  const sources = set.synonyms.map(({ source }) => source);
  assert.equal([sources[0], sources.at(-1)], [1, 5]);
  const unset = await configOf(TOPIC, 'described', 'index.interval.bytes');
  assert.equal([unset.value, unset.configSource], ['4096', 5]);
  const policy = await configOf(TOPIC, 'described', 'cleanup.policy');
  assert.is(policy.value, 'delete');
  const partitions = await configOf(BROKER, '1', 'num.partitions');
  assert.equal([partitions.value, partitions.configSource], ['4', 4]);
  const resources = [
    { resourceType: TOPIC, resourceName: 'nowhere', configurationKeys: null },
    { resourceType: TOPIC, resourceName: 'no where', configurationKeys: null },
    { resourceType: BROKER, resourceName: '2', configurationKeys: null },
    { resourceType: 8, resourceName: '', configurationKeys: null },
    { resourceType: BROKER, resourceName: '1', configurationKeys: null },
  ];
  const answer = await client.connection.request(describeConfigsApi, 1, { resources });
  assert.equal(
    answer.results.map(({ errorCode }) => errorCode),
    [
      ERROR.UNKNOWN_TOPIC_OR_PARTITION,
      ERROR.INVALID_TOPIC_EXCEPTION,
      ERROR.INVALID_REQUEST,
      ERROR.INVALID_REQUEST,
      ERROR.NONE,
    ],
  );
});

test('IncrementalAlterConfigs takes effect on every leader', async () => {
  await client.createTopic('altered', 3);
  const big = (): Buffer => makeBatch({ valueBytes: 5_000 });
  const errors = async (): Promise<number[]> => {
    const codes: number[] = [];
    for (const partition of [0, 1, 2]) {
      const leader = await connectToLeader(cluster.bootstrap, 'altered', partition);
      codes.push((await leader.produce('altered', partition, big())).errorCode);
      leader.close();
    }
    return codes;
  };
  assert.equal(await errors(), [0, 0, 0]);
  const lowered = await alter('altered', [{ name: 'max.message.bytes', value: '2000' }]);
  assert.equal([lowered.errorCode, lowered.errorMessage], [ERROR.NONE, null]);
  const tooLarge = ERROR.MESSAGE_TOO_LARGE;
  assert.equal(await errors(), [tooLarge, tooLarge, tooLarge]);
  for (const own of clients) {
    assert.is((await configOf(TOPIC, 'altered', 'max.message.bytes', own)).value, '2000');
  }
  const reset = await alter('altered', [{ name: 'max.message.bytes', value: null, op: 1 }]);
  assert.is(reset.errorCode, ERROR.NONE);
  assert.equal(await errors(), [0, 0, 0]);
});

test('IncrementalAlterConfigs: errors', async () => {
  const one = (name: string, value: string | null, op = 0) => alter('one', [{ name, value, op }]);
  assert.is((await one('no.such', '1')).errorCode, ERROR.INVALID_CONFIG);
  assert.is((await one('retention.ms', 'soon')).errorCode, ERROR.INVALID_CONFIG);
  assert.is((await one('retention.ms', '1', 9)).errorCode, ERROR.INVALID_REQUEST);
  const nowhere = await alter('nowhere', [{ name: 'retention.ms', value: '1' }]);
  assert.is(nowhere.errorCode, ERROR.UNKNOWN_TOPIC_OR_PARTITION);
  const impossible = await alter('no where', [{ name: 'retention.ms', value: '1' }]);
  assert.is(impossible.errorCode, ERROR.INVALID_TOPIC_EXCEPTION);
  assert.is((await one('retention.ms', null)).errorCode, ERROR.INVALID_REQUEST);
});

test('a replication throttle is refused, but can be cleared', async () => {
  const change = async (configOperation: number, value: string | null) => {
    const configs = [{ name: 'leader.replication.throttled.rate', configOperation, value }];
    const resources = [{ resourceType: BROKER, resourceName: '1', configs }];
    const body = { resources, validateOnly: false };
    const answer = await client.connection.request(incrementalAlterConfigsApi, 1, body);
    return only(answer.responses);
  };
  const set = await change(0, '1000');
  assert.is(set.errorCode, ERROR.INVALID_REQUEST);
  assert.match(String(set.errorMessage), /cluster\.yml/);
  assert.is((await change(1, null)).errorCode, ERROR.NONE);
});

// --- producer ids ----------------------------------------------------------------------------

test('InitProducerId returns unique ids', async () => {
  const ask = (own: BrokerClient, version: number) =>
    own.connection.request(initProducerIdApi, version, {
      transactionalId: null,
      transactionTimeoutMs: 60_000,
    });
  const asked = clients.flatMap((own) => Array.from({ length: 50 }, (_, i) => ask(own, i % 5)));
  const answers = await Promise.all(asked);
  assert.ok(
    answers.every(({ errorCode, producerEpoch }) => errorCode === 0 && producerEpoch === 0),
  );
  assert.is(new Set(answers.map(({ producerId }) => producerId)).size, 150);
});

test('InitProducerId returns a new id, unless it needs a transaction coordinator', async () => {
  const ask = (producerId: number, producerEpoch: number, transactionalId: string | null) => {
    const body = { transactionTimeoutMs: 60_000, producerId, producerEpoch, transactionalId };
    return client.connection.request(initProducerIdApi, 4, body);
  };
  const named = [0, 0, 7_000];
  const answers = await Promise.all(named.map((producerId) => ask(producerId, 0, null)));
  const ids = answers.map(({ producerId }) => producerId);
  assert.is(new Set([...named, ...ids]).size, 5);
  assert.ok(answers.every(({ producerEpoch }) => producerEpoch === 0));
  for (const half of [await ask(7_000, -1, null), await ask(-1, 3, null)]) {
    assert.equal([half.errorCode, half.producerId], [ERROR.INVALID_REQUEST, -1]);
  }
  const refused = await ask(7_000, 3, 'tx');
  assert.is(refused.errorCode, ERROR.NOT_COORDINATOR);
});

test.run();
