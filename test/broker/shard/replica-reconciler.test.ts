/** Replica reconciliation on a slow disk, while the cluster image changes. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import type { PartitionKey } from '#src/base/partition-key.js';
import { Prng } from '#src/base/prng.js';
import { LocalReplicas } from '#src/broker/shard/local-replicas.js';
import { ReplicaReconciler } from '#src/broker/shard/replica-reconciler.js';
import { defaultSettings } from '#src/config/settings.js';
import { applyRecord, type ClusterImage } from '#src/control/image/image.js';
import type { MetadataRecord } from '#src/control/image/records.js';
import { writePartitionMetadata } from '#src/log/segment/kafka-files.js';
import { moveAside } from '#src/log/recovery/recovery-state.js';
import { Wal } from '#src/log/wal/state/wal.js';
import type { Logger } from '#src/observability/logger.js';
import { Shard } from '#src/partition/shard/shard.js';
import { CodecPool } from '#src/pool/codec-pool.js';
import { DEFAULT_RAFT_TUNING } from '#src/raft/raft-config.js';
import { createRecord, directoryOf, idOf, imageWithBrokers } from '../../control/fixtures.js';
import { MemoryDisk } from '#src/testing/memory-disk.js';
import { HandClock } from '../../log/support.js';
import { BOUNDARY_TOPICS, LONGEST_TOPIC } from '../../support/topic-names.js';

const SELF = { nodeId: 1, directoryId: directoryOf(1) };
const TOPIC = idOf('large', 1);
const PARTITIONS = 50;
const nothing = (): void => undefined;

/** Each clock read advances time, so that a time slice holds only a few steps. */
class SlowClock extends HandClock {
  override monotonicMs(): number {
    this.nowMs += 3;
    return this.nowMs;
  }
}

class Bench {
  readonly disk: MemoryDisk;
  /** While set, no sync completes. */
  isDiskBusy = false;
  isCurrent = true;
  readonly shard: Shard;
  readonly wal: Wal;
  readonly keeper: ReplicaReconciler;
  readonly #syncs: (() => void)[];
  readonly #later: (() => void)[] = [];
  #image: ClusterImage = imageWithBrokers(3);

  /** A new node, or a restart with the disk and image of an earlier process. */
  constructor(before?: Bench) {
    this.#syncs = before === undefined ? [] : before.#syncs;
    before?.disk.crash('all', new Prng(1));
    const schedule = (run: () => void): void => void this.#syncs.push(run);
    const disk = before?.disk ?? new MemoryDisk({ schedule });
    this.disk = disk;
    if (before !== undefined) this.#image = before.#image;
    const logger = { info: nothing, warn: nothing, error: nothing } as unknown as Logger;
    disk.makeDirectory('/node');
    const wal = Wal.open({ disk, directory: '/node/wal', fileBytes: 65_536 });
    this.wal = wal;
    this.shard = new Shard({
      ...{ self: SELF, directory: '/node', disk, wal, logger },
      ...{ isCleanStop: false, isPageCacheLost: false, freeBytesMin: 0 },
      ...{ producerExpirationMs: () => 60_000, retentionCheckMs: 60_000, scrubIntervalMs: 60_000 },
      scrubBytesPerSecond: 16 << 20,
      copyBytesPerSecond: 1 << 20,
      ...{ onLeadership: nothing, onCorruption: nothing, wantTurn: nothing },
      codecs: new CodecPool(),
      transport: { send: () => true },
      clock: new HandClock(),
      random: new Prng(1),
      tuning: { raft: DEFAULT_RAFT_TUNING, tickMs: 50, replicaLagMsMax: 500 },
    });
    const local = new LocalReplicas(disk, '/node', logger);
    local.scan(0, 1);
    this.keeper = new ReplicaReconciler({
      ...{ index: 0, shards: 1, self: SELF, wal, logger, shard: this.shard },
      clock: new SlowClock(),
      local,
      defaults: { defaults: defaultSettings(), explicit: {} },
      wish: () => ({ image: this.#image, isCurrent: this.isCurrent }),
      later: (run) => void this.#later.push(run),
      onSettled: nothing,
    });
  }

  get open(): number {
    return [...this.shard.partitions].length;
  }

  /** Sequence number of the latest target assignment. */
  wishOf({ topicId, partition }: PartitionKey): number {
    return this.#image.topicsById.get(topicId)?.partitions[partition]?.move?.wish ?? -1;
  }

  record(record: MetadataRecord): void {
    this.#image = applyRecord(this.#image, record);
    this.keeper.reconcileTopics([TOPIC]);
  }

  /** Slices, one at most when told so; how many replicas were ever open. */
  work(slicesMax = Number.POSITIVE_INFINITY): number {
    let most = this.open;
    for (let i = 0; i < slicesMax; i++) {
      while (!this.isDiskBusy && this.#syncs.length > 0) this.#syncs.shift()?.();
      const run = this.#later.shift();
      if (run === undefined) break;
      run();
      most = Math.max(most, this.open);
    }
    return most;
  }
}

test('deleting a topic stops its creation', () => {
  const bench = new Bench();
  bench.record(createRecord('large', TOPIC, PARTITIONS, [1, 2, 3]));
  while (bench.open < 5) bench.work(1);
  bench.record({ kind: 'delete-topic', topicId: TOPIC });
  const most = bench.work();
  assert.ok(most < PARTITIONS / 2, `${most} were open`);
  assert.is(bench.open, 0);
  assert.equal(bench.disk.list('/node'), ['wal']);
});

test('a config change does not stop the creation of a topic', () => {
  const bench = new Bench();
  bench.record(createRecord('large', TOPIC, PARTITIONS, [1, 2, 3]));
  while (bench.open < 5) bench.work(1);
  const configs = { 'retention.ms': '1000' };
  bench.record({ kind: 'topic-configs', topicId: TOPIC, configs });
  bench.work();
  assert.is(bench.open, PARTITIONS);
  for (const { log } of bench.shard.partitions) assert.is(log.config.retentionMs, 1_000);
});

test('retention is suspended until the image is current', () => {
  const first = new Bench();
  first.record(createRecord('small', TOPIC, 1, [1, 2, 3]));
  const configs = { 'log.retention.ms': '1000' };
  first.record({ kind: 'dynamic-configs', type: 'broker', name: '', configs });
  first.work();
  const restarted = new Bench(first);
  for (const isCurrent of [false, true]) {
    restarted.isCurrent = isCurrent;
    restarted.keeper.reconcileAll();
    restarted.work();
    const [partition] = restarted.shard.partitions;
    assert.is(partition?.log.config.retentionMs, isCurrent ? 1_000 : -1);
  }
});

test('a replica whose empty directory was lost in a power failure is reopened', () => {
  const group = { topicId: TOPIC, partition: 0 };
  const voters = [1, 2, 3].map((nodeId) => ({ nodeId, directoryId: directoryOf(nodeId) }));
  const move = { kind: 'move-partitions', topicId: TOPIC, voters } as const;
  const first = new Bench();
  first.record(createRecord('small', TOPIC, 1, [2, 3]));
  first.record({ ...move, partitions: [[0, [0, 1]]] });
  first.work();
  assert.is(first.open, 1);
  first.wal.setHardState(group, { term: 7, votedFor: SELF });
  first.wal.flush(nothing);
  first.work();
  first.disk.removeTree('/node/small-0');

  const second = new Bench(first);
  second.record({ ...move, partitions: [[0, [1, 2]]] });
  second.work();
  assert.is(second.open, 1, 'no leader has told that it is not needed');
  assert.is(second.wal.hardState(group)?.term, 7);
});

test('removal does not block, and the replica is recreated only once it is durable', () => {
  const bench = new Bench();
  const group = { topicId: TOPIC, partition: 0 };
  const voters = [1, 2, 3].map((nodeId) => ({ nodeId, directoryId: directoryOf(nodeId) }));
  const giveTo = (holders: readonly number[]): void =>
    bench.record({
      kind: 'move-partitions',
      topicId: TOPIC,
      voters,
      partitions: [[0, holders]],
    });
  bench.record(createRecord('large', TOPIC, 1, [1, 2, 3]));
  bench.wal.setHardState(group, { term: 7, votedFor: SELF });
  bench.isDiskBusy = true;
  giveTo([1, 2]);
  const left = { ...group, voters: voters.slice(1), followed: bench.wishOf(group), marks: 2 };
  bench.record({ kind: 'partition-voters', ...left });
  giveTo([0, 1, 2]);
  bench.work();
  assert.is(bench.open, 0);
  assert.equal(bench.disk.list('/node'), [`large-0.${TOPIC}-delete`, 'wal']);
  assert.is(bench.wal.hardState(group)?.term, 7, 'a power cut might bring it back');
  bench.isDiskBusy = false;
  bench.work();
  assert.is(bench.open, 1);
  assert.equal(bench.disk.list('/node'), ['large-0', 'wal']);
  assert.is(bench.wal.hardState(group), null);
});

function benchWith(topic: string, partitions: number): Bench {
  const bench = new Bench();
  bench.record(createRecord(topic, TOPIC, partitions, [1, 2, 3]));
  bench.work();
  return bench;
}

function restarted(before: Bench): Bench {
  const bench = new Bench(before);
  bench.keeper.reconcileAll();
  bench.work();
  return bench;
}

function failedPartitions(bench: Bench): number[] {
  return bench.keeper.failures().map(({ group }) => group.partition);
}

function assertRemoved(bench: Bench): void {
  assert.equal(bench.keeper.failures(), []);
  assert.equal(bench.disk.list('/node'), ['wal']);
}

test('a restart completes an interrupted deletion, for every boundary name', () => {
  for (const name of BOUNDARY_TOPICS) {
    const bench = restarted(benchWith(name, 11));
    assert.is(bench.open, 11, name);
    bench.isDiskBusy = true;
    bench.record({ kind: 'delete-topic', topicId: TOPIC });
    bench.work();
    assert.is(bench.disk.list('/node').filter((folder) => folder.endsWith('-delete')).length, 11);
    assertRemoved(restarted(bench));
  }
});

test('the longest folder name can be moved aside repeatedly', () => {
  const disk = new MemoryDisk();
  const folder = `/data/${LONGEST_TOPIC}-9999`;
  for (let i = 0; i < 11; i++) {
    disk.makeDirectory(folder);
    writePartitionMetadata(disk, folder, TOPIC);
    assert.throws(() => disk.rename(folder, `${folder}xx`), /ENAMETOOLONG/);
    assert.match(moveAside(disk, folder), `n-9999.${TOPIC}`);
  }
  assert.is(disk.list('/data').length, 11);
});

test('a file error in a deletion fails only that replica, and is retried', () => {
  const bench = benchWith('t', 3);
  bench.disk.failRead = /t-1/;
  bench.record({ kind: 'delete-topic', topicId: TOPIC });
  bench.work();
  assert.equal(failedPartitions(bench), [1]);
  assert.equal(bench.disk.list('/node'), ['t-1', 'wal']);
  bench.disk.failRead = null;
  bench.keeper.tick(0);
  bench.work();
  assertRemoved(bench);
});

test('the last step of a deletion waits for a free file descriptor', () => {
  const bench = benchWith('t', 1);
  bench.record({ kind: 'delete-topic', topicId: TOPIC });
  bench.disk.failOpen = /^\/node$/;
  bench.work();
  assert.equal(failedPartitions(bench), [0]);
  bench.disk.failOpen = null;
  bench.keeper.tick(0);
  bench.work();
  assertRemoved(bench);
});

test('after a failed sync of the rename, votes are kept and a restart deletes the replica', () => {
  const bench = benchWith(LONGEST_TOPIC, 1);
  const group = { topicId: TOPIC, partition: 0 };
  bench.wal.setHardState(group, { term: 7, votedFor: SELF });
  bench.disk.failSync = /^\/node$/;
  bench.record({ kind: 'delete-topic', topicId: TOPIC });
  bench.work();
  assert.equal(failedPartitions(bench), [0]);
  assert.is(bench.wal.hardState(group)?.term, 7);
  bench.disk.failSync = null;
  assertRemoved(restarted(bench));
});

test('a folder that is unreadable at startup fails only its replica', () => {
  const first = benchWith('t', 3);
  first.disk.failRead = /t-1/;
  const bench = restarted(first);
  assert.is(bench.open, 2);
  assert.equal(failedPartitions(bench), [1]);
  bench.disk.failRead = null;
  bench.keeper.tick(0);
  bench.work();
  assert.is(bench.open, 3);
});

test.run();
