/** The dispatcher under a wall clock that is set back. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { Harness, RELEASE } from './harness.js';

test('leases and retry delays keep their length, also after a later failover', () => {
  const h = new Harness({ retryDelaysMs: [1_000] });
  h.publishPlain(2);
  h.wallAheadMs = 3_600_000;
  h.lease({ leaseMs: 10_000 });
  h.settle(0, RELEASE);
  h.wallAheadMs = 0;
  const leasedAfter = (ms: number): number[] => {
    h.advance(ms);
    return h.lease();
  };
  assert.equal([0, 999, 1].map(leasedAfter), [[], [], [0]]);
  h.failOver();
  assert.equal([9_999, 1].map(leasedAfter), [[], [1]]);
});

test.run();
