/** The admin APIs that tools and UIs use: configs, log directories, features and security. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { ERROR } from '#src/protocol/kafka/errors.js';
import { alterClientQuotasApi } from '#src/protocol/kafka/messages/alter-client-quotas.js';
import { alterConfigsApi } from '#src/protocol/kafka/messages/alter-configs.js';
import { alterReassignmentsApi } from '#src/protocol/kafka/messages/alter-reassignments.js';
import { alterReplicaDirsApi } from '#src/protocol/kafka/messages/alter-replica-dirs.js';
import { apiVersionsApi } from '#src/protocol/kafka/messages/api-versions.js';
import { describeAclsApi } from '#src/protocol/kafka/messages/describe-acls.js';
import { describeClientQuotasApi } from '#src/protocol/kafka/messages/describe-client-quotas.js';
import { describeConfigsApi } from '#src/protocol/kafka/messages/describe-configs.js';
import { describeLogDirsApi } from '#src/protocol/kafka/messages/describe-log-dirs.js';
import { describeCredentialsApi } from '#src/protocol/kafka/messages/describe-credentials.js';
import { listConfigResourcesApi } from '#src/protocol/kafka/messages/list-config-resources.js';
import { updateFeaturesApi } from '#src/protocol/kafka/messages/update-features.js';
import { makeBatch, only } from './kit.js';
import { ALL, type Plane } from './plane.js';

const TOPIC = 2;
const BROKER = 4;
const SET_FOR_THE_TOPIC = 1;

export function testAdmin({ client, address, newTopic }: Plane): void {
  test('AlterConfigs: replaces all configs of a topic', async () => {
    const name = await newTopic({ 'retention.ms': '5000', 'max.message.bytes': '2000' });
    const replace = async (configs: { name: string; value: string | null }[]) => {
      const resources = [{ resourceType: TOPIC, resourceName: name, configs }];
      const body = { resources, validateOnly: false };
      return only((await client.connection.request(alterConfigsApi, 1, body)).responses);
    };
    const configs = async () => {
      const resources = [{ resourceType: TOPIC, resourceName: name, configurationKeys: null }];
      const answer = await client.connection.request(describeConfigsApi, 1, { resources });
      const own = only(answer.results).configs.filter((c) => c.configSource === SET_FOR_THE_TOPIC);
      return own.map((config) => `${config.name}=${config.value}`);
    };
    const replaced = await replace([{ name: 'retention.ms', value: '7000' }]);
    assert.equal([replaced.errorCode, replaced.errorMessage], [ERROR.NONE, null]);
    assert.equal(await configs(), ['retention.ms=7000']);
    assert.is((await replace([{ name: 'no.such', value: '1' }])).errorCode, ERROR.INVALID_CONFIG);
    const empty = await replace([{ name: 'retention.ms', value: null }]);
    assert.is(empty.errorCode, ERROR.INVALID_REQUEST);
    assert.match(String(empty.errorMessage), /retention\.ms has no value/);
    assert.equal(await configs(), ['retention.ms=7000']);
  });

  test('AlterPartitionReassignments: can forbid a replication factor change', async () => {
    const name = await newTopic();
    const move = async (replicas: number[], allowReplicationFactorChange: boolean) => {
      const topics = [{ name, partitions: [{ partitionIndex: 0, replicas }] }];
      const body = { timeoutMs: 5_000, allowReplicationFactorChange, topics };
      const answer = await client.connection.request(alterReassignmentsApi, 1, body);
      return only(only(answer.responses).partitions).errorCode;
    };
    assert.is(await move([1, 2], false), ERROR.INVALID_REPLICATION_FACTOR);
    assert.is(await move([1], false), ERROR.NONE);
    assert.is(await move([1, 2], true), ERROR.INVALID_REPLICA_ASSIGNMENT, 'there is no node 2');
  });

  test('DescribeConfigs: listeners and advertised listeners', async () => {
    const configurationKeys = ['listeners', 'advertised.listeners'];
    const resources = [{ resourceType: BROKER, resourceName: '', configurationKeys }];
    const answer = await client.connection.request(describeConfigsApi, 1, { resources });
    const told = only(answer.results).configs.map(({ name, value }) => [name, value]);
    assert.equal(
      told,
      configurationKeys.map((name) => [name, `PLAINTEXT://${address}`]),
    );
  });

  test('DescribeAcls: security is disabled', async () => {
    const anything = 1;
    const answer = await client.connection.request(describeAclsApi, 3, {
      resourceTypeFilter: anything,
      resourceNameFilter: null,
      principalFilter: null,
      hostFilter: null,
      operation: anything,
      permissionType: anything,
    });
    assert.equal([answer.errorCode, answer.resources], [ERROR.SECURITY_DISABLED, []]);
  });

  test('DescribeLogDirs: replica sizes of all or selected topics', async () => {
    const name = await newTopic();
    const batch = makeBatch({ valueBytes: 5_000 });
    await client.produce(name, 1, batch);
    const ask = async (topics: { topic: string; partitions: number[] }[] | null) => {
      const answer = await client.connection.request(describeLogDirsApi, 4, { topics });
      assert.is(answer.errorCode, ERROR.NONE);
      return only(answer.results);
    };
    const { topics } = await ask([{ topic: name, partitions: [1] }]);
    assert.is(only(only(topics).partitions).partitionSize, batch.length);
    const all = await ask(null);
    assert.match(all.logDir, /\/node-1$/);
    assert.ok(all.usableBytes > 0 && all.usableBytes < all.totalBytes);
    const partitions = all.topics.find((topic) => topic.name === name)?.partitions ?? [];
    assert.equal(partitions.map(({ partitionIndex }) => partitionIndex).sort(), ALL);
    assert.equal((await ask([{ topic: 'nowhere', partitions: [0] }])).topics, []);
  });
}

export function testReplicaDirs({ client, newTopic }: Plane): void {
  test('AlterReplicaLogDirs: there is only one log directory', async () => {
    const name = await newTopic();
    const { results } = await client.connection.request(describeLogDirsApi, 4, { topics: [] });
    const { logDir } = only(results);
    const move = async (path: string, topic: string, partitions: number[], version = 2) => {
      const dirs = [{ path, topics: [{ name: topic, partitions }] }];
      const answer = await client.connection.request(alterReplicaDirsApi, version, { dirs });
      const { topicName, partitions: moved } = only(answer.results);
      assert.is(topicName, topic);
      return moved.map(({ partitionIndex, errorCode }) => [partitionIndex, errorCode]);
    };
    const stays = ALL.map((partition) => [partition, ERROR.NONE]);
    assert.equal(await move(logDir, name, [...ALL]), stays);
    assert.equal(await move(`${logDir}/`, name, [...ALL, 0], 1), stays);
    assert.equal(await move('/elsewhere', name, [1]), [[1, ERROR.LOG_DIR_NOT_FOUND]]);
    assert.equal(await move(logDir, name, [99]), [[99, ERROR.UNKNOWN_TOPIC_OR_PARTITION]]);
  });
}

export function testFeatures({ client: { connection } }: Plane): void {
  test('ApiVersions: validates the client software name and version', async () => {
    const ask = async (
      version: number,
      clientSoftwareName: string,
      clientSoftwareVersion = '1',
    ) => {
      const client = { clientSoftwareName, clientSoftwareVersion };
      const { errorCode, apiKeys } = await connection.request(apiVersionsApi, version, client);
      assert.is(apiKeys.length > 0, errorCode === ERROR.NONE);
      return errorCode;
    };
    for (const version of [3, 4]) {
      for (const name of ['a', 'a.b-c', 'librdkafka', 'x'.repeat(30_000)]) {
        assert.is(await ask(version, name, '2.3.0-rc.1'), ERROR.NONE);
      }
      for (const name of ['', '-a', 'a-', 'a b', 'ä', 'a\n', `${'a-'.repeat(15_000)}`]) {
        assert.is(await ask(version, name), ERROR.INVALID_REQUEST, name.slice(0, 9));
        assert.is(await ask(version, 'a', name), ERROR.INVALID_REQUEST, name.slice(0, 9));
      }
    }
    assert.is(await ask(2, ''), ERROR.NONE);
  });

  test('ApiVersions reports the feature level, and UpdateFeatures cannot change it', async () => {
    const client = { clientSoftwareName: 'test', clientSoftwareVersion: '1' };
    const told = await connection.request(apiVersionsApi, 4, client);
    const { name, maxVersionLevel: level } = only(told.finalizedFeatures.slice(0, 1));
    assert.equal(told.finalizedFeatures.slice(1), [
      { name: 'share.version', maxVersionLevel: 1, minVersionLevel: 1 },
      { name: 'transaction.version', maxVersionLevel: 2, minVersionLevel: 2 },
    ]);
    assert.equal(told.supportedFeatures, [
      { name, minVersion: 1, maxVersion: level },
      { name: 'share.version', minVersion: 0, maxVersion: 1 },
      { name: 'transaction.version', minVersion: 0, maxVersion: 2 },
    ]);
    assert.ok(told.finalizedFeaturesEpoch >= 0);
    const order = async (feature: string, maxVersionLevel: number, version: number) => {
      const featureUpdates = [{ feature, maxVersionLevel }];
      const answer = await connection.request(updateFeaturesApi, version, { featureUpdates });
      return [answer.errorCode, answer.errorMessage ?? '', answer.results.length];
    };
    for (const version of [0, 1, 2]) {
      assert.equal(await order(name, level, version), [ERROR.NONE, '', version < 2 ? 1 : 0]);
      const [code, message] = await order(name, level + 1, version);
      assert.is(code, ERROR.INVALID_UPDATE_VERSION);
      assert.match(String(message), /raised automatically/);
      const unknown = [ERROR.INVALID_UPDATE_VERSION, 'There is no feature group.version.', 0];
      assert.equal(await order('group.version', 1, version), unknown);
    }
  });
}

/** What Kafka's config tool asks about what has configs, and clients and users have none. */
export function testClients({ client, newTopic }: Plane): void {
  test('ListConfigResources: topics and brokers have configs, nothing else has', async () => {
    const name = await newTopic({});
    const ask = async (version: number, resourceTypes: number[]) => {
      const { connection } = client;
      const answer = await connection.request(listConfigResourcesApi, version, { resourceTypes });
      return { ...answer, names: answer.configResources.map((found) => found.resourceName) };
    };
    const all = await ask(1, []);
    assert.equal(
      [all.errorCode, new Set(all.configResources.map((found) => found.resourceType))],
      [ERROR.NONE, new Set([TOPIC, BROKER])],
    );
    assert.ok(all.names.includes(name));
    assert.not.ok((await ask(1, [BROKER])).names.includes(name));
    // Only subscriptions to the metrics of clients were asked for, before there was a choice.
    assert.equal((await ask(0, [])).names, []);
    assert.is((await ask(1, [99])).errorCode, ERROR.UNSUPPORTED_VERSION);
  });

  test('quotas: none are listed, and a fractional rate is refused', async () => {
    const { connection } = client;
    const nobody = { components: [], strict: false };
    const entity = [{ entityType: 'client-id', entityName: 'greedy' }];
    const ops = [{ key: 'producer_byte_rate', value: 0.5, remove: false }];
    for (const version of [0, 1]) {
      const told = await connection.request(describeClientQuotasApi, version, nobody);
      assert.equal([told.errorCode, told.errorMessage, told.entries], [ERROR.NONE, null, []]);
      const body = { entries: [{ entity, ops }], validateOnly: false };
      const { entries } = await connection.request(alterClientQuotasApi, version, body);
      const errorMessage = 'producer_byte_rate must be a positive whole number.';
      assert.equal(entries, [{ errorCode: ERROR.INVALID_REQUEST, errorMessage, entity }]);
    }
  });

  test('DescribeUserScramCredentials: there are no users', async () => {
    const ask = async (users: { name: string }[] | null) => {
      const answer = await client.connection.request(describeCredentialsApi, 0, { users });
      assert.equal([answer.errorCode, answer.errorMessage], [ERROR.NONE, null]);
      return answer.results.map(({ user, errorCode }) => [user, errorCode]);
    };
    assert.equal(await ask(null), []);
    assert.equal(await ask([{ name: 'ada' }]), [['ada', ERROR.RESOURCE_NOT_FOUND]]);
  });
}
