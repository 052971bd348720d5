/** The share assignor on every small group. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { assignShared } from '#src/groups/share/share-assignor.js';

const SIZES = [1, 2, 3, 4, 5, 6, 7];

function assertEven(counts: number[]): void {
  assert.ok(Math.min(...counts) >= Math.max(1, Math.max(...counts) - 1), counts.join());
}

test('members and partitions are covered evenly, in any order of joining', () => {
  for (const [size, length] of SIZES.flatMap((a) => SIZES.map((b) => [a, b] as const))) {
    const topics = new Map(
      ['t', 'u'].map((name) => [name, { name, topicId: name, partitions: { length } }]),
    );
    const members = SIZES.slice(0, size).map((id) => [`m${id}`, ['missing', 't', 'u']] as const);
    const result = assignShared(new Map(members), topics);
    assert.equal([...assignShared(new Map(members.reverse()), topics)], [...result]);
    for (const topic of [0, 1]) {
      const lists = Array.from(result.values(), (assigned) => assigned[topic]?.partitions ?? []);
      assertEven(lists.map((list) => list.length));
      assertEven(Array.from({ length }, (_, p) => lists.filter((list) => list.includes(p)).length));
    }
  }
});

test.run();
