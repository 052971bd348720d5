/** The live view of a cluster, from any node and through failures. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import type {
  ClusterOverview,
  ElectionEvent,
  PartitionPage,
} from '#src/service/cluster/cluster-types.js';
import { EitherCluster, hasProcesses, inProcessTest } from '../../support/either-cluster.js';
import { waitFor } from '../../support/wait-for.js';
import { responseChecker } from './response-schemas.js';

let cluster: EitherCluster;
let check: ReturnType<typeof responseChecker> | undefined;

async function call<T>(node: number, line: string, body?: unknown) {
  const [method = '', path = ''] = line.split(' ');
  const response = await fetch(`${cluster.urls[node - 1]}${path}`, {
    method,
    headers: { 'content-type': 'application/json' },
    body: body === undefined ? null : JSON.stringify(body),
  });
  const { status } = response;
  const json = (await response.json()) as T & { code?: string; detail?: string };
  const type = response.headers.get('content-type')?.split(';')[0] ?? '';
  if (path.startsWith('/cluster/'))
    check?.(method, path.replace(/\?.*/, ''), { status, type, json });
  return { status, json };
}

function overviewWhen(node: number, what: string, holds: (overview: ClusterOverview) => boolean) {
  return waitFor(what, async () => {
    const { json } = await call<ClusterOverview>(node, 'GET /cluster/overview');
    return holds(json) && json;
  });
}

async function partitions(query: string): Promise<PartitionPage> {
  return (await call<PartitionPage>(1, `GET /cluster/partitions?${query}`)).json;
}

async function produce(partition: number, count: number): Promise<void> {
  const records = Array.from({ length: count }, () => ({ value: 'x', partition }));
  assert.ok((await call(1, 'POST /topics/orders/records', records)).status < 300);
}

test.before(async () => {
  cluster = await EitherCluster.start({ settings: ['num.shards=2'] });
  check = responseChecker((await call(1, 'GET /openapi.json')).json);
  await call(1, 'POST /topics', { name: 'orders', partitions: 6 });
  await call(1, 'POST /topics', { name: 'audit', partitions: 3 });
  await cluster.settle();
});
test.after(() => cluster.close());

test('any node reports the whole cluster', async () => {
  await produce(0, 20);
  const overview = await overviewWhen(2, 'the traffic', ({ activity, partitions }) => {
    return activity.totals.recordsIn === 20 && partitions.underReplicated === 0;
  });
  assert.is(overview.nodeId, 2);
  assert.ok(cluster.nodeIds.includes(overview.controllerId));
  assert.equal(overview.partitions, { total: 9, leaderless: 0, underReplicated: 0 });
  const nodes = overview.nodes.map(({ nodeId, state, replicas }) => [nodeId, state, replicas]);
  assert.equal(
    nodes,
    [1, 2, 3].map((id) => [id, 'up', 9]),
  );
  assert.is(
    overview.nodes.reduce((sum, { leaders }) => sum + leaders, 0),
    9,
  );
  // Only `lograft up` has processes to control.
  assert.is(overview.local !== null, hasProcesses());
});

test('rates and latencies cover only recent requests', async () => {
  const busy = await waitFor('a rate', async () => {
    await produce(1, 5);
    const { activity } = (await call<ClusterOverview>(3, 'GET /cluster/overview')).json;
    return activity.perSecond.recordsIn > 0 && activity.commitLatency !== null && activity;
  });
  assert.ok(busy.perSecond.bytesIn > busy.perSecond.recordsIn);
  await cluster.clock.advance(3_000);
  const { activity } = await overviewWhen(3, 'no rate', (it) => !it.activity.perSecond.recordsIn);
  assert.is(activity.commitLatency, null);
  assert.ok(activity.totals.recordsIn >= 25);
});

test('partitions are paged and filtered', async () => {
  const page = await partitions('offset=2&limit=2');
  assert.is(page.total, 9);
  const shown = page.partitions.map((it) => `${it.topic}-${it.partition} ${it.highWatermark}`);
  assert.equal(shown, ['audit-2 0', 'orders-0 20']);
  assert.is((await partitions('search=UDI')).total, 3);
  assert.equal(await partitions('search=%3Cb%3E'), { total: 0, partitions: [] });
  assert.equal(await partitions('offset=9'), { total: 9, partitions: [] });
  assert.is((await partitions('replica=4')).total, 0);
  const leader = await cluster.leaderOf('orders', 0);
  const { partitions: led } = await partitions(`leader=${leader}`);
  assert.ok(led.length > 0 && led.every(({ leaderId }) => leaderId === leader));
  for (const query of ['limit=501', 'state=sad', 'offset=-1', 'topic=a']) {
    assert.is((await call(1, `GET /cluster/partitions?${query}`)).status, 400, query);
  }
});

inProcessTest(
  'faults and load are refused on a cluster that `lograft up` did not start',
  async () => {
    for (const line of [
      'POST /cluster/nodes/2/kill',
      'POST /cluster/load',
      'DELETE /cluster/load',
    ]) {
      const { status, json } = await call(1, line, {});
      assert.equal([status, json.code], [409, 'NOT_LOCAL_CLUSTER']);
      assert.match(json.detail ?? '', 'lograft up');
    }
  },
);

test('a dead node shows as unreachable and lagging, and its failover as one event', async () => {
  const { total: led } = await partitions('leader=3');
  assert.ok(led > 0);
  await cluster.kill(3);
  await cluster.settle();
  await produce(0, 7);
  await produce(4, 30);
  const overview = await overviewWhen(1, 'the lag', ({ nodes }) => nodes[2]?.lagRecords === 37);
  const { state, leaders, outOfSyncReplicas, rssBytes } = overview.nodes[2] ?? {};
  assert.equal([state, leaders, outOfSyncReplicas, rssBytes], ['unreachable', 0, 9, null]);
  assert.equal(overview.partitions, { total: 9, leaderless: 0, underReplicated: 9 });
  const lagging = await partitions('state=lagging');
  assert.equal(
    lagging.partitions.map(({ partition, lag }) => [partition, lag]),
    [
      [4, [{ nodeId: 3, records: 30 }]],
      [0, [{ nodeId: 3, records: 7 }]],
    ],
  );
  assert.equal(overview.worstPartitions.slice(0, 2), lagging.partitions);
  const events = await waitFor('node 2 to know every election', async () => {
    const { json } = await call<{ events: ElectionEvent[] }>(2, 'GET /cluster/elections');
    const isFailover = ({ group, reason, count }: ElectionEvent) =>
      group === 'partitions' && reason === 'link-closed' && count === led;
    return json.events.some(isFailover) && json.events;
  });
  assert.ok(events.some(({ group }) => group === 'metadata'));
});

test('without a quorum, the last node still responds', async () => {
  await cluster.kill(2);
  await cluster.clock.advance(5_000);
  const overview = await overviewWhen(1, 'no leaders', (it) => it.partitions.leaderless === 9);
  assert.is(overview.controllerId, -1);
  assert.is((await partitions('state=leaderless')).total, 9);
});

test.run();
