/** Named listeners on three brokers in this process, added and removed by rolling restarts. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { type RunningBroker, startBroker } from '#src/broker/broker.js';
import { openNodeDirectory } from '#src/broker/node/node-directory.js';
import { thisMachine } from '#src/broker/runtime/machine.js';
import { clusterStatus } from '#src/cli/cluster/cluster-status.js';
import { discoverNodes } from '#src/cli/cluster/external-cluster.js';
import { clusterConfigOf } from '#src/config/config.js';
import { brokerConfig } from '#src/config/node-config.js';
import { ERROR } from '#src/protocol/kafka/errors.js';
import { describeClusterApi } from '#src/protocol/kafka/messages/describe-cluster.js';
import { describeConfigsApi } from '#src/protocol/kafka/messages/describe-configs.js';
import { findCoordinatorApi } from '#src/protocol/kafka/messages/find-coordinator.js';
import { metadataApi } from '#src/protocol/kafka/messages/metadata.js';
import { localShards } from '#src/testing/local-shards.js';
import { startCluster } from '#src/testing/start-cluster.js';
import { parseAddress } from '../support/kafka-client.js';
import { KafkaConnection } from '../support/kafka-connection.js';
import { freeBasePort } from '../support/ports.js';
import { tempDir } from '../support/temp-dir.js';
import { waitFor } from '../support/wait-for.js';

const IDS = [1, 2, 3];
const OLD = [{ name: 'kafka' }, { name: 'http' }];
const NEW = [
  { name: 'external', protocol: 'kafka', advertisedHost: 'localhost' },
  { name: 'web', protocol: 'http', advertisedHost: 'localhost' },
];
const WAIT = { timeoutMs: 60_000 };
const settings = {
  'log.level': 'error',
  'num.shards': 1,
  'num.partitions': 3,
  'offsets.topic.num.partitions': 1,
  'default.replication.factor': 1,
};
const dataDir = tempDir();
const basePort = await freeBasePort();
const brokers = new Map<number, RunningBroker>();

const internal = (id: number) => `127.0.0.1:${basePort + id - 1}`;
const external = (id: number) => `localhost:${basePort + 19 + id}`;
const web = (id: number) => `localhost:${basePort + 39 + id}`;
const addressOf = ({ host, port }: { host: string; port: number }) => `${host}:${port}`;
const connect = (address: string) => KafkaConnection.open(parseAddress(address), 'listeners');

async function restart(id: number, listeners: readonly object[]): Promise<void> {
  await brokers.get(id)?.close();
  const options = { cwd: dataDir, env: {}, dataDir, basePort };
  const cluster = clusterConfigOf('cluster.yml', JSON.stringify({ listeners, settings }), options);
  const parts = {
    machine: thisMachine,
    openDirectory: openNodeDirectory,
    startShards: localShards(thisMachine),
  };
  const broker = await startBroker(brokerConfig(cluster, id), parts);
  brokers.set(id, broker);
  await waitFor(`node ${id} to be ready`, () => broker.isReady, WAIT);
}

/** Waits until Metadata names exactly these brokers, each as the leader of one partition. */
async function metadataWith(addresses: readonly string[]) {
  const connection = await connect(addresses[0] as string);
  return waitFor(
    `Metadata with ${addresses}`,
    async () => {
      const request = { topics: [{ name: 'orders', topicId: '' }] };
      const { brokers, topics } = await connection.request(metadataApi, 9, request);
      const partitions = topics[0]?.partitions ?? [];
      assert.equal(brokers.map(addressOf), addresses);
      return (
        partitions.filter(({ leaderId }) => leaderId >= 0).length === addresses.length && partitions
      );
    },
    WAIT,
  );
}

test.before(async () => {
  await Promise.all(IDS.map((id) => restart(id, OLD)));
  await metadataWith(IDS.map(internal));
});

test.after(async () => {
  await Promise.all([...brokers.values()].map((broker) => broker.close()));
});

test('to the clients of a new listener, nodes that lack it are offline', async () => {
  await restart(1, [...OLD, ...NEW]);
  await metadataWith(IDS.map(internal));
  const offline = (await metadataWith([external(1)])).filter(
    ({ errorCode }) => errorCode === ERROR.LEADER_NOT_AVAILABLE,
  );
  assert.equal(offline.flatMap(({ offlineReplicas }) => [...offlineReplicas]).sort(), [2, 3]);
});

test("responses have the addresses of the client's listener", async () => {
  for (const id of [2, 3]) await restart(id, [...OLD, ...NEW]);
  for (const address of [internal, external]) {
    await metadataWith(IDS.map(address));
    const connection = await connect(address(1));
    const described = await connection.request(describeClusterApi, 0, {
      includeClusterAuthorizedOperations: false,
    });
    assert.equal(described.brokers.map(addressOf), IDS.map(address));
    const coordinator = await waitFor(
      'a coordinator',
      async () => {
        const request = { key: 'group', keyType: 0, coordinatorKeys: [] };
        const found = await connection.request(findCoordinatorApi, 3, request);
        return found.errorCode === 0 && found;
      },
      WAIT,
    );
    assert.is(addressOf(coordinator), address(coordinator.nodeId));
    const { nodes } = await clusterStatus(null, {
      nodes: await discoverNodes([parseAddress(address(1))]),
    });
    assert.equal(
      nodes.map(({ kafka }) => kafka),
      IDS.map(address),
    );
    assert.equal(nodes[2]?.listeners?.[3], {
      name: 'web',
      protocol: 'http',
      tls: false,
      address: web(3),
    });
  }
});

test('DescribeConfigs and the REST API report the listeners', async () => {
  const resources = [
    { resourceType: 4, resourceName: '1', configurationKeys: ['advertised.listeners'] },
  ];
  const { results } = await (await connect(external(1))).request(describeConfigsApi, 1, {
    resources,
  });
  assert.is(results[0]?.configs[0]?.value, `KAFKA://${internal(1)},EXTERNAL://${external(1)}`);
  const clusterId = brokers.get(1)?.known?.image.clusterId;
  const response = await fetch(`http://${web(1)}/v3/clusters/${clusterId}/brokers/2`);
  assert.is(addressOf((await response.json()) as { host: string; port: number }), external(2));
});

test('a removed listener is no longer advertised', async () => {
  await restart(1, NEW);
  await metadataWith(IDS.map(external));
  await metadataWith([2, 3].map(internal));
});

test('lograft/testing has named listeners, and validates them', async () => {
  const cluster = await startCluster({ nodes: 1, listeners: [{ name: 'a' }, { name: 'b' }] });
  try {
    assert.not.equal(cluster.brokersOf('b'), cluster.brokers);
    await metadataWith(cluster.brokersOf('b'));
  } finally {
    await cluster.close();
  }
  const invalid = startCluster({ listeners: [{ name: 'a', tls: true }] });
  assert.match(await invalid.then(String, String), 'needs the key tls');
});

test.run();
