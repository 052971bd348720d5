/** When a log becomes due for compaction, whatever timestamps its records have. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { type CompactionConfig, logConfigOf } from '#src/log/log-config.js';
import { segmentOffsets } from '#src/log/segment/names.js';
import { duePointOf } from '#src/partition/compaction/compaction-limits.js';
import { PrefixBench } from '../../log/compaction/prefix-support.js';
import { DIRECTORY, HandClock } from '../../log/support.js';

const HOUR_MS = 3_600_000;
const START_MS = 1e12;

function open(configs: Record<string, string>, ...timestamps: number[]) {
  const clock = new HandClock();
  clock.nowMs = START_MS;
  const config = logConfigOf('table', { 'cleanup.policy': 'compact', ...configs });
  const bench = PrefixBench.filled(0, { config, clock });
  bench.startEpoch(1);
  for (const timestamp of timestamps) bench.append({ timestamp });
  const pointAfter = (ms: number) => {
    clock.nowMs = START_MS + ms;
    return duePointOf(bench.log, config.compaction as CompactionConfig, clock.nowMs, Infinity);
  };
  return { bench, pointAfter };
}

test('a backfill with old timestamps is not compacted at every check', () => {
  assert.equal([15_000, HOUR_MS + 1].map(open({}, 5).pointAfter), [null, 1]);
});

test('the maximum lag holds for missing and future timestamps', () => {
  for (const timestamp of [-1, START_MS + HOUR_MS]) {
    const { pointAfter } = open({ 'max.compaction.lag.ms': '100' }, timestamp);
    assert.equal([100, 101].map(pointAfter), [null, 1]);
  }
});

test('the minimum lag holds for missing timestamps', () => {
  const { bench, pointAfter } = open({ 'min.compaction.lag.ms': '100' }, -1);
  bench.log.rollSegment();
  assert.equal([0, 99, 100].map(pointAfter), [null, null, 1]);
});

test('an idle log frees the segment that contains its point, once', () => {
  const { bench, pointAfter } = open({}, START_MS, START_MS, START_MS, START_MS);
  bench.compact(3, (offset) => offset > 0);
  assert.equal([0, 23 * HOUR_MS, 25 * HOUR_MS].map(pointAfter), [null, null, 4]);
  bench.compact(4, () => true);
  assert.equal(segmentOffsets(bench.disk.list(DIRECTORY)), [4]);
  assert.is(pointAfter(1_000 * HOUR_MS), null);
});

test('repeated checks after a restart do not read the disk', () => {
  const bench = PrefixBench.compacted();
  bench.closeCleanly();
  bench.open({ isCleanStop: true });
  const segments = bench.log.dirtySegments();
  bench.disk.readAt = () => {
    throw new Error('unexpected read');
  };
  assert.equal(bench.log.dirtySegments(), segments);
});

test.run();
