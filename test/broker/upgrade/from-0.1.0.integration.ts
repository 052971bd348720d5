/**
 * Upgrades from 0.1.0. In a rolling upgrade no send fails, nothing is lost, old and new nodes serve
 * each other's clients, and a downgrade works until the feature level rises. After a full stop,
 * clean or not, this build opens everything that 0.1.0 stored. The first run compiles its addon.
 * time limit: 900 s
 */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { OFFSETS_TOPIC } from '#src/base/partition-key.js';
import { stateOf } from '#src/broker/node/processes.js';
import { HttpClient } from '../../frontend/http/http-client.js';
import { alterConfig } from '../../support/alter-config.js';
import { lograft, TestCluster } from '../../support/cluster.js';
import { coordinatorOf } from '../../support/group.js';
import { missingRelease, RELEASES } from '../../support/release-build.js';
import { testWith } from '../../support/requires.js';
import { SteadyLoad } from '../../support/steady-load.js';
import { transferLeader } from '../../support/transfer-leader.js';
import { waitFor } from '../../support/wait-for.js';
import {
  awaitLevelRaised,
  type Build,
  checkLevelHeld,
  checkRollbackRefused,
  commandOf,
  mustReplace,
} from './rolling.js';
import { checkProducer, readState, writeState } from './stored-state.js';
import {
  checkFeaturesRefused,
  checkFeaturesWork,
  setAuthorization,
  writeTable,
} from './level-3-features.js';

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
const RELEASE = RELEASES['0.1.0'];
const missing = missingRelease(RELEASE);
const previous = commandOf(RELEASE);

/** A load that outlives a failed test would keep the process running. */
const loads: SteadyLoad[] = [];
test.after.each(async () => {
  for (const load of loads.splice(0)) await load.stop();
});

function replace(cluster: TestCluster, nodeId: number, build: Build): Promise<void> {
  setAuthorization(cluster, build !== previous);
  return mustReplace(cluster, nodeId, build);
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

  await replace(cluster, 2, lograft);
  await checkLevelHeld(cluster, RELEASE, [1, 3]);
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

  // The way back is open: the level is still that of 0.1.0.
  await replace(cluster, 2, previous);
  await replace(cluster, 2, lograft);
  await replace(cluster, 1, lograft);
  await checkLevelHeld(cluster, RELEASE, [3]);
  await replace(cluster, 3, lograft);
  await awaitLevelRaised(cluster);
  await roundTrip(cluster, { via: 3, leader: 1 });
  assert.is(await setRetention('-1'), 'NONE');
  await load.stop();
  await checkFeaturesWork(cluster);
  assert.equal(load.failures, []);
  assert.ok(load.acked.length > 1_000, `${load.acked.length} records`);
  assert.equal(load.lostFrom(await cluster.consumed(TOPIC)), []);

  setAuthorization(cluster, false);
  await checkRollbackRefused(cluster, 3, previous);
  await cluster.down();
});

for (const stop of ['a clean stop', 'kill -9']) {
  testWith(missing, 'tool')(`data of 0.1.0 opens after ${stop}`, async () => {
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
