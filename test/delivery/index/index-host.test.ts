/** Long polls, costs and faults of the index on one partition. */
import { setImmediate } from 'node:timers/promises';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { OpenChunk } from '#src/delivery/index/chunks/chunk.js';
import { hashId } from '#src/delivery/index/chunks/row.js';
import { take } from '#src/delivery/index/select/take.js';
import { crc32c } from '#src/native/crc32c.js';
import { compress } from '#src/pool/compressors.js';
import { BATCH_HEADER_BYTES, encodeBatch, replaceBatchPayload } from '#src/records/batch.js';
import { IndexFixture, offsetsOf, START } from './index-fixture.js';

const POLL = { mode: 'next', countMax: 100, waitMs: 5_000 } as const;

test('a long poll ends on a message, at a due time, at its deadline and on lost leadership', () => {
  const index = new IndexFixture(4);
  const first = index.start('take', POLL);
  const growth = index.start('backlog', { wait: { offset: 0, ms: 5_000 } });
  assert.equal([first, growth], [[], []]);
  index.send({ delayMs: 100 }, {});
  index.advance();
  assert.equal(offsetsOf(first[0]?.runs ?? []), [1]);
  assert.is(growth[0]?.scheduledCount, 1);
  index.take();
  for (const [ms, offsets] of [
    [100, [0]],
    [5_000, []],
  ] as const) {
    const poll = index.start('take', POLL);
    assert.is(index.advance(ms - 1), 0);
    index.advance(1);
    assert.equal(poll[0]?.runs, []);
    assert.equal(index.take().offsets, offsets);
  }
  const last = index.start('take', POLL);
  index.replica.isServing = false;
  index.partition.roleChanged();
  index.advance();
  assert.equal(last, [null]);
  assert.is(index.timers.size, 0);
});

test('a follower builds in steps, and neither a failover nor a restart reads the log again', () => {
  const index = new IndexFixture(10_000);
  index.append({ records: new Array(30_000).fill(index.record()) });
  index.replica.isServing = false;
  index.host.follow(index.partition);
  assert.ok(index.advance() > 2);
  index.logBytesRead = 0;
  index.replica.isServing = true;
  assert.equal(
    index.take(8_000).runs.map(({ count }) => count),
    [8_000],
  );
  index.restartHost();
  assert.is(index.call('backlog', { wait: null }).dueCount, 22_000);
  assert.is(index.logBytesRead, 0);
  index.policy = { ...index.policy, tagFilter: 'rare' };
  assert.is(index.take().isCaughtUp, false);
});

test('a backlog is counted from summaries, and due messages cost one page for each chunk', () => {
  const index = new IndexFixture(1_000);
  const records = Array.from({ length: 1_000 }, (_, i) => index.record({ delayMs: 1_000 - i }));
  for (let i = 0; i < 20; i++) index.append({ records });
  assert.equal(index.take().offsets, []);
  let reads = 0;
  const openFile = index.disk.openFile.bind(index.disk);
  index.disk.openFile = (path, mode) => {
    reads++;
    return openFile(path, mode);
  };
  assert.is(index.call('backlog', { wait: null }).scheduledCount, 20_000);
  assert.is(reads, 1);
  for (let ms = 1; ms <= 100; ms++) {
    index.advance(1);
    assert.is(index.take().offsets.length, 20);
  }
  assert.is(index.call('backlog', { wait: null }).scheduledCount, 18_000);
  assert.is(reads, 20);
});

test('only the corrupt chunk is rebuilt, and files go with their records or subscriptions', () => {
  const index = new IndexFixture(200);
  for (let i = 0; i < 4; i++) index.append({ records: new Array(200).fill(index.record()) });
  index.take(1);
  const allBytes = index.logBytesRead;
  index.flipByte(index.chunkPaths[1] as string, 20);
  assert.is(index.take().offsets.length, 799);
  assert.is(index.logBytesRead, allBytes * 1.25);
  index.deleteBelow(450);
  index.take();
  assert.is(index.chunkPaths.length, 2);
  index.startOffset = null;
  index.host.prune();
  assert.equal(index.chunkPaths, []);
});

test('the index starts with the first subscription, and extends back for a rewind', () => {
  const index = new IndexFixture(2);
  index.send({ id: 'a' }, {}, {}, { id: 'a' }, {}, {});
  index.startOffset = null;
  assert.equal(index.find('id', 'a'), [0, 3]);
  assert.equal(index.chunkPaths, []);
  index.startOffset = 3;
  index.position = { ...START, floor: 3, seenOffset: 3 };
  assert.equal(index.take().offsets, [3, 4, 5]);
  assert.is(index.chunkPaths.length, 1);
  assert.is(index.call('locate', { offsets: [0] })[0]?.isTaken, true);
  index.position = START;
  assert.equal(index.take().offsets, [0, 1, 2, 3, 4, 5]);
});

for (const isRestarted of [false, true]) {
  test(`a lost tail cuts the position and the index${isRestarted ? ' files' : ''}`, () => {
    const index = new IndexFixture(2);
    for (let i = 0; i < 5; i++) index.send({});
    index.take();
    index.truncate(3);
    const { log } = index.partition;
    log.appendControlEntry({
      kind: 'epoch-start',
      epoch: ++index.replica.leaderEpoch,
      at: log.logEnd,
    });
    index.send({ delayMs: 10 }, {}, { priority: 1 });
    if (isRestarted) index.restartHost();
    index.replica.confirmLeadership = (done) => done(false);
    assert.equal(index.start('take', POLL), [null]);
    index.replica.confirmLeadership = (done) => done(true);
    assert.is(index.take().divergedAt, 3);
    assert.equal(index.take().offsets, [5, 4]);
  });
}

test('every codec is read, and a batch that cannot be decompressed is skipped', async () => {
  const index = new IndexFixture(3);
  const records = [index.record({ tag: 'b' }), index.record({ tag: 'a' })];
  const plain = encodeBatch({ records }, crc32c);
  index.append(replaceBatchPayload(plain, 1, Buffer.from('not gzip'), crc32c));
  for (const codec of [1, 2, 3, 4]) {
    const payload = await compress(codec, plain.subarray(BATCH_HEADER_BYTES));
    index.append(replaceBatchPayload(plain, codec, payload, crc32c));
  }
  index.policy = { ...index.policy, sqlFilter: "TAGS = 'a'" };
  const responses = index.start('take', POLL);
  for (; responses.length === 0; index.advance()) await setImmediate();
  assert.equal(offsetsOf(responses[0]?.runs ?? []), [3, 5, 7, 9]);
  assert.match(JSON.stringify(index.warnings), '"skippedBatch":0');
});

test('a corrupt batch is reported, and indexed once it has been repaired', () => {
  const index = new IndexFixture(4);
  index.send({});
  index.send({});
  const range = index.partition.log.locate(1, 1, 2);
  assert.ok(range);
  const flip = () => index.flipByte(range.path, range.filePosition + range.length - 2);
  flip();
  assert.equal(index.start('take', POLL), [null]);
  assert.equal(index.corruptOffsets, [1]);
  flip();
  assert.equal(index.take().offsets, [0, 1]);
});

test('a full disk does not stop delivery', () => {
  const index = new IndexFixture(2);
  index.send({}, {}, { priority: 1 });
  index.disk.writeAt = () => {
    throw Object.assign(new Error('no space left'), { code: 'ENOSPC' });
  };
  assert.equal(index.take().offsets, [2, 0, 1]);
  assert.equal(index.chunkPaths, []);
});

test('ids with the same hash are not duplicates', () => {
  const [a, b] = ['950278', '1367071'];
  assert.is(hashId(Buffer.from(a)), hashId(Buffer.from(b)));
  const index = new IndexFixture(2);
  index.policy = { ...index.policy, deduplicationWindowMs: 1_000 };
  index.send({ id: a }, { id: b }, { id: a });
  assert.equal(index.take().offsets, [0, 1]);
  assert.equal(index.find('id', b), [1]);
});

test('selection runs without a partition, and passes gaps and records compacted since', () => {
  const recordAt = (offset: number) => ({
    offset,
    timestamp: 1,
    key: null,
    value: null,
    headers: [],
  });
  const chunk = new OpenChunk(0);
  for (const offset of [2, 3, 7, 8]) chunk.add(recordAt(offset), -1);
  const log = {
    chunks: [chunk],
    startOffset: 0,
    endOffset: 9,
    compactedOffset: 8,
    budget: { left: Infinity },
    leaderEpochBelow: () => 0,
    priorEpochs: () => [],
    isAborted: () => false,
    recordAt: (offset: number) => (offset === 3 ? null : recordAt(offset)),
  };
  const { policy } = new IndexFixture(1);
  const { taken } = take(log, { ...POLL, position: START, policy, nowMs: 1 });
  assert.equal(offsetsOf(taken.runs), [2, 7, 8]);
  assert.is(taken.position.floor, 9);
});

test('a position from an epoch that the leader never had is cut where that epoch began', () => {
  const [lost, index] = [2, 4].map((count) => {
    const fixture = new IndexFixture(2);
    for (let i = 0; i < count; i++) fixture.send({});
    const { log } = fixture.partition;
    fixture.replica.leaderEpoch += count;
    log.appendControlEntry({
      kind: 'epoch-start',
      epoch: fixture.replica.leaderEpoch,
      at: log.logEnd,
    });
    fixture.send({});
    return fixture;
  }) as [IndexFixture, IndexFixture];
  index.replica.confirmLeadership = (done) => done(true);
  index.position = lost.take().position;
  assert.equal([index.take().divergedAt, index.take().offsets], [2, [2, 3, 4]]);
  index.position = { ...lost.position, priorEpochs: [] };
  assert.is(index.take().divergedAt, 0);
});

test('runs have exact sizes if messages are dropped by size', () => {
  const index = new IndexFixture(9);
  index.policy = { ...index.policy, lengthBytesMax: 100, overflow: 'drop-oldest' };
  index.append({
    records: ['a long value', 'b', 'c'].map((value) => ({ ...index.record(), value })),
  });
  assert.equal(
    index.take().runs.map(({ count }) => count),
    [1, 2],
  );
});

test('after a restart, files are deleted only if no subscription is left', () => {
  const index = new IndexFixture(2);
  index.send({}, {}, {});
  index.take();
  for (const [startOffset, fileCount] of [
    [0, 1],
    [null, 0],
  ] as const) {
    index.restartHost();
    index.startOffset = startOffset;
    index.host.removeOrphans(index.partition);
    assert.is(index.chunkPaths.length, fileCount);
  }
});

test.run();
