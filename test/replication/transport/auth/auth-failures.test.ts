/** How failed peer authentications are reported. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { PEER_AUTH_FAILURES, ShardCounters } from '#src/observability/shard-counters.js';
import { AuthFailures } from '#src/replication/transport/auth/auth-failures.js';

test('all failures are counted, few are logged, and only current ones are unresolved', () => {
  let [nowMs, lines] = [0, 0];
  const counters = new ShardCounters(0);
  const [clock, logger] = [{ monotonicMs: () => nowMs }, { warn: () => void lines++ }];
  const failures = new AuthFailures({ clock, logger, counters, peerIds: [2] });
  const failure = { peer: 2, address: '', cause: 'secret', detail: '' } as const;
  for (let i = 0; i < 100; i++) failures.record({ ...failure, peer: i % 50 });
  assert.is(counters.count('peerAuthFailures', PEER_AUTH_FAILURES.indexOf('secret')), 100);
  assert.is(lines, 2);
  assert.equal(failures.unresolved(new Set()), [failure]);
  assert.equal(failures.unresolved(new Set([2])), []);
  nowMs = 30_000;
  assert.equal(failures.unresolved(new Set()), []);
  failures.record(failure);
  assert.is(lines, 3);
});

test.run();
