/** The sorted set against a plain one, at sizes that split and empty its chunks. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { Prng } from '#src/base/prng.js';
import { SortedSet } from '#src/base/sorted-set.js';

test('it stays sorted while it grows and shrinks', () => {
  const random = new Prng(1);
  const set = new SortedSet<number>((a, b) => a - b);
  const model = new Set<number>();
  for (const addChance of [0.9, 0.5, 0, 0, 0.7]) {
    for (let i = 0; i < 6_000; i++) {
      const item = random.int(0, 1_500);
      assert.is(set.delete(item), model.delete(item));
      if (!random.chance(addChance)) continue;
      set.add(item);
      model.add(item);
    }
    const sorted = [...model].sort((a, b) => a - b);
    assert.equal([set.first, [...set]], [sorted[0], sorted]);
    for (let from = 0; from <= 1_500; from++) {
      const isReached = (item: number) => item >= from;
      assert.is(set.search(isReached), sorted.find(isReached));
    }
  }
});

test.run();
