/** The disk reads that a consumer of a compacted prefix causes. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { PrefixBench } from './prefix-support.js';

const BATCHES = 12;

function largePrefix(): PrefixBench {
  const bench = PrefixBench.filled(0, { config: { segmentBytes: 1 << 30 } });
  bench.startEpoch(1);
  for (let i = 0; i < BATCHES; i++) bench.append({ valueBytes: 600_000 });
  bench.compact(BATCHES, () => true);
  return bench;
}

test('only the first fetch reads uncached bytes, and none reads a batch that it omits', () => {
  const { disk, log } = largePrefix();
  const readAt = disk.readAt.bind(disk);
  let cachedTo = 0;
  let bytesRead = 0;
  disk.readAt = (file, position, bytes, start, length) => {
    if (position <= cachedTo) cachedTo = Math.max(cachedTo, position + length);
    bytesRead += length;
    return readAt(file, position, bytes, start, length);
  };
  for (let offset = 0; offset < BATCHES; offset++) {
    const before = { cachedTo, bytesRead };
    const range = log.locate(offset, 1 << 20, BATCHES);
    assert.is(bytesRead - before.bytesRead, range?.length);
    assert.is(cachedTo > before.cachedTo, offset === 0);
    disk.drain();
  }
  assert.ok(bytesRead < 2 * log.prefix.sizeBytes, 'nothing is read ahead twice');
});

test('a stalled disk gets two reads ahead, which keep the file open past a close', () => {
  const bench = largePrefix();
  const pending: (() => void)[] = [];
  bench.disk.readLater = (_file, _at, _bytes, done) => {
    pending.push(() => done(new Error('EIO'), 0));
  };
  assert.is(bench.read().length, BATCHES);
  bench.closeCleanly();
  assert.equal([pending.length, bench.disk.openFiles], [2, 1]);
  for (const fail of pending) fail();
  assert.is(bench.disk.openFiles, 0);
});

test.run();
