/**
 * Real processes in network namespaces, with packets dropped between two of them.
 * time limit: 300 s
 */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import type { Diagnosis } from '#src/cli/cluster/diagnosis.js';
import { post } from '../frontend/cross-protocol/protocols.js';
import { TestCluster } from '../support/cluster.js';
import { ClusterLaunch } from '../support/cluster-launch.js';
import { missingNetwork, networkOf } from '../support/node-network.js';
import { testWith } from '../support/requires.js';
import { waitFor } from '../support/wait-for.js';

const QUEUES = Array.from({ length: 6 }, (_, i) => `jobs-${i}`);
const PATIENCE = { timeoutMs: 60_000, everyMs: 500 };
const testInNamespaces = testWith(missingNetwork(), 'tool');

/** Sends a message to every queue on one node, and receives it on another. */
async function roundTrips(cluster: TestCluster, from: number, to: number): Promise<void> {
  const value = `from ${from} `.repeat(20_000);
  const roundTrip = async (queue: string): Promise<void> => {
    await post(`${queuesOf(cluster, from)}/${queue}/messages`, [{ value }]);
    const url = `${queuesOf(cluster, to)}/${queue}`;
    const { messages } = (await post(`${url}/receive`, { wait: '30s', max: 10 })) as {
      messages: { value: string; receipt: string }[];
    };
    assert.equal(
      messages.map((message) => message.value === value),
      [true],
    );
    await post(`${url}/ack`, { receipt: messages[0]?.receipt });
  };
  await Promise.all(QUEUES.map(roundTrip));
}

function queuesOf(cluster: TestCluster, nodeId: number): string {
  const { host, port } = cluster.address('http', nodeId);
  return `http://${host}:${port}/queues`;
}

async function problemsOf(cluster: TestCluster): Promise<string> {
  const { stdout } = await cluster.run(['doctor', '--no-backlogs', '--format', 'json']);
  return (JSON.parse(stdout) as Diagnosis).problems.map(({ what }) => what).join('\n');
}

testInNamespaces(
  'queues work across a cut in one or both directions, which doctor names',
  async () => {
    const launch = await ClusterLaunch.make();
    const network = await networkOf(launch);
    const cluster = await TestCluster.start({ launch, settings: ['num.shards=2'] });
    for (const name of QUEUES) await post(queuesOf(cluster, 1), { name });
    for (const [a, b, via, isOneWay] of [
      [1, 2, 3, false],
      [1, 3, 2, true],
    ] as const) {
      await network.drop([{ from: a, to: b }, ...(isOneWay ? [] : [{ from: b, to: a }])]);
      const link = `the link between nodes ${a} and ${b}`;
      const named = `${link} is cut: their traffic is relayed through node ${via}`;
      await waitFor(named, async () => (await problemsOf(cluster)) === named, PATIENCE);
      await roundTrips(cluster, a, b);
      await roundTrips(cluster, b, a);
      await roundTrips(cluster, via, via);
      await network.heal();
      await waitFor('a healthy cluster', async () => (await problemsOf(cluster)) === '', PATIENCE);
      await roundTrips(cluster, a, b);
    }
    await cluster.kill();
  },
);

test.run();
