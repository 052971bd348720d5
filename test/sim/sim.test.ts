/** Single seeds and saved plans that once found a bug. time limit: 240 s */
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { tuneV8 } from './v8-tuning.js';
import { makePlan } from './plan.js';
import { type AnyPlan, run } from './scenario.js';
import { simulate } from './simulation.js';

/** Plans that `npm run swarm` has filed. */
const FOUND = new URL('../../../test/sim/found/', import.meta.url);

tuneV8();

test('a leader whose damaged bytes nobody takes makes way for another', () => {
  assert.is(simulate(makePlan(30_079, 'harsh')).violation, null);
});

test('what is committed in a turn that is still open is read back when it has been judged', () => {
  assert.is(simulate(makePlan(4337, 'sparse')).violation, null);
});

test('a deposed leader does not take what another one has committed for its own', () => {
  assert.is(simulate(makePlan(81000722, 'sparse')).violation, null);
});

test('a replica that was opened again on a full disk comes back when there is room', () => {
  assert.is(simulate(makePlan(10_717, 'busy')).violation, null);
  assert.is(simulate(makePlan(3_300_183, 'busy')).violation, null);
});

test('what was truncated before a topic became cached does not come back', () => {
  assert.is(simulate(makePlan(201_479, 'harsh')).violation, null);
});

test('a follower that returns in the turn of an election is not in sync yet', () => {
  assert.is(simulate(makePlan(700_276, 'harsh')).violation, null);
});

test('a follower that died just before quiescence does not delay check-quorum', () => {
  assert.is(simulate(makePlan(700_464, 'harsh')).violation, null);
});

for (const name of existsSync(FOUND) ? readdirSync(FOUND) : []) {
  test(`what was found once: ${name}`, async () => {
    const plan = JSON.parse(readFileSync(new URL(name, FOUND), 'utf8')) as AnyPlan;
    assert.is((await run(plan)).violation, null);
  });
}

test.run();
