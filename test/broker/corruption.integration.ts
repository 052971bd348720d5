/**
 * One bit flips in every kind of file of a node and in every region of it: while the node runs,
 * while it is stopped in good order (so that nothing is scanned at first), and after a kill. Each
 * flip is found, named in the node's log, and mended; at the end all nodes hold the same sound
 * bytes, and everything that was acknowledged is read back.
 */
import {
  closeSync,
  existsSync,
  openSync,
  readFileSync,
  readdirSync,
  readSync,
  statSync,
  writeSync,
} from 'node:fs';
import { basename, join } from 'node:path';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { isAlive, signalQuietly } from '../support/command.js';
import { TestCluster } from '../support/cluster.js';
import { waitInSync } from '../support/in-sync.js';
import { waitFor } from '../support/wait-for.js';
import { askNode, type LogLine, readLog } from './node-inspection.js';
import { Recorder } from './recorder.js';

/** What the node says that it mended; the words are those of `lograft doctor`. */
type What = 'batches' | 'replica' | 'index' | 'folder' | 'wal' | 'metadata' | 'identity';

/** A bit of a file, counted from its beginning, or in the third batch of a log. */
type Place = { readonly file: RegExp; readonly at: number; readonly isInBatch?: boolean };
type Rot = readonly [region: string, place: Place, found: readonly What[]];

const SEALED = /^0{20}\.log$/;
const inBatch = (at: number): Place => ({ file: SEALED, at, isInBatch: true });
const MENDED: readonly What[] = ['batches'];
/** A header that leads nowhere may be met before the scrub comes by. */
const MENDED_OR_GIVEN_UP: readonly What[] = ['batches', 'replica'];

/** One partition each. */
const OF_A_PARTITION: readonly Rot[] = [
  ['base offset', inBatch(6), MENDED_OR_GIVEN_UP],
  ['batch length', inBatch(10), MENDED_OR_GIVEN_UP],
  ['leader epoch', inBatch(15), MENDED],
  ['magic', inBatch(16), MENDED_OR_GIVEN_UP],
  ['checksum', inBatch(18), MENDED],
  ['last offset delta', inBatch(26), MENDED_OR_GIVEN_UP],
  ['producer id', inBatch(45), MENDED],
  ['records', inBatch(100), MENDED],
  ['offset index', { file: /^0{20}\.index$/, at: 7 }, ['index']],
  ['time index', { file: /^0{20}\.timeindex$/, at: 7 }, ['index']],
  ['epoch history', { file: /^leader-epoch-checkpoint$/, at: 4 }, ['folder']],
  ['topic id', { file: /^partition\.metadata$/, at: 25 }, ['folder']],
  ['state of the replica', { file: /^replica-state$/, at: 90 }, ['folder']],
  ['second copy of the state', { file: /^replica-state$/, at: 4_096 + 90 }, ['folder']],
];

const SETTINGS = [
  'log.scrub.interval.ms=400',
  'replica.lag.time.max.ms=2000',
  'metadata.log.max.record.bytes.between.snapshots=1024',
];
const cluster = await TestCluster.start({ settings: SETTINGS });
await cluster.createTopic('rot', OF_A_PARTITION.length, ['segment.bytes=8192']);
const recorder = new Recorder(cluster, ['rot']);

function directoryOf(node: number): string {
  return join(cluster.dataDir, `node-${node}`);
}

async function writeEverywhere(batches: number): Promise<void> {
  await Promise.all(OF_A_PARTITION.map((_, p) => recorder.writeMany('rot', p, batches)));
}

/** What the node noted as mended since its log had so many lines. */
function mendedSince(node: number, lines: number): LogLine[] {
  return readLog(cluster, node)
    .slice(lines)
    .filter(({ msg }) => msg === 'corruption repaired');
}

/** Rots a file of each partition; returns what is missing in the node's words. */
function rotPartitions(node: number): () => string[] {
  const lines = readLog(cluster, node).length;
  for (const [p, [, place]] of OF_A_PARTITION.entries())
    rot(`${directoryOf(node)}/rot-${p}`, place);
  return () => {
    const noted = mendedSince(node, lines);
    return OF_A_PARTITION.flatMap(([region, , found], p) => {
      const isNoted = noted.some(
        ({ topic, partition, what }) =>
          topic === 'rot' && partition === p && found.includes(what as What),
      );
      return isNoted ? [] : [region];
    });
  };
}

async function untilNone(missing: () => string[]): Promise<void> {
  const isDone = (): boolean => missing().length === 0;
  await waitFor('damage to be found', isDone, { timeoutMs: 30_000 }).catch((error: unknown) => {
    throw new Error(`not mended: ${missing().join(', ')}`, { cause: error });
  });
}

test('in a node that runs', async () => {
  await writeEverywhere(40);
  await waitInSync(cluster, 'all');
  const missing = rotPartitions(2);
  const metadata = join(directoryOf(2), '__cluster_metadata-0');
  const lines = readLog(cluster, 2).length;
  rot(metadata, { file: /^\d{20}\.log$/, at: 80 });
  rot(metadata, { file: /^\d+-\d+\.checkpoint$/, at: 50 });
  await untilNone(missing);
  await untilNone(() => {
    const isNoted = mendedSince(2, lines).some(({ what }) => what === 'metadata');
    return isNoted ? [] : ['the metadata log'];
  });
  await waitInSync(cluster, 'all');
  const { replicas } = await askNode(cluster, 2);
  assert.ok(replicas.every(({ failure }) => failure === null));
  await writeEverywhere(1);
});

test('in a log that one look does not reach through', async () => {
  await cluster.createTopic('long', 1);
  const line = 'x'.repeat(60_000);
  await cluster.mustRun(['produce', 'long'], { input: `${line}\n`.repeat(50) });
  await waitInSync(cluster, 'all');
  const lines = readLog(cluster, 2).length;
  flip(join(directoryOf(2), 'long-0', `${'0'.repeat(20)}.log`), 2_500_000);
  const isNoted = (): boolean => mendedSince(2, lines).some(({ topic }) => topic === 'long');
  await untilNone(() => (isNoted() ? [] : ['long-0']));
});

test('in a node that was stopped in good order: its votes and identity, too', async () => {
  // Enough for a second snapshot, which lets go of the log in front of the first.
  for (const name of ['a', 'b', 'c']) await cluster.createTopic(name, 10);
  const pid = cluster.pid(1);
  signalQuietly(pid, 'SIGTERM');
  await waitFor('node 1 to end', () => !isAlive(pid));
  const directory = directoryOf(1);
  const missing = rotPartitions(1);
  const lines = readLog(cluster, 1).length;
  rot(directory, { file: /^meta\.properties$/, at: 50 });
  rot(directory, { file: /^quorum-voters$/, at: 7 });
  // The head of each file holds terms and votes of all groups.
  for (const log of ['main', 'shard-0'])
    rot(join(directory, 'wal', log), { file: /\.wal$/, at: 60 });
  const metadata = join(directory, '__cluster_metadata-0');
  rot(metadata, { file: /^\d+-\d+\.checkpoint$/, at: 90 });
  await cluster.startNode(1);
  await untilNone(missing);
  const noted = mendedSince(1, lines);
  const details = noted.map(({ what, detail }) => `${String(what)} ${String(detail)}`).join('\n');
  assert.match(details, /identity meta\.properties/);
  assert.match(details, /identity quorum-voters/);
  assert.match(details, /wal \d+ frames of .*main/);
  assert.match(details, /wal \d+ frames of .*shard-0/);
  assert.match(details, /metadata .*\.checkpoint/);
  assert.match(details, /restored from a peer/, 'all of them had rotted');
  await writeEverywhere(1);
});

test('in a node that was killed: the log of all batches, too', async () => {
  await waitInSync(cluster, 'all');
  cluster.signal(3, 'SIGKILL');
  await waitFor('node 3 to end', () => !isAlive(cluster.pid(3)));
  const lines = readLog(cluster, 3).length;
  const directory = directoryOf(3);
  for (const [p, [, place]] of OF_A_PARTITION.entries()) rot(`${directory}/rot-${p}`, place);
  rot(join(directory, 'wal/shard-0'), { file: /\.batches$/, at: 400 });
  rot(join(directory, '__cluster_metadata-0'), { file: /^\d{20}\.log$/, at: 80 });
  await cluster.startNode(3);
  await waitInSync(cluster, 'all');
  const noted = mendedSince(3, lines);
  const isNoted = (what: What, p?: number): boolean =>
    noted.some((line) => line['what'] === what && (p === undefined || line['partition'] === p));
  for (const [p, [region, { isInBatch = false }]] of OF_A_PARTITION.entries()) {
    if (isInBatch) assert.ok(isNoted('replica', p), region);
  }
  assert.ok(isNoted('metadata'));
  await writeEverywhere(1);
});

test('the doctor names what was mended, and ends with 0 when all is well', async () => {
  await waitInSync(cluster, 'all');
  const toldWhenWell = async (): Promise<string | null> => {
    const { status, stdout } = await cluster.run(['doctor', '--format', 'json']);
    return status === 0 ? stdout : null;
  };
  const told = await waitFor('all to be well', toldWhenWell, { timeoutMs: 20_000, everyMs: 300 });
  const { isWell, problems, repairs } = JSON.parse(told) as {
    isWell: boolean;
    problems: unknown[];
    repairs: { node: number; what: string }[];
  };
  assert.ok(isWell);
  assert.equal(problems, []);
  for (const node of [1, 2, 3]) assert.ok(repairs.some((repair) => repair.node === node));
});

test('all nodes agree and nothing is lost', () => recorder.judge());

test.after(async () => {
  await recorder.client.close();
  await cluster.kill();
});

test.run();

/** Flips a bit in every file of a folder that is meant; one at least must be there. */
function rot(folder: string, { file, at, isInBatch = false }: Place): void {
  const names = readdirSync(folder).filter((name) => file.test(name));
  assert.ok(names.length > 0 && existsSync(folder), `no ${file} in ${basename(folder)}`);
  for (const name of names) {
    const path = join(folder, name);
    const position = at + (isInBatch ? thirdBatch(path) : 0);
    if (position < statSync(path).size) flip(path, position);
  }
}

function thirdBatch(path: string): number {
  const bytes = readFileSync(path);
  const behind = (at: number): number => at + 12 + bytes.readUInt32BE(at + 8);
  return behind(behind(0));
}

function flip(path: string, position: number): void {
  const fd = openSync(path, 'r+');
  const byte = Buffer.alloc(1);
  readSync(fd, byte, 0, 1, position);
  byte.writeUInt8(byte.readUInt8(0) ^ 0x04);
  writeSync(fd, byte, 0, 1, position);
  closeSync(fd);
}
