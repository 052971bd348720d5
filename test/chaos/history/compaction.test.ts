/** The checker accepts every stage of cleaning, and reports lost values and returning keys. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { CompactionChecker, type KeyValue } from './compaction.js';

/** `a1` sets key a to 1, and `a` deletes it. */
function records(text: string): KeyValue[] {
  return text.split(' ').map((word) => [word.slice(0, 1), word.slice(1) || null]);
}

for (const [title, scan, expected] of [
  ['an uncleaned log', 'a1 b1 c1 a2 b', []],
  ['an expired tombstone', 'c1 a2', []],
  ['writes during the scan', 'a3 b2', []],
  ['an older value', 'a1 c1', ['C1']],
  ['a lost key', 'c1', ['C1']],
  ['values out of order', 'a2 a1 c1', ['C1']],
  ['a value that outlives its tombstone', 'b1 c1 a2', ['C2']],
] as const) {
  test(`${title}: ${expected.join() || 'valid'}`, () => {
    const ids: string[] = [];
    const checker = new CompactionChecker((id) => ids.push(id));
    checker.sent(records('a1 b1 c1 a2 b'));
    checker.acked();
    checker.sent(records('a3 b2 c'));
    checker.scanned('scan', records(scan), checker.ackedCount);
    assert.equal(ids, expected);
  });
}

test.run();
