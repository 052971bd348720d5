/** When a log is looked at for what retention may remove. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { silentLogger } from '#src/observability/logger.js';
import type { Partition } from '#src/partition/partition.js';
import { RetentionScheduler } from '#src/partition/shard/retention-scheduler.js';
import { HandClock } from '../../log/support.js';

const CHECK_MS = 300_000;

/** A leader's log of which the first ten records may go, and what its group was asked for. */
function partitionOf(retentionBytes: number, sizeBytes: number) {
  const asked: number[] = [];
  const partition = {
    failure: null,
    log: {
      config: { retentionBytes, segmentBytes: 100 },
      sizeBytes,
      applyRetention: () => 10,
      applyRetentionBytes: () => null,
    },
    replica: {
      isServing: true,
      highWatermark: 20,
      proposeLogStart: (offset: number) => asked.push(offset) > 0,
    },
  };
  return { asked, partition: partition as unknown as Partition };
}

test('a log that is a segment too large does not wait for the next round', () => {
  const clock = new HandClock();
  const rounds = new RetentionScheduler(
    {
      clock,
      logger: silentLogger,
      retentionCheckMs: CHECK_MS,
    },
    new Map(),
  );
  const grown = partitionOf(1_000, 1_100);
  const others = [partitionOf(1_000, 1_099), partitionOf(-1, 1e9)];
  const all = [grown, ...others].map(({ partition }) => partition);
  const tickAfter = (ms: number): void => {
    clock.nowMs += ms;
    rounds.tick(clock.nowMs, all, all);
  };
  tickAfter(100);
  assert.equal(grown.asked, [], 'not with every tick');
  tickAfter(400);
  assert.equal(grown.asked, [10]);
  assert.equal(
    others.map(({ asked }) => asked),
    [[], []],
  );

  tickAfter(CHECK_MS);
  assert.equal(
    others.map(({ asked }) => asked),
    [[10], [10]],
  );
});

test.run();
