/** Whoever waits for an ack hears of the leadership that took the record, and of no other. */
import { AckWaiters } from '#src/partition/ack-waiters.js';
import { test } from 'uvu';
import * as assert from 'uvu/assert';

/** One message says that there is another leader, and what it has committed at their offsets. */
function depose(): string[] {
  const replica = { role: 'leader' as 'leader' | 'follower', leaderEpoch: 3 };
  const waiters = new AckWaiters(replica);
  const ends: string[] = [];
  for (const acks of [-1, 1] as const) {
    waiters.add({ acks, target: 1, deadlineMs: 1_000 }, (how) => ends.push(how));
  }
  replica.role = 'follower';
  replica.leaderEpoch = 4;
  waiters.committed(2);
  waiters.synced(2);
  assert.is(waiters.size, 0);
  return ends;
}

test('a deposed leader tells nobody that what its successor commits is theirs', () => {
  assert.equal(depose(), ['failed', 'failed']);
});

test.run();
