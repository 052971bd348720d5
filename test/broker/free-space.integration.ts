/** Getting space back on low and full disks, on an in-process cluster. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { Cluster } from '#src/testing/cluster.js';
import { waitFor } from '../support/wait-for.js';
import { kafkaOf } from '../testing/kafka.js';

const KiB = 1024;
const FREE_BYTES_MIN = 1024 * KiB;
const VALUE = 'x'.repeat(64 * KiB);
const RECORDS = 40;

let cluster: Cluster;

test.before.each(async () => {
  cluster = await Cluster.start({ settings: { 'log.free.bytes.min': FREE_BYTES_MIN } });
  const replicaAssignment = [{ partition: 0, replicas: [1, 2, 3] }];
  await withAdmin((admin) => admin.createTopics({ topics: [{ topic: 't', replicaAssignment }] }));
  await cluster.settle();
  for (let i = 0; i < RECORDS; i++) assert.is(await write(), 200);
  await until('the copies', () => cluster.nodeIds.every((id) => bytesOn(id) === bytesOn(1)));
});
test.after.each(() => cluster.close());

type Admin = ReturnType<ReturnType<typeof kafkaOf>['admin']>;

function withAdmin<T>(use: (admin: Admin) => Promise<T>): Promise<T> {
  const admin = kafkaOf(cluster).admin();
  return use(admin).finally(() => admin.disconnect());
}

function until(what: string, isMet: () => boolean | Promise<boolean>): Promise<unknown> {
  const step = () => cluster.clock.advance(500).then(isMet);
  return waitFor(what, step, { everyMs: 0, timeoutMs: 60_000 });
}

async function write(): Promise<number> {
  const headers = { 'content-type': 'application/json' };
  const request = { method: 'POST', headers, body: JSON.stringify([{ value: VALUE }]) };
  const response = await fetch(`${cluster.urls[0]}/topics/t/records`, request);
  await response.arrayBuffer();
  return response.status;
}

async function setFree(freeBytes: number): Promise<void> {
  for (const disk of cluster.nodeIds.map((nodeId) => cluster.diskOf(nodeId))) {
    disk.capacityBytes = disk.usedBytes + freeBytes;
  }
  await cluster.clock.advance(1_500);
  await cluster.settle();
}

/** The size of the segments of `t`, also in a folder that is being deleted. */
function bytesOn(nodeId: number): number {
  const [disk, root] = [cluster.diskOf(nodeId), `/node-${nodeId}`];
  return disk
    .list(root)
    .filter((folder) => folder.startsWith('t-0'))
    .flatMap((folder) => disk.list(`${root}/${folder}`).map((name) => `${root}/${folder}/${name}`))
    .filter((path) => path.endsWith('.log'))
    .reduce((sum, path) => sum + disk.fileSize(path), 0);
}

async function mustKeepOnly(records: number, batchBytes: number): Promise<void> {
  const isFreed = (nodeId: number) => bytesOn(nodeId) === records * batchBytes;
  await until('the space', () => cluster.nodeIds.every(isFreed));
  for (const nodeId of cluster.nodeIds) cluster.kill(nodeId);
  for (const nodeId of cluster.nodeIds) await cluster.start(nodeId);
  await cluster.settle();
  assert.ok(cluster.nodeIds.every(isFreed));
  const [offsets] = await withAdmin((admin) => admin.fetchTopicOffsets('t'));
  assert.equal([offsets?.low, offsets?.high], [String(RECORDS - records), String(RECORDS)]);
  assert.is(await write(), 200);
}

test('DeleteRecords frees the head of the active segment on all replicas', async () => {
  const batchBytes = bytesOn(1) / RECORDS;
  await setFree(FREE_BYTES_MIN / 2);
  const partitions = [{ partition: 0, offset: String(RECORDS - 1) }];
  await withAdmin(async (admin) => {
    await admin.fetchTopicOffsets('t');
    await admin.deleteTopicRecords({ topic: 't', partitions });
  });
  await mustKeepOnly(1, batchBytes);
});

test('retention.bytes frees the head of the active segment, and keeps the limit', async () => {
  const batchBytes = bytesOn(1) / RECORDS;
  await setFree(FREE_BYTES_MIN / 2);
  const configEntries = [{ name: 'retention.bytes', value: String(2 * batchBytes + 1) }];
  const resources = [{ type: 2, name: 't', configEntries }];
  await withAdmin((admin) => admin.alterConfigs({ validateOnly: false, resources }));
  await mustKeepOnly(3, batchBytes);
});

test('deleting a topic frees its space while the WAL of its shard has failed', async () => {
  const disk = cluster.diskOf(3);
  Object.assign(disk, { failSync: /shard-\d+\/\d+\.wal$/, syncErrorCode: 'ENOSPC' });
  await withAdmin((admin) => admin.deleteTopics({ topics: ['t'] }));
  await until('the space', () => disk.counters.failedSyncs > 0 && bytesOn(3) === 0);
  disk.failSync = null;
  await until('the removal', () => !disk.list('/node-3').some((name) => name.startsWith('t-0')));
});

test.run();
