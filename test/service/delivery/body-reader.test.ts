/** Reads by offset from scripted replicas. */
import { gzipSync } from 'node:zlib';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { systemClock } from '#src/base/clock.js';
import { LeaderTable } from '#src/control/image/leader-table.js';
import { recordChecksum } from '#src/native/checksum.js';
import { absentPartition, fetchFailure, type PartitionAccess } from '#src/partition/access.js';
import { LeaderRpc } from '#src/partition/routing/leader-rpc.js';
import {
  BATCH_CRC_START,
  BATCH_HEADER_BYTES,
  encodeBatch,
  nextOffsetOf,
  readBatchHeader,
} from '#src/records/batch.js';
import { BodyReader } from '#src/service/delivery/body-reader.js';

function batch(baseOffset: number, ...values: string[]): Buffer {
  return encodeBatch({ baseOffset, records: values.map((value) => ({ value })) }, recordChecksum);
}

function gzipped(plain: Buffer): Buffer {
  const payload = gzipSync(plain.subarray(BATCH_HEADER_BYTES));
  const bytes = Buffer.concat([plain.subarray(0, BATCH_HEADER_BYTES), payload]);
  bytes.writeInt32BE(bytes.length - 12, 8);
  bytes.writeInt16BE(1, BATCH_CRC_START);
  const crc = recordChecksum(bytes, BATCH_CRC_START, bytes.length - BATCH_CRC_START);
  bytes.writeUInt32BE(crc, BATCH_CRC_START - 4);
  return bytes;
}

function setUp(local: Buffer[], leader: Buffer[], logStartOffset = 0) {
  const fetches: string[] = [];
  let nowMs = 0;
  const replica = (name: string, log: Buffer[]): PartitionAccess => ({
    ...absentPartition,
    fetch: ({ offset }, done) => {
      fetches.push(`${name} ${offset}`);
      const outOfRange = { ...fetchFailure('OFFSET_OUT_OF_RANGE'), logStartOffset };
      const bytes = Buffer.concat(log.filter((b) => nextOffsetOf(readBatchHeader(b, 0)) > offset));
      if (offset < logStartOffset || bytes.length === 0) return done(outOfRange);
      done({ ...outOfRange, error: null, data: { kind: 'bytes', bytes, nextOffset: -1 } });
    },
  });
  const reader = new BodyReader({
    clock: { ...systemClock, monotonicMs: () => nowMs, wake: () => () => {} },
    rpc: new LeaderRpc({ shards: [] }),
    leaders: () => new LeaderTable(),
    leader: () => replica('leader', leader),
    fetchLocal: (_key, request, done) => replica('local', local).fetch(request, done),
    afterMetadataChange: (ms, then) => {
      nowMs += ms;
      then();
    },
  });
  const read = (baseOffset: number, count: number, bytesMax?: number) =>
    reader.read({ topicId: 't', partition: 0 }, [{ baseOffset, count }], bytesMax).then(
      (records) => records.map((record) => record && Buffer.from(record.value ?? []).toString()),
      ({ code }) => code,
    );
  return { read, fetches };
}

test('readers share one fetch, and the leader serves what the replica lacks', async () => {
  const { read, fetches } = setUp([batch(0, 'a', 'b')], [batch(0, 'a', 'b'), batch(2, 'c')]);
  assert.equal(await Promise.all([read(0, 1), read(1, 2)]), [['a'], ['b', 'c']]);
  assert.equal(await read(0, 3, 1), ['a']);
  assert.equal(fetches, ['local 0', 'local 2', 'leader 2']);
});

test('deleted and compacted records are null, but one past the end is an error', async () => {
  const log = [batch(0, 'a', 'b'), batch(4, 'e'), batch(6, 'g')];
  const { read } = setUp(log, log, 1);
  assert.equal(await read(0, 7), [null, 'b', null, null, 'e', null, 'g']);
  assert.is(await read(7, 1), 'TIMED_OUT');
});

test('compressed records are read, also one that is larger than a page', async () => {
  const large = 'x'.repeat(5 << 20);
  const [first, second, third] = await setUp([gzipped(batch(0, 'a', large, 'c'))], []).read(0, 3);
  assert.equal([first, second === large, third], ['a', true, 'c']);
});

test('a corrupt batch is never returned', async () => {
  const corrupt = batch(0, 'a');
  corrupt.write('z', corrupt.length - 2);
  assert.equal(await setUp([corrupt], [batch(0, 'a')]).read(0, 1), ['a']);
  assert.is(await setUp([corrupt], [corrupt]).read(0, 1), 'CORRUPT');
});

test.run();
