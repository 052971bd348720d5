/** Properties of the assignors over seeded histories of member, subscription and topic changes. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { Prng } from '#src/base/prng.js';
import { ASSIGNORS, type Assignor, type AssignorMember } from '#src/groups/consumer/assignors.js';

type Members = readonly AssignorMember[];
type Counts = ReadonlyMap<string, number>;

const TOPICS = ['a', 'b', 'c', 'd', 'e'];

function member(
  memberId: string,
  topics: readonly string[],
  instanceId: string | null = null,
): AssignorMember {
  return { memberId, instanceId, topicIds: new Set(topics), current: new Map() };
}

function partitionsOf({ current }: AssignorMember): string[] {
  return [...current].flatMap(([topic, owned]) => [...owned].map((i) => `${topic}:${i}`)).sort();
}

/** Also checks that every partition of a subscribed topic has exactly one subscribed owner. */
function assign(name: string, members: Members, counts: Counts): AssignorMember[] {
  const targets = (ASSIGNORS.get(name) as Assignor)(members, counts);
  const after = members.map((each) => {
    const current = targets.get(each.memberId);
    assert.ok(current);
    for (const [topic, owned] of current) assert.ok(each.topicIds.has(topic) && owned.size > 0);
    return { ...each, current };
  });
  const expected = [...counts]
    .filter(([topic]) => members.some(({ topicIds }) => topicIds.has(topic)))
    .flatMap(([topic, length]) => Array.from({ length }, (_, i) => `${topic}:${i}`));
  assert.equal(after.flatMap(partitionsOf).sort(), expected.sort());
  return after;
}

function assertBalanced(members: Members): void {
  const loads = members.map((each) => ({ ...each, load: partitionsOf(each).length }));
  for (const owner of loads) {
    for (const { topicIds } of loads.filter(({ load }) => load < owner.load - 1)) {
      assert.not([...owner.current.keys()].some((topic) => topicIds.has(topic)));
    }
  }
}

function keptCount(before: Members, after: Members): number {
  const pairs = (members: Members) =>
    members.flatMap((each) => partitionsOf(each).map((name) => `${each.memberId} ${name}`));
  const previous = new Set(pairs(before));
  return pairs(after).filter((pair) => previous.has(pair)).length;
}

/** Each member subscribes to each topic with probability `density`. */
function* histories(name: string, density: number) {
  for (let seed = 0; seed < 60; seed++) {
    const random = new Prng(seed);
    const subscription = () => TOPICS.filter(() => random.chance(density));
    const counts = new Map<string, number>();
    let after: Members = [];
    for (let step = 0; step < 15; step++) {
      const before = after
        .filter(() => random.chance(0.9))
        .map((each) =>
          random.chance(0.1) ? { ...each, topicIds: new Set(subscription()) } : each,
        );
      while (random.chance(0.5)) before.push(member(`m${random.uint32()}`, subscription()));
      if (random.chance(0.1)) counts.delete(random.pick(TOPICS));
      while (random.chance(0.4)) counts.set(random.pick(TOPICS), random.int(1, 20));
      after = assign(name, before, counts);
      yield { before, after, counts, label: `seed ${seed}, step ${step}` };
    }
  }
}

for (const name of ASSIGNORS.keys()) {
  test(`${name} is stable and ignores the order of its input`, () => {
    for (const { before, after, counts, label } of histories(name, 0.6)) {
      const expected = after.map(partitionsOf);
      assert.equal(assign(name, after, counts).map(partitionsOf), expected, label);
      const reversed = assign(name, [...before].reverse(), new Map([...counts].reverse()));
      assert.equal(reversed.reverse().map(partitionsOf), expected, label);
    }
  });
}

test('uniform balances differing subscriptions', () => {
  for (const { after } of histories('uniform', 0.4)) assertBalanced(after);
});

test('uniform moves the fewest partitions that balance equal subscriptions', () => {
  for (const { before, after, label } of histories('uniform', 1)) {
    assertBalanced(after);
    const existing = new Set(after.flatMap(partitionsOf));
    const keptMax = before
      .map((each) => partitionsOf(each).filter((name) => existing.has(name)).length)
      .sort((a, b) => b - a)
      .reduce(
        (sum, had, i) => sum + Math.min(had, Math.ceil((existing.size - i) / after.length)),
        0,
      );
    assert.is(keptCount(before, after), keptMax, label);
  }
});

test('uniform gives a new member part of each topic', () => {
  const counts = new Map(Object.entries({ a: 4, b: 4 }));
  const alone = assign('uniform', [member('x', TOPICS)], counts);
  const pair = assign('uniform', [...alone, member('y', TOPICS)], counts);
  assert.equal(pair.map(partitionsOf)[1], ['a:2', 'a:3', 'b:2', 'b:3']);
});

test('uniform moves few of 10,000 partitions when a member joins 500', () => {
  const random = new Prng(1);
  const counts = new Map(Array.from({ length: 100 }, (_, i) => [`t${i}`, 100]));
  for (const density of [1, 0.3]) {
    const draw = (id: string) =>
      member(
        id,
        [...counts.keys()].filter(() => random.chance(density)),
      );
    const before = assign(
      'uniform',
      Array.from({ length: 500 }, (_, i) => draw(`m${i}`)),
      counts,
    );
    const after = assign('uniform', [...before, draw('new')], counts);
    assertBalanced(after);
    assert.ok(keptCount(before, after) >= 10_000 - 40);
  }
});

test('range co-partitions topics, with static members first by instance id', () => {
  const members = [member('m1', TOPICS), member('m2', TOPICS, 'z'), member('m3', TOPICS, 'y')];
  const counts = new Map(Object.entries({ a: 5, b: 5, c: 1 }));
  assert.equal(assign('range', members, counts).map(partitionsOf), [
    ['a:4', 'b:4'],
    ['a:2', 'a:3', 'b:2', 'b:3'],
    ['a:0', 'a:1', 'b:0', 'b:1', 'c:0'],
  ]);
});

test.run();
