/** Planted violations of Q1. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { LOCK_LIFETIME_MS, LockChecker } from './locks.js';

/** Client `a` holds `queue` from time 0, when `then` continues the history. */
function idsOf(then: (locks: LockChecker) => void): string {
  const ids: string[] = [];
  const locks = new LockChecker((id) => ids.push(id));
  locks.granted('queue', 'a', 0, 1);
  then(locks);
  return ids.join();
}

test('Q1: a rival gets a lock only after its release or expiry', () => {
  const grantAt = (atMs: number, lock = 'queue', client = 'b') =>
    idsOf((locks) => locks.granted(lock, client, atMs, atMs));
  assert.is(grantAt(LOCK_LIFETIME_MS - 1), 'Q1');
  assert.is(grantAt(LOCK_LIFETIME_MS), '');
  assert.is(grantAt(5, 'other'), '');
  assert.is(grantAt(5, 'queue', 'a'), '');
  const afterReleaseBy = (client: string) =>
    idsOf((locks) => {
      locks.releasing('queue', client);
      locks.granted('queue', 'b', 5, 6);
    });
  assert.is(afterReleaseBy('a'), '');
  assert.is(afterReleaseBy('c'), 'Q1');
});

test('Q1: a renewal extends a lock', () => {
  const ids = idsOf((locks) => {
    locks.granted('queue', 'a', 10, 11);
    locks.granted('queue', 'b', LOCK_LIFETIME_MS, LOCK_LIFETIME_MS);
  });
  assert.is(ids, 'Q1');
});

test.run();
