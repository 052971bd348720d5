/** From any voters to any others, a voter at a time, whoever of them sleeps. */
import { isAmong, isSameVoter, type VoterId } from '#src/base/partition-key.js';
import { nextVoters } from '#src/raft/membership-plan.js';
import fc from 'fast-check';
import { test } from 'uvu';
import * as assert from 'uvu/assert';

const STEPS_MAX = 50;

const id = fc.record({
  nodeId: fc.integer({ min: 1, max: 7 }),
  directoryId: fc.constantFrom('a', 'b'),
});
/** One directory a node. */
const voters = fc.uniqueArray(id, { minLength: 1, maxLength: 5, selector: (one) => one.nodeId });

/** How many are in one set and not in the other. */
function distance(a: readonly VoterId[], b: readonly VoterId[]): number {
  const missing = (of: readonly VoterId[], from: readonly VoterId[]): number =>
    of.filter((one) => !isAmong(from, one)).length;
  return missing(a, b) + missing(b, a);
}

test('with everybody in sync the wish comes true, one voter at a time', () => {
  const property = fc.property(voters, voters, (first, wish) => {
    // A node has one disk: the old one of a node that has a new one is gone.
    const isInSync = (one: VoterId): boolean =>
      isAmong(wish, one) || !wish.some(({ nodeId }) => nodeId === one.nodeId);
    const leader = first.find(isInSync);
    fc.pre(leader !== undefined);
    let self = leader as VoterId;
    let now: readonly VoterId[] = first;
    for (let steps = 0; steps < STEPS_MAX; steps++) {
      if (distance(now, wish) === 0) return;
      const next = nextVoters({ self, voters: now, target: wish, isInSync });
      if (next === 'hand-over') {
        const heir = now.find((one) => isAmong(wish, one));
        assert.ok(heir, 'somebody can take over');
        self = heir as VoterId;
        continue;
      }
      if (next === null) {
        // Only where a majority of those who stay is gone.
        const live = now.filter(isInSync).length;
        assert.ok(live * 2 <= now.length + 1, `${live} of ${now.length} live`);
        return;
      }
      assert.is(distance(now, next), 1);
      assert.ok(isAmong(next, self), 'a leader votes');
      assert.ok(next.length <= Math.max(first.length, wish.length) + 1);
      now = next;
    }
    assert.unreachable('it does not come to an end');
  });
  fc.assert(property, { numRuns: 5_000 });
});

test('nobody who is behind comes in, and nobody leaves whom the others need', () => {
  const ids = [1, 2, 3, 4].map((nodeId) => ({ nodeId, directoryId: 'a' }));
  const [one, two, three, four] = ids as [VoterId, VoterId, VoterId, VoterId];
  const view = { self: one, voters: [one, two, three] };
  const but = (missing: VoterId) => (other: VoterId) => !isSameVoter(other, missing);
  assert.is(nextVoters({ ...view, target: [one, two, four], isInSync: but(four) }), null);
  assert.is(nextVoters({ ...view, target: [one, two], isInSync: but(two) }), null);
  assert.equal(nextVoters({ ...view, target: [one, two], isInSync: but(three) }), [one, two]);
});

test('the last step is taken even when nobody comes or goes: it names the wish', () => {
  const [one, two] = [1, 2].map((nodeId) => ({ nodeId, directoryId: 'a' })) as [VoterId, VoterId];
  const view = { self: one, voters: [one, two], isInSync: () => true };
  assert.equal(nextVoters({ ...view, target: [two, one] }), [two, one]);
});

test.run();
