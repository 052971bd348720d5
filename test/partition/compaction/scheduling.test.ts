/** The tombstone horizon, the task queue and the disk space of a task. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { NO_COMPACTION } from '#src/base/control-entry.js';
import { freeBytesFloor } from '#src/partition/compaction/prefix-task.js';
import { TaskQueue } from '#src/partition/compaction/task-queue.js';
import { advanceHorizon } from '#src/partition/compaction/tombstone-horizon.js';

test('under constant cleaning, the horizon is never early and at most a little late', () => {
  let limits = NO_COMPACTION;
  for (let nowMs = 1; nowMs < 5_000; nowMs++) {
    limits = advanceHorizon(limits, { cleanedOffset: nowMs, nowMs, deleteRetentionMs: 800 });
    assert.ok(limits.horizonOffset <= Math.max(0, nowMs - 800));
    assert.ok(limits.horizonOffset >= nowMs - 900);
    assert.ok(limits.cleaned.length <= 10);
  }
});

test('a new replica neither moves the horizon back nor stops a pending one', () => {
  const input = { cleanedOffset: 9, nowMs: 0, deleteRetentionMs: 10 };
  const pending = advanceHorizon(NO_COMPACTION, input);
  assert.is(advanceHorizon(pending, { ...input, cleanedOffset: 0, nowMs: 9 }), pending);
  assert.is(advanceHorizon(pending, { ...input, cleanedOffset: 0, nowMs: 10 }).horizonOffset, 9);
});

test('tasks take turns, and a failing one backs off', () => {
  let nowMs = 0;
  let started = '';
  const queue = new TaskQueue<string>({
    clock: { monotonicMs: () => nowMs, wallMs: () => nowMs },
    runningMax: 1,
    backoffMs: 3,
    create: (name) => {
      let finish: (isSuccess: boolean) => void;
      return {
        start: (done) => {
          started += name;
          finish = done;
        },
        tick: () => finish(name !== 'x'),
        cancel: () => assert.unreachable(),
      };
    },
  });
  for (const name of 'xab') queue.request(name);
  for (; nowMs < 16; nowMs++) queue.tick(nowMs);
  assert.is(started, 'xababxabababaxba');
});

test('a task stays clear of the produce reserve unless the disk is nearly full', () => {
  const floors = [10_000, 200, 60, 0].map((freeBytes) => freeBytesFloor(freeBytes, 64));
  assert.equal(floors, [256, 100, 30, 16]);
});

test.run();
