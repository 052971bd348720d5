/** How topic configs become the configuration of a log, and what they do there. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { logConfigOf } from '#src/log/log-config.js';
import { MemoryDisk } from '#src/testing/memory-disk.js';
import { Bench, DIRECTORY, HandClock } from './support.js';

test('only internal topics ignore retention and durability', () => {
  const configs = { 'retention.ms': '5', 'retention.bytes': '7', durability: 'cached' };
  const applied = (topic: string): unknown[] => {
    const { retentionMs, retentionBytes, durability } = logConfigOf(topic, configs);
    return [retentionMs, retentionBytes, durability];
  };
  for (const topic of ['orders', '__', '__debezium-heartbeat.db', '__consumer_offsets2']) {
    assert.equal(applied(topic), [5, 7, 'cached'], topic);
  }
  for (const topic of ['__consumer_offsets', '__cluster_metadata']) {
    assert.equal(applied(topic), [-1, -1, 'synced'], topic);
  }
});

test('cleanup.policy selects retention, compaction or both', () => {
  const applied = (policy: string, topic = 'orders'): unknown[] => {
    const bounds = { 'retention.ms': '5', 'segment.ms': '90', 'max.compaction.lag.ms': '70' };
    const config = logConfigOf(topic, { ...bounds, 'cleanup.policy': policy });
    return [config.retentionMs, config.compaction !== null, config.segmentMs];
  };
  assert.equal(applied('delete'), [5, false, 90]);
  assert.equal(applied('compact'), [-1, true, 70]);
  assert.equal(applied('delete, compact'), [5, true, 70]);
  assert.equal(applied('compact', '__consumer_offsets'), [-1, false, 90]);
});

test('a flush bound makes a cached topic sync', () => {
  for (const name of ['flush.messages', 'flush.ms']) {
    const durability = (value: number): string =>
      logConfigOf('orders', { durability: 'cached', [name]: String(value) }).durability;
    assert.is(durability(1), 'synced');
    assert.is(durability(Number.MAX_SAFE_INTEGER), 'cached');
  }
});

test('segment.jitter.ms rolls each segment earlier, by at most the jitter', () => {
  const disk = new MemoryDisk();
  const config = logConfigOf('orders', { 'segment.ms': '100', 'segment.jitter.ms': '50' });
  const bench = new Bench(disk).open({ config });
  bench.startEpoch(1);
  for (let timestamp = 0; timestamp < 1_000; timestamp++) bench.append({ timestamp });
  const starts = disk
    .list(DIRECTORY)
    .filter((name) => name.endsWith('.log'))
    .sort()
    .map((name) => Number.parseInt(name, 10));
  const ages = starts.slice(1).map((start, i) => start - 1 - (starts[i] as number));
  assert.ok(Math.min(...ages) >= 50 && Math.max(...ages) <= 100, ages.join());
  assert.ok(new Set(ages).size > 3, ages.join());
});

test('records without timestamps expire retention.ms after the last append', () => {
  const clock = new HandClock();
  const bench = new Bench(new MemoryDisk()).open({ config: { retentionMs: 100 }, clock });
  const logStartAfter = (ms: number): number | null => {
    clock.nowMs += ms;
    return bench.log.applyRetention(clock.nowMs, bench.log.logEnd.offset);
  };
  bench.startEpoch(1);
  bench.append({ timestamp: -1 });
  assert.equal([0, 100].map(logStartAfter), [null, null]);
  bench.append({ timestamp: -1 });
  assert.equal([0, 100, 1].map(logStartAfter), [null, null, 2]);
});

test.run();
