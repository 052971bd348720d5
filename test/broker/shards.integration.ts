/**
 * Several shards a node, and a number of shards that changes from start to start, on all nodes or
 * on one: votes, epochs and records stay what they were.
 */
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { HttpClient } from '../frontend/http/http-client.js';
import { TestCluster } from '../support/cluster.js';
import { waitFor } from '../support/wait-for.js';
import { changeSetting, killNode } from './admin.js';
import { askNode } from './node-inspection.js';
import { Recorder } from './recorder.js';

const TOPIC = 'shards';
const PARTITIONS = 9;

const cluster = await TestCluster.start({
  settings: ['replica.lag.time.max.ms=2000', 'num.shards=1'],
});
await cluster.createTopic(TOPIC, PARTITIONS);
const recorder = new Recorder(cluster, [TOPIC]);
const partitions = Array.from({ length: PARTITIONS }, (_, p) => p);

async function writeEverywhere(batches: number): Promise<void> {
  await Promise.all(partitions.map((p) => recorder.writeMany(TOPIC, p, batches)));
}

/** Epochs of all partitions; none may ever go down. */
async function epochs(): Promise<number[]> {
  return (await cluster.topic(TOPIC)).partitions.map(({ leaderEpoch }) => leaderEpoch);
}

function mustNotFall(before: readonly number[], after: readonly number[]): void {
  for (const p of partitions) {
    assert.ok((after[p] ?? -1) >= (before[p] ?? 0), `partition ${p}: ${before[p]} to ${after[p]}`);
  }
}

function walsOf(node: number): string[] {
  return readdirSync(join(cluster.dataDir, `node-${node}/wal`)).filter((n) =>
    /^shard-\d+$/.test(n),
  );
}

for (const shards of [3, 2]) {
  test(`all nodes killed and started with ${shards} shards`, async () => {
    await writeEverywhere(3);
    const before = await epochs();
    await Promise.all(cluster.nodeIds.map((id) => killNode(cluster, id)));
    changeSetting(cluster, 'num.shards', shards);
    await Promise.all(cluster.nodeIds.map((id) => cluster.startNode(id)));
    await writeEverywhere(3);
    mustNotFall(before, await epochs());
    for (const id of cluster.nodeIds) {
      assert.is((await askNode(cluster, id)).counters.length, shards);
      assert.is(walsOf(id).length, shards, 'no log of a shard that is gone');
    }
  });
}

test('one node with another number of shards than its peers, while records flow', async () => {
  for (const shards of [1, 4]) {
    let isWriting = true;
    const writing = (async () => {
      while (isWriting) await writeEverywhere(1);
    })();
    await killNode(cluster, 2);
    changeSetting(cluster, 'num.shards', shards);
    await cluster.startNode(2, '--wait-in-sync');
    assert.is((await askNode(cluster, 2)).counters.length, shards);
    isWriting = false;
    await writing;
  }
});

test('forwarded HTTP writes are stored once across shard counts and a leader crash', async () => {
  await cluster.createTopic('forwarded', PARTITIONS);
  const http = new HttpClient(cluster);
  const pathOf = (p: number): string => `/topics/forwarded/partitions/${p}/records`;
  const written = partitions.map((): number[] => []);
  const hasWritten = (count: number) => () => written.every(({ length }) => length >= count);
  let isWriting = true;
  // Node 2 has four shards and the others have two.
  const writers = written.map(async (values, p) => {
    while (isWriting) {
      const path = `/topics/forwarded/records?partition=${p}`;
      const { status, json } = await http.post(2, path, `${values.length}`, 'application/json');
      assert.ok(status < 300, JSON.stringify(json));
      assert.is(json['offset'], values.length);
      values.push(values.length);
    }
  });
  const crash = async (): Promise<void> => {
    await waitFor('writes to every partition', hasWritten(5));
    await killNode(cluster, 3);
    isWriting = false;
  };
  await Promise.all([...writers, crash()]);
  await cluster.startNode(3, '--wait-in-sync');
  for (const [p, values] of written.entries()) {
    const { json } = await http.ask(3, `${pathOf(p)}?offset=${values.length - 5}`);
    const records = json['records'] as { value: unknown }[];
    assert.equal(
      records.map(({ value }) => Number(value)),
      values.slice(-5),
    );
  }
});

test('nothing was lost on the way', () => recorder.judge());

test.after(async () => {
  await recorder.client.close();
  await cluster.kill();
});

test.run();
