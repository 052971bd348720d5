/** One node of three is low on disk space and behind when another one fails. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { diagnose } from '#src/cli/cluster/diagnosis.js';
import { mergeResponses, type Observed } from '#src/cli/cluster/cluster-status.js';
import { fetchNodeStatus } from '#src/cli/cluster/node-status.js';
import { startCluster, type TestCluster } from '#src/testing/start-cluster.js';
import { post } from '../frontend/cross-protocol/protocols.js';
import { waitFor } from '../support/wait-for.js';

const PATIENCE = { timeoutMs: 60_000 };
const QUEUES = ['a', 'b', 'c'];
const warnings: string[] = [];
let cluster: TestCluster;

function request(method: string, path: string, body: string | null = null): Promise<Response> {
  const signal = AbortSignal.timeout(PATIENCE.timeoutMs);
  return fetch(`${cluster.urls[1]}${path}`, { method, body, signal });
}

async function statusOf(nodeId: number) {
  const [host = '', port] = (cluster.brokers[nodeId - 1] as string).split(':');
  return fetchNodeStatus({ host, port: Number(port) }, PATIENCE.timeoutMs);
}

/** While node 1 is down. */
async function doctor(): Promise<string[]> {
  const responses = await Promise.all([2, 3].map(statusOf));
  const observed = [null, ...responses].map((response, i) => {
    const summary = { id: i + 1, state: response === null ? 'stopped' : 'running' };
    return { summary, response } as Observed;
  });
  const status = { ...mergeResponses(responses, new Set([2, 3])), nodes: [] };
  return diagnose('data', status, observed).problems.map(({ what }) => what);
}

test.before(async () => {
  cluster = await startCluster({
    nodes: 3,
    settings: { 'log.free.bytes.min': 1 << 20 },
    onLog: ({ message }) => void (message.includes('no space to catch') && warnings.push(message)),
  });
  for (const name of [...QUEUES, 'empty']) await post(`${cluster.urls[1]}/queues`, { name });
  await cluster.settle();
  cluster.fillDisk(3);
  await cluster.clock.advance(3_000);
  const isLedWithSpace = (name: string) => [1, 2].includes(cluster.leaderOf(name, 0) ?? -1);
  await waitFor('node 3 to lead nothing', () => QUEUES.every(isLedWithSpace), PATIENCE);
  for (const name of QUEUES) {
    const { status } = await request('POST', `/queues/${name}/messages`, 'x'.repeat(500_000));
    assert.is(status, 200);
  }
  assert.equal(warnings, []);
  cluster.kill(1);
});
test.after(() => cluster?.close());

test('doctor and the log name the node that has no space to catch up', async () => {
  const isNamed = async () => {
    const problems = await doctor();
    const causes = problems.filter((what) => what.endsWith('node 3 has no space to catch up'));
    return QUEUES.every((name) => causes.some((what) => what.startsWith(`${name}-0 `)));
  };
  await waitFor('the diagnosis', isNamed, PATIENCE);
  await waitFor('the warning', () => warnings.length > 0, PATIENCE);
  assert.match(warnings[0] ?? '', 'free space on node 3, or delete a topic');
  assert.match((await doctor()).join('\n'), /almost full; largest topics: /);
});

test('a refused write names the low follower', async () => {
  const isRefused = async () => {
    const text = await (await request('POST', '/queues/empty/messages', 'x')).text();
    return text.includes('STORAGE_FULL') && text;
  };
  assert.match(
    await waitFor('the refusal', isRefused, PATIENCE),
    'too few replicas have free disk space (below log.free.bytes.min on node 3)',
  );
});

test('the blocked queues can be deleted', async () => {
  for (const name of QUEUES) assert.ok((await request('DELETE', `/queues/${name}`)).ok);
  const isGone = async () => {
    const { replicas = [] } = await statusOf(2);
    return !replicas.some(({ topic }) => QUEUES.includes(topic));
  };
  await waitFor('the replicas to be removed', isGone, PATIENCE);
});

test.run();
