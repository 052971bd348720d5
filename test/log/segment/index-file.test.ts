/** Index files are rewritten after a full disk loses their writes. */
import { OffsetIndex } from '#src/log/segment/index-file.js';
import { segmentPath } from '#src/log/segment/names.js';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { Bench } from '../disk/write-bench.js';

test('an index whose buffered writes failed is rewritten once there is space', () => {
  const bench = new Bench();
  const { disk, inner } = bench;
  bench.begin();
  const index = new OffsetIndex('/data', 100);
  index.append(109, 0);
  index.append(119, 500);
  index.flush(disk);
  inner.capacityBytes = 0;
  inner.drain();
  inner.capacityBytes = Number.MAX_SAFE_INTEGER;
  index.append(129, 1_000);
  index.flush(disk);
  disk.finish();
  assert.is(inner.contents(segmentPath('/data', 100, 'index')).length, 3 * 8);
  const read = new OffsetIndex('/data', 100);
  assert.ok(read.load(disk, 1_500, 130));
  assert.equal(
    [0, 1, 2].map((i) => read.entry(i)),
    [0, 1, 2].map((i) => ({ lastOffset: 109 + 10 * i, filePosition: 500 * i })),
  );
});

test.run();
