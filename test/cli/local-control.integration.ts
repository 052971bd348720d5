/** Faults and test load over HTTP, on the real processes of `lograft up`. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { type ProcessId, stateOf } from '#src/broker/node/processes.js';
import { readCluster } from '#src/cli/cluster/cluster-file.js';
import type { ClusterOverview } from '#src/service/cluster/cluster-types.js';
import { HttpClient } from '../frontend/http/http-client.js';
import { TestCluster } from '../support/cluster.js';
import { waitFor } from '../support/wait-for.js';

let cluster: TestCluster;
let http: HttpClient;

async function post(via: number, path: string, body = {}): Promise<string> {
  const text = JSON.stringify(body);
  const { status, json } = await http.post(via, `/cluster/${path}`, text, 'application/json');
  return `${status} ${json['code'] ?? ''}`.trim();
}

function overviewWhen(via: number, what: string, holds: (overview: ClusterOverview) => boolean) {
  const look = async () => {
    const overview = (await http.ask(via, '/cluster/overview')).json as ClusterOverview;
    return holds(overview) && overview;
  };
  return waitFor(what, look, { timeoutMs: 30_000, everyMs: 100 });
}

const isAllUp = ({ nodes }: ClusterOverview) => nodes.every(({ state }) => state === 'up');

test.before(async () => {
  cluster = await TestCluster.start();
  http = new HttpClient(cluster);
});

test('a request names only a node or a bounded load', async () => {
  assert.is(await post(1, 'nodes/9/kill'), '404 UNKNOWN_NODE');
  assert.is(await post(1, 'nodes/9/start'), '404 UNKNOWN_NODE');
  assert.is(await post(1, 'nodes/leader/kill'), '400 INVALID_REQUEST');
  assert.is(await post(1, 'nodes/2/start'), '409 ALREADY_RUNNING');
  for (const body of [{ seconds: 601 }, { recordsPerSecond: 0 }, { topic: 'orders' }]) {
    assert.is(await post(1, 'load', body), '400 INVALID_REQUEST');
  }
});

test('a node pauses itself, and the last running node is kept', async () => {
  assert.is(await post(1, 'nodes/1/pause'), '204');
  const { local } = await overviewWhen(2, 'node 1', (it) => it.nodes[0]?.state === 'unreachable');
  assert.is(local?.nodes[0]?.process, 'paused');
  assert.is(await post(2, 'nodes/3/pause'), '204');
  assert.is(await post(2, 'nodes/2/kill'), '409 LAST_RUNNING_NODE');
  assert.is(await post(2, 'nodes/2/pause'), '409 LAST_RUNNING_NODE');
  assert.is(await post(2, 'nodes/1/resume'), '204');
  assert.is(await post(2, 'nodes/3/resume'), '204');
  await overviewWhen(1, 'all nodes', isAllUp);
});

test('a load outlives the node that started it, and `down` leaves no process', async () => {
  assert.is(await post(1, 'load', { recordsPerSecond: 200, seconds: 60 }), '204');
  assert.is(await post(2, 'load'), '409 ALREADY_RUNNING');
  await overviewWhen(2, 'the load', ({ activity }) => activity.produceLatency !== null);
  assert.is(await post(1, 'nodes/1/kill'), '204');
  const { local } = await overviewWhen(
    2,
    'the kill',
    (it) => it.local?.nodes[0]?.process === 'stopped',
  );
  assert.is(local?.load?.recordsPerSecond, 200);
  assert.is(await post(2, 'nodes/1/kill'), '409 NOT_RUNNING');
  assert.is(await post(2, 'nodes/1/start'), '204');
  await overviewWhen(1, 'all nodes', isAllUp);
  const { state, pid } = (await cluster.status()).nodes[0] ?? {};
  assert.equal([state, pid], ['running', cluster.pid(1)]);

  const load = readCluster(cluster.dataDir)?.load?.process as ProcessId;
  const processes = [load, ...cluster.nodeIds.map((id) => cluster.process(id))];
  assert.equal(processes.map(stateOf), ['running', 'running', 'running', 'running']);
  await cluster.down();
  assert.equal(processes.map(stateOf), ['gone', 'gone', 'gone', 'gone']);
});

test.run();
