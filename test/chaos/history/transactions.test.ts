/** Each violation is reported under its id, and the nearest valid history is not. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { TransactionChecker, type TransactionState } from './transactions.js';

type Case = {
  /** Of transaction 1. Transaction 0 has committed. */
  readonly state: TransactionState;
  /** How often the final read of each topic has transaction 1. */
  readonly copies: readonly number[];
  readonly readWhile?: TransactionState;
  readonly offset?: number;
  readonly lastStableOffset?: number;
};

function violationsOf({ state, copies, readWhile, offset, lastStableOffset = 9 }: Case): string {
  const ids = new Set<string>();
  const checker = new TransactionChecker((id) => ids.add(id));
  checker.enter('p/0', 'committed');
  if (readWhile !== undefined) {
    checker.enter('p/1', readWhile);
    checker.read('t0', 'p/1');
  }
  checker.enter('p/1', state);
  if (offset !== undefined) checker.groupOffset({ producer: 'p', after: 1, offset });
  checker.judge(
    copies.map((count, i) => {
      const names = ['p/0', ...Array<string>(count).fill('p/1')];
      return { topic: `t${i}`, names, lastStableOffset, highWatermark: 9 };
    }),
  );
  return [...ids].join();
}

const COMMITTED: Case = { state: 'committed', copies: [1, 1], readWhile: 'committing', offset: 1 };
const ABORTED: Case = { state: 'aborted', copies: [0, 0], offset: 0 };
const UNKNOWN: Case = { state: 'committing', copies: [0, 0] };

const CASES: [id: string, title: string, valid: Case, change: Partial<Case>][] = [
  ['T1', 'an aborted read', ABORTED, { copies: [1, 0] }],
  ['T1', 'a dirty read of what commits later', COMMITTED, { readWhile: 'open' }],
  ['T2', 'a commit in one topic only', COMMITTED, { copies: [1, 0] }],
  ['T2', 'a duplicate', COMMITTED, { copies: [1, 2] }],
  ['T2', 'a lost commit', UNKNOWN, { state: 'committed' }],
  ['T2', 'half of an unacknowledged commit', UNKNOWN, { copies: [0, 1] }],
  ['T2', 'a commit that was read and then lost', UNKNOWN, { readWhile: 'committing' }],
  ['T4', 'a hanging transaction', ABORTED, { lastStableOffset: 2 }],
  ['T5', 'the offset of an abort', ABORTED, { offset: 1 }],
  ['T5', 'an offset that an abort removed', ABORTED, { offset: -1 }],
  ['T5', 'a commit without its offset', COMMITTED, { offset: 0 }],
  ['T5', 'an offset without its records', { ...UNKNOWN, copies: [1, 1], offset: 1 }, UNKNOWN],
];

for (const [id, title, valid, change] of CASES) {
  test(`${id}: ${title}`, () => {
    assert.is(violationsOf(valid), '');
    assert.is(violationsOf({ ...valid, ...change }), id);
  });
}

test.run();
