/** The features of level 3 in a cluster of 0.1.0, before and after its upgrade. */
import * as assert from 'uvu/assert';
import {
  readResolvedConfig,
  resolvedConfigFile,
  writeResolvedConfig,
} from '#src/config/node-config.js';
import { RESOURCE_TOPIC } from '#src/frontend/kafka/handlers/configs/config-codes.js';
import { apiVersionsApi } from '#src/protocol/kafka/messages/api-versions.js';
import { endTxnApi } from '#src/protocol/kafka/messages/end-txn.js';
import { findCoordinatorApi } from '#src/protocol/kafka/messages/find-coordinator.js';
import { readCommitted } from '../../chaos/workloads/committed-reader.js';
import { RetryingClient } from '../../chaos/workloads/retrying-client.js';
import { KafkajsDriver } from '../../conformance/drivers/kafkajs.js';
import { HttpClient } from '../../frontend/http/http-client.js';
import { errorsOf, send as sendNamed } from '../../frontend/kafka/authorization/clients.js';
import { acl } from '../../support/acl.js';
import { alterConfig } from '../../support/alter-config.js';
import { lograft, type TestCluster } from '../../support/cluster.js';
import { parseAddress } from '../../support/kafka-client.js';
import { KafkaConnection } from '../../support/kafka-connection.js';
import { setAcl, setQuota, setUser, withConnection } from '../../support/security-admin.js';
import { type Send, TransactionRequests } from '../../support/transaction-requests.js';
import { transferLeader } from '../../support/transfer-leader.js';
import { waitFor } from '../../support/wait-for.js';

const TOPIC = 'table';
const PRIVATE_TOPIC = 'private';

/** Applies to the nodes that start from now on. Version 0.1.0 has no authorization. */
export function setAuthorization(cluster: TestCluster, enabled: boolean): void {
  const config = readResolvedConfig(resolvedConfigFile(cluster.dataDir));
  const authorization = { enabled, superUsers: [], allowIfNoAcl: enabled };
  writeResolvedConfig({ ...config, security: { ...config.security, authorization } });
}

export async function writeTable(cluster: TestCluster): Promise<void> {
  // For the upgraded nodes. Version 0.1.0 refuses this setting on its command line.
  const config = readResolvedConfig(resolvedConfigFile(cluster.dataDir));
  writeResolvedConfig({
    ...config,
    settings: { ...config.settings, 'log.cleaner.backoff.ms': 200 },
  });
  await cluster.createTopic(TOPIC, 1, ['max.compaction.lag.ms=100']);
  const client = new KafkajsDriver(cluster.bootstrap);
  const producer = await client.producer();
  await producer.send(TOPIC, [
    ['a', 'stale'],
    ['a', 'old'],
    ['b', 'old'],
  ]);
  await client.close();
}

/** `nodeId` runs this build, in a mixed cluster. */
export async function checkFeaturesRefused(cluster: TestCluster, nodeId: number): Promise<void> {
  assert.is(await enableCompaction(cluster, nodeId), 'INVALID_CONFIG');
  await checkSecurityChanges(cluster, nodeId, 'UNSUPPORTED_VERSION');
  for (const path of ['/queues', `/queues/${TOPIC}/subscriptions`]) {
    const { json } = await new HttpClient(cluster).post(nodeId, path, '{"name":"early"}');
    assert.match(String(json['detail']), /feature level 3/, path);
  }
  await transferLeader(cluster, TOPIC, nodeId);
  const address = parseAddress(cluster.bootstrap[nodeId - 1] as string);
  const connection = await KafkaConnection.open(address, 'upgrade');
  try {
    const client = { clientSoftwareName: 'test', clientSoftwareVersion: '1' };
    const { apiKeys } = await connection.request(apiVersionsApi, 3, client);
    assert.not(apiKeys.some(({ apiKey }) => apiKey === endTxnApi.key));
    const found = await connection.request(findCoordinatorApi, 2, { key: TOPIC, keyType: 1 });
    assert.match(found.errorMessage ?? '', /feature level 3/);
    const send: Send = (_, api, version, body) => connection.request(api, version, body);
    const requests = new TransactionRequests(send, TOPIC, 1);
    requests.identity = { transactionalId: TOPIC, producerId: 1, producerEpoch: 0 };
    assert.is(await requests.produce(TOPIC, 'refused'), 'TRANSACTIONAL_ID_AUTHORIZATION_FAILED');
  } finally {
    connection.close();
  }
}

/** A committed record replaces one of 0.1.0, and an aborted one does not. */
export async function checkFeaturesWork(cluster: TestCluster): Promise<void> {
  await checkOldRecordsDelivered(cluster);
  await checkSecurityChanges(cluster, 1, 'NONE');
  for (const address of cluster.bootstrap) {
    await waitFor(`a denial by ${address}`, () => withConnection(address, isDenied));
  }
  const client = new RetryingClient(cluster.bootstrap, [TOPIC], TOPIC);
  const requests = new TransactionRequests(client.send, TOPIC, 2);
  try {
    for (const step of [
      () => requests.init(60_000),
      () => requests.produce(TOPIC, 'a'),
      () => requests.end(false),
      () => requests.produce(TOPIC, 'b'),
      () => requests.end(true),
      () => enableCompaction(cluster, 1),
    ]) {
      assert.is(await client.retry(step), 'NONE', String(step));
    }
    const isCleaned = async () => {
      const { records } = await readCommitted(client, TOPIC, 0, false);
      assert.equal(records, [
        ['a', 'old'],
        ['b', 'b'],
      ]);
      return true;
    };
    await waitFor('the cleaner', isCleaned, { timeoutMs: 60_000, everyMs: 200 });
  } finally {
    await client.close();
  }
}

async function checkOldRecordsDelivered(cluster: TestCluster): Promise<void> {
  const target = [TOPIC, '-s', 'late', '--data', cluster.dataDir];
  const created = await lograft(['queue', 'create', ...target]);
  assert.is(created.status, 0, created.stderr);
  const { stdout, stderr } = await lograft(['queue', 'receive', ...target, '-e', '-f', '%k=%v ']);
  assert.is(stdout, 'a=stale a=old b=old ', stderr);
}

function checkSecurityChanges(cluster: TestCluster, nodeId: number, error: string): Promise<void> {
  return withConnection(cluster.bootstrap[nodeId - 1] as string, async (connection) => {
    assert.is(await setUser(connection, 'alice', true), error);
    assert.is(await setQuota(connection, { user: 'alice' }, 'producer_byte_rate', 1), error);
    assert.is(await setAcl(connection, acl('READ TOPIC', PRIVATE_TOPIC), true), error);
  });
}

async function isDenied(connection: KafkaConnection): Promise<boolean> {
  const body = { topics: [{ name: PRIVATE_TOPIC }], allowAutoTopicCreation: false };
  const errors = errorsOf(await sendNamed(connection, 'Metadata', body));
  return errors.includes('TOPIC_AUTHORIZATION_FAILED');
}

function enableCompaction(cluster: TestCluster, nodeId: number): Promise<string> {
  const resource = { resourceType: RESOURCE_TOPIC, resourceName: TOPIC };
  return alterConfig(
    cluster.bootstrap[nodeId - 1] as string,
    'cleanup.policy',
    'compact',
    resource,
  );
}
