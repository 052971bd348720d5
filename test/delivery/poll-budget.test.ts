/** The limit on a shard's open long polls. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { FORWARDED_CALLS_MAX } from '#src/base/limits.js';
import { LEASE_POLLS, waitMsOf } from '#src/delivery/dispatcher-rpc.js';
import { withPollBudget } from '#src/delivery/poll-budget.js';
import { PROBE } from '#src/service/delivery/availability.js';

test('long polls over the budget hold no call, and respond after a pause', () => {
  const timers: (() => void)[] = [];
  const counts = { held: 0, responses: 0 };
  const after = (_ms: number, run: () => void) => {
    timers.push(run);
    return () => {};
  };
  const send = withPollBudget({ after }, LEASE_POLLS, ({ request }, done) => {
    if (waitMsOf(request) > 0) counts.held++;
    else done({ error: null, response: { runs: [], hasMore: false } });
    return () => counts.held--;
  });
  const target = { topicId: 't', partition: 0, subscriptionId: 1 };
  const request = { target, request: { ...PROBE, waitMs: 30_000 } };
  const poll = () => send({ key: target, request, timeoutMs: 1 }, () => counts.responses++);
  const [cancelFirst] = Array.from({ length: FORWARDED_CALLS_MAX }, poll);
  assert.equal(counts, { held: 1_024, responses: 0 });
  for (const run of timers) run();
  cancelFirst?.();
  poll();
  assert.equal(counts, { held: 1_024, responses: 3_072 });
});

test.run();
