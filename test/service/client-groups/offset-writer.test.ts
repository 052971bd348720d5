/** The background write of offsets, against a coordinator that is unavailable. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import type { TimerClock } from '#src/base/clock.js';
import { LograftError } from '#src/base/errors.js';
import type { CoordinatorClient } from '#src/service/client-groups/coordinator-client.js';
import { type AcceptedOffset, OffsetWriter } from '#src/service/client-groups/offset-writer.js';

test('a background write that times out is repeated, and is no unexpected error', async () => {
  const timers: (() => void)[] = [];
  const watched: Promise<unknown>[] = [];
  let calls = 0;
  const clock = { monotonicMs: () => 0, wake: (_: number, fire: () => void) => timers.push(fire) };
  const coordinators = {
    tasks: { watch: (task: Promise<unknown>) => watched.push(task) },
    call: async () => {
      if (++calls === 1) throw new LograftError('TIMED_OUT', 'the coordinator is unavailable');
    },
  };
  const writer = new OffsetWriter(
    clock as unknown as TimerClock,
    coordinators as unknown as CoordinatorClient,
  );
  writer.add('group', { topic: 't', partition: 0, offset: 5 } as AcceptedOffset);
  for (const expected of [1, 2]) {
    timers.shift()?.();
    await Promise.all(watched);
    assert.is(calls, expected);
  }
});

test.run();
