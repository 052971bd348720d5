/**
 * kill -9 at each step between a record's arrival and its acknowledgement, and in the work beside
 * it: files of the write-ahead log that are made and recycled, segments that roll, checkpoints. The
 * preloaded shim ends the node at the very system call, and counts it. Where this machine lets us
 * the disk loses power at that moment, too: else page caches would hide what was not synced. One
 * node with one replica of everything: what it loses nobody can give back. Its files are small, so
 * that all points come soon. time limit: 420 s
 */
import * as assert from 'uvu/assert';
import { test } from 'uvu';
import { stateOf } from '#src/broker/node/processes.js';
import { DiskShim, type KillPoint } from '../chaos/faults/disk-shim.js';
import { cutPower, powerCounters } from '../chaos/faults/disk-power.js';
import { missingDisks, prepareDisks, prepareShim, shimOf } from '../chaos/faults/node-disks.js';
import { TestCluster } from '../support/cluster.js';
import { ClusterLaunch } from '../support/cluster-launch.js';
import { testWith } from '../support/requires.js';
import { Recorder } from './recorder.js';

const TOPIC = 'points';
const PARTITIONS = [0, 1, 2, 3];
/** A batch has some 3 KB; a file of the log takes forty of them, a segment twenty. */
const RECORDS = 30;
const BATCH_BYTES = [2_000, 60_000] as const;
const WAL_FILE_BYTES = 128 << 10;
const WAL_FILES_MAX = 6;
/** Zeros are written in such pieces. */
const CHUNK_BYTES = [64 << 10, 64 << 10] as const;
/** So many calls go well first, and are acknowledged. */
const SOME = 20;
const SEGMENT_BYTES = 64 << 10;
const REACHED_MS = 20_000;

const BATCHES = 'wal/shard-0/*.batches';
const VOTES = 'wal/shard-0/*.wal';
const SEGMENT = `${TOPIC}-?/*.log`;

type Case = {
  readonly point: KillPoint;
  /** Segments reach the disk late, so that the log needs files that are not there yet. */
  readonly isDiskSlow?: boolean;
  /** While it comes back it is killed again. */
  readonly again?: readonly [name: string, point: KillPoint];
};

/** What is there, and what is not, when a node that takes records is killed. */
const CASES: Readonly<Record<string, Case>> = {
  'a batch that no file has': {
    point: { moment: 'before write', file: SEGMENT, skip: SOME },
  },
  'a batch that the log does not have': {
    point: { moment: 'before write', file: BATCHES, bytes: BATCH_BYTES, skip: SOME },
    again: ['half of the log in the segments', { moment: 'before write', file: SEGMENT, skip: 5 }],
  },
  'a batch in the log, not on disk': {
    point: { moment: 'before sync', file: BATCHES, skip: SOME },
    again: ['an old log', { moment: 'before write', file: BATCHES, isAtStart: true }],
  },
  'a batch on disk that nobody heard of': {
    point: { moment: 'after sync', file: BATCHES, skip: SOME },
    again: ['votes in the old file', { moment: 'before write', file: VOTES, isAtStart: true }],
  },
  'a batch whose segment is not on disk': {
    point: { moment: 'before sync', file: SEGMENT },
    again: ['votes in a new file, not on disk', { moment: 'before sync', file: VOTES }],
  },
  'half of a new file of the log': {
    point: { moment: 'before write', file: BATCHES, bytes: CHUNK_BYTES, skip: 1 },
    isDiskSlow: true,
  },
  // With more beginnings than there are files, one of them was full before.
  'a recycled file of the log with the first of its new batches': {
    point: {
      ...{ moment: 'after write', file: BATCHES, bytes: [1, 60_000] },
      ...{ isAtStart: true, skip: WAL_FILES_MAX },
    },
  },
  'a segment without indexes': { point: { moment: 'after create', file: SEGMENT } },
  'a checkpoint without its name': {
    point: { moment: 'before rename', file: `${TOPIC}-?/replica-state` },
  },
};

const missing = DiskShim.missing();
const shimTest = testWith(missing);
const hasPowerCuts = missing === null && missingDisks() === null;
if (!hasPowerCuts) console.log(`kills without power cuts: ${missing ?? missingDisks()}`);
const { cluster, recorder } = missing === null ? await start() : { cluster: null, recorder: null };

async function start() {
  const launch = await ClusterLaunch.make(1);
  prepareShim(launch);
  if (hasPowerCuts) prepareDisks(launch);
  const settings = [
    'default.replication.factor=1',
    `log.wal.file.bytes=${WAL_FILE_BYTES}`,
    `log.wal.batch.files.max=${WAL_FILES_MAX}`,
  ];
  const cluster = await TestCluster.start({ launch, settings });
  await cluster.createTopic(TOPIC, PARTITIONS.length, [`segment.bytes=${SEGMENT_BYTES}`]);
  return { cluster, recorder: new Recorder(cluster, [TOPIC]) };
}

for (const [name, { point, again, isDiskSlow = false }] of Object.entries(CASES)) {
  const title = again === undefined ? name : `${name}, then with ${again[0]}`;
  shimTest(`killed with ${title}`, async () => {
    if (cluster === null) return;
    const shim = shimOf(cluster);
    if (isDiskSlow) shim.order(1, { syncDelayMs: 500, files: 'segment' });
    await mustDieAt(cluster, point, () => writeUntilGone(cluster, recorder));
    shim.heal(1);
    if (again !== undefined) {
      await mustDieAt(cluster, again[1], async () => {
        const end = await cluster.startNode(1).catch((error: Error) => error.message);
        assert.match(end ?? 'it runs', /^node 1 ended/);
      });
    }
    await cluster.startNode(1);
  });
}

/** The node ends at the point while `work` runs, and its disk has what it was told to keep. */
async function mustDieAt(
  cluster: TestCluster,
  point: KillPoint,
  work: () => Promise<void>,
): Promise<void> {
  const shim = shimOf(cluster);
  const { kills } = shim.counters(1);
  shim.killAt(1, point);
  await work();
  assert.is(shim.counters(1).kills, kills + 1, 'killed there and not elsewhere');
  if (!hasPowerCuts) return;
  const restore = await cutPower(cluster, [1]);
  await restore();
}

shimTest('nothing acknowledged was lost or changed', async () => {
  if (cluster === null) return;
  const { bytes } = powerCounters(cluster);
  assert.ok(!hasPowerCuts || bytes > 0, 'what was not synced is gone');
  await recorder.judge();
});

async function writeUntilGone(cluster: TestCluster, recorder: Recorder): Promise<void> {
  const node = cluster.process(1);
  const endMs = performance.now() + REACHED_MS;
  const write = async (partition: number): Promise<void> => {
    while (stateOf(node) !== 'gone') {
      assert.ok(performance.now() < endMs, 'the point was not reached');
      await recorder.attempt(TOPIC, partition, { records: RECORDS });
    }
  };
  await Promise.all(PARTITIONS.map(write));
}

test.run();
