/**
 * Upgrades from the previous release. In a rolling upgrade no send fails, nothing is lost, old and
 * new nodes serve each other's clients, and a downgrade works until the feature level rises. After
 * a full stop, clean or not, this build opens everything that the previous release stored.
 * The first run compiles the previous release's addon. time limit: 600 s
 */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { OFFSETS_TOPIC } from '#src/base/partition-key.js';
import { stateOf } from '#src/broker/node/processes.js';
import { FEATURE_LEVEL_MAX } from '#src/control/image/records.js';
import { HttpClient } from '../frontend/http/http-client.js';
import { alterConfig } from '../support/alter-config.js';
import { lograft, TestCluster } from '../support/cluster.js';
import { type CommandResult, runCommand } from '../support/command.js';
import { coordinatorOf } from '../support/group.js';
import {
  buildPrevious,
  missingPreviousBuild,
  PREVIOUS_FEATURE_LEVEL,
} from '../support/previous-build.js';
import { testWith } from '../support/requires.js';
import { hasSlowCases } from '../support/slow-cases.js';
import { SteadyLoad } from '../support/steady-load.js';
import { transferLeader } from '../support/transfer-leader.js';
import { waitFor } from '../support/wait-for.js';
import { checkProducer, readState, writeState } from './upgrade-data.js';
import {
  checkFeaturesRefused,
  checkFeaturesWork,
  setAuthorization,
  writeTable,
} from './upgrade-features.js';

const TOPIC = 'orders';
const PARTITIONS = 6;
const HTTP_TOPIC = 'forwarded';
const GROUP = 'mixed';
const V2 = 'application/vnd.kafka.v2+json';
/** One coordinator for all groups, and leaders stay where the test puts them. */
const settings = [
  'offsets.topic.num.partitions=1',
  'group.initial.rebalance.delay.ms=0',
  'auto.leader.rebalance.enable=false',
];
const hasNewLevel = FEATURE_LEVEL_MAX > PREVIOUS_FEATURE_LEVEL;

type Build = typeof lograft;

const missing = missingPreviousBuild();
const main = missing === null ? await buildPrevious() : '';
const previous: Build = (args, options) => runCommand(process.execPath, [main, ...args], options);

/** A load that outlives a failed test would keep the process running. */
const loads: SteadyLoad[] = [];
test.after.each(async () => {
  for (const load of loads.splice(0)) await load.stop();
});

/** The node ends as with a service manager, and comes back as another build. */
async function replace(cluster: TestCluster, nodeId: number, build: Build): Promise<CommandResult> {
  const old = cluster.process(nodeId);
  cluster.signal(nodeId, 'SIGTERM');
  await waitFor(`the end of node ${nodeId}`, () => stateOf(old) === 'gone');
  setAuthorization(cluster, build !== previous);
  return build(['start', String(nodeId), '--wait-in-sync', '--data', cluster.dataDir]);
}

async function mustReplace(cluster: TestCluster, nodeId: number, build: Build): Promise<void> {
  const { status, stderr } = await replace(cluster, nodeId, build);
  assert.is(status, 0, `${stderr}${cluster.lastLogLines()}`);
}

/** What `lograft status` of this build says of the level, and who leads. */
async function look(cluster: TestCluster) {
  const { stdout } = await lograft(['status', '--format', 'json', '--data', cluster.dataDir]);
  const status = JSON.parse(stdout) as Awaited<ReturnType<TestCluster['status']>> & {
    readonly featureLevel?: { readonly level: number; readonly missing: readonly number[] };
  };
  const leaders = status.topics.flatMap((topic) => topic.partitions.map(({ leader }) => leader));
  return { ...status, leaders };
}

/** What `status` reports while these nodes run the previous release. */
function levelWithOld(nodeIds: readonly number[]) {
  if (!hasNewLevel) return undefined;
  return { level: PREVIOUS_FEATURE_LEVEL, newest: FEATURE_LEVEL_MAX, missing: nodeIds };
}

/**
 * Writes and consumes one record over HTTP on node `via`, while node `leader` leads the partition
 * and coordinates the group. The consumer must resume where the one of the last call committed.
 */
async function roundTrip(cluster: TestCluster, { via, leader }: { via: number; leader: number }) {
  const http = new HttpClient(cluster);
  // A node loads its HTTP routes on the first request, which can drop its peer links on a busy
  // machine. A read can be retried across that; the write below cannot.
  const read = `/topics/${HTTP_TOPIC}/partitions/0/records?offset=0`;
  await http.ask(via, '/topics');
  for (const topic of [HTTP_TOPIC, OFFSETS_TOPIC]) await transferLeader(cluster, topic, leader);
  await waitFor('a forwarded read', async () => (await http.ask(via, read)).status === 200);
  const value = { via, leader };
  const written = await http.post(via, `/topics/${HTTP_TOPIC}/records`, JSON.stringify(value));
  assert.ok(written.status < 300, `${JSON.stringify(written.json)}${cluster.lastLogLines()}`);
  const path = `/consumers/${GROUP}/instances/c`;
  const config = { name: 'c', format: 'json', 'auto.offset.reset': 'earliest' };
  await http.post(via, `/consumers/${GROUP}`, JSON.stringify(config), V2);
  await http.post(via, `${path}/subscription`, JSON.stringify({ topics: [HTTP_TOPIC] }), V2);
  const { json } = await http.ask(via, `${path}/records?timeout=20000`);
  const { offset } = written.json;
  assert.equal(json, [{ topic: HTTP_TOPIC, key: null, value, partition: 0, offset }]);
  assert.is((await http.post(via, `${path}/offsets`, '', V2)).status, 204);
  assert.is((await http.ask(via, path, { method: 'DELETE' })).status, 204);
}

testWith(missing, 'tool')('three nodes are replaced one by one under load', async () => {
  const cluster = await TestCluster.start({ command: previous, settings });
  await cluster.createTopic(HTTP_TOPIC, 1);
  await coordinatorOf(cluster.bootstrap, GROUP);
  await cluster.createTopic(TOPIC, PARTITIONS);
  await writeTable(cluster);
  const load = new SteadyLoad(cluster.bootstrap, TOPIC);
  loads.push(load);
  await load.start(PARTITIONS);

  await mustReplace(cluster, 2, lograft);
  const first = await look(cluster);
  assert.equal(first.featureLevel, levelWithOld([1, 3]));
  assert.ok(
    first.leaders.some((id) => id !== 2),
    'older nodes lead, and a newer one follows',
  );
  await transferLeader(cluster, TOPIC, 2);
  await roundTrip(cluster, { via: 2, leader: 1 });
  await roundTrip(cluster, { via: 1, leader: 2 });
  // The old coordinator loads what the new one stored.
  await roundTrip(cluster, { via: 2, leader: 3 });
  const before = load.acked.length;
  await waitFor('acks of the mixed cluster', () => load.acked.length > before + 200);

  const setRetention = (value: string | null) =>
    alterConfig(cluster.bootstrap[1] as string, 'log.retention.ms', value);
  assert.is(await setRetention('-1'), 'UNSUPPORTED_VERSION');
  assert.is(await setRetention(null), 'NONE');
  await checkFeaturesRefused(cluster, 2);

  // The way back is open: the level is still that of the previous release.
  await mustReplace(cluster, 2, previous);
  await mustReplace(cluster, 2, lograft);
  await mustReplace(cluster, 1, lograft);
  assert.equal((await look(cluster)).featureLevel, levelWithOld([3]));
  await mustReplace(cluster, 3, lograft);
  await waitFor('the new level', async () => (await look(cluster)).featureLevel === undefined);
  await roundTrip(cluster, { via: 3, leader: 1 });
  assert.is(await setRetention('-1'), 'NONE');
  await load.stop();
  await checkFeaturesWork(cluster);
  assert.equal(load.failures, []);
  assert.ok(load.acked.length > 1_000, `${load.acked.length} records`);
  assert.equal(load.lostFrom(await cluster.consumed(TOPIC)), []);

  if (hasNewLevel) {
    const refused = await replace(cluster, 3, previous);
    assert.is(refused.status, 1);
    assert.match(refused.stderr, /the cluster is at feature level 4/);
    const back = await lograft(['start', '3', '--data', cluster.dataDir]);
    assert.is(back.status, 0, back.stderr);
  } else {
    await mustReplace(cluster, 3, previous);
  }
  await cluster.down();
});

for (const stop of hasSlowCases ? ['a clean stop', 'kill -9'] : ['kill -9']) {
  testWith(missing, 'tool')(`data of the previous release opens after ${stop}`, async () => {
    let build = previous;
    const cluster = await TestCluster.start({ command: (...args) => build(...args), settings });
    const producerId = await writeState(cluster);
    const before = await waitFor('the stored state', () => readState(cluster));
    const { trimmed, synced } = before;
    assert.equal([trimmed?.start, trimmed?.end, synced?.groupOffset], ['3', '5', '2']);
    assert.equal(trimmed?.configs, ['retention.ms=123456789']);

    const processes = cluster.nodeIds.map((id) => cluster.process(id));
    if (stop === 'kill -9') for (const id of cluster.nodeIds) cluster.signal(id, 'SIGKILL');
    else await cluster.down();
    await waitFor('all nodes to exit', () => processes.every((id) => stateOf(id) === 'gone'));

    build = lograft;
    await cluster.up();
    assert.equal(await waitFor('the stored state', () => readState(cluster)), before);
    await checkProducer(cluster, producerId);
    await cluster.down();
  });
}

test.run();
