/** A compacted topic on real disks: corruption below the compaction point, and a lost disk. */
import { readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { killNode } from '../../broker/admin.js';
import { TestCluster } from '../../support/cluster.js';
import { transferLeader } from '../../support/transfer-leader.js';
import { waitFor } from '../../support/wait-for.js';
import { KeyedTopic, TOPIC } from './keyed-topic.js';

const CLEANED = 'c=1 a=2 b';
const PRODUCER = { producerId: 7, producerEpoch: 0, baseSequence: 0 };
const PATIENT = { timeoutMs: 60_000 };

const cluster = await TestCluster.start({
  settings: ['log.cleaner.backoff.ms=100', 'log.scrub.interval.ms=1000'],
});
const topic = new KeyedTopic(cluster.bootstrap, Date.now);

function prefixFiles(nodeId: number, name: RegExp): string[] {
  const folder = join(cluster.dataDir, `node-${nodeId}`, `${TOPIC}-0`);
  return readdirSync(folder, { recursive: true, encoding: 'utf8' })
    .filter((path) => path.startsWith('compacted-') && name.test(path))
    .map((path) => join(folder, path));
}

async function expectCleaned(nodeId: number): Promise<void> {
  const isCleaned = async () => {
    await transferLeader(cluster, TOPIC, nodeId);
    return (await topic.read(nodeId)) === CLEANED;
  };
  await waitFor(`node ${nodeId} to serve the cleaned log`, isCleaned, PATIENT);
  assert.is(await topic.write(nodeId, 'a=1', PRODUCER), 0, 'a retry is a duplicate');
}

test('every replica cleans its log', async () => {
  await cluster.createTopic(TOPIC, 1, ['cleanup.policy=compact', 'max.compaction.lag.ms=300']);
  const leader = await cluster.leaderOf(TOPIC, 0);
  await topic.write(leader, 'a=1', PRODUCER);
  await topic.write(leader, `b=1 ${CLEANED}`);
  for (const nodeId of [3, 2, 1]) await expectCleaned(nodeId);
});

test('a corrupt leader and follower get new files from the third replica', async () => {
  const corrupt = [1, 2].flatMap((nodeId) => prefixFiles(nodeId, /\.log$/));
  assert.ok(corrupt.length >= 2);
  // The batch checksum does not cover the base offset.
  for (const path of corrupt) writeFileSync(path, readFileSync(path).fill(9, 7, 8), { flag: 'r+' });
  for (const nodeId of [1, 2]) {
    const isReplaced = () => !prefixFiles(nodeId, /\.log$/).some((it) => corrupt.includes(it));
    await waitFor(`node ${nodeId} to replace its prefix`, isReplaced, PATIENT);
    await expectCleaned(nodeId);
  }
});

test('a replica that lost its manifest gets the producer state back', async () => {
  await killNode(cluster, 1);
  const manifests = prefixFiles(1, /manifest/);
  assert.ok(manifests.length > 0);
  for (const path of manifests) rmSync(path);
  await cluster.startNode(1);
  await expectCleaned(1);
});

test('a replaced node installs the prefix', async () => {
  await killNode(cluster, 3);
  rmSync(join(cluster.dataDir, 'node-3'), { recursive: true });
  await cluster.startNode(3);
  await cluster.mustRun(['node', 'replace', '3']);
  await expectCleaned(3);
});

test('the compacted partition becomes quiescent, and the install is counted', async () => {
  const scrape = async () => {
    const page = await (await fetch(`http://127.0.0.1:${cluster.basePort + 203}/metrics`)).text();
    const replicas = /^lograft_replicas (\d+)/m.exec(page)?.[1];
    return page.includes(`lograft_quiet_replicas ${replicas}\n`) && page;
  };
  const page = await waitFor('node 3 to be quiescent', scrape, PATIENT);
  assert.match(page, 'lograft_compactions_total{result="installed"} 1');
});

test.after(() => cluster.down());

test.run();
