/**
 * A fixed set of seeds through the simulator. A failure names the seed: repeat it with
 * `npm run sim -- --seed N --runs 1 --trace`, mend it, and let it stay in the set.
 * time limit: 480 s
 */
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { hasSlowCases, slowTest } from '../support/slow-cases.js';
import { BRANCHES, FAULTS } from './branches.js';
import { runCampaign } from './campaign.js';
import { tuneV8 } from './v8-tuning.js';
import { makePlan } from './plan.js';
import { type AnyPlan, run } from './scenario.js';
import { simulate } from './simulation.js';

const SEEDS = 40;
/** Found something once, in the code or in a checker. */
const REGRESSION_SEEDS = [
  25, 32, 69, 267, 333, 359, 808, 854, 1490, 1493, 1506, 2606, 2836, 5068, 30079, 90017, 100043,
  201210, 50005638, 50100435, 50600416, 1151, 500008, 500778, 30000158, 10400206, 803, 91000344,
  691,
];
/** Reach what is rare: two coordinators at once, a commit of a member that was given up, damage. */
const RARE = [
  5064, 5084, 5087, 5106, 5116, 5127, 5129, 5192, 5202, 5207, 5408, 5602, 5980, 7730, 10159,
];

/** Plans that `npm run swarm` has filed. */
const FOUND = new URL('../../../test/sim/found/', import.meta.url);

tuneV8();

// The slow case includes these seeds.
if (!hasSlowCases) {
  test('the regression seeds and those that reach rare branches break no invariant', async () => {
    const { failure } = await runCampaign({ seeds: [...REGRESSION_SEEDS, ...RARE] });
    if (failure !== null) throw new Error(`seed ${failure.seed}: ${failure.violation?.stack}`);
  });
}

slowTest('no seed of the fixed set breaks an invariant, and all branches are reached', async () => {
  const seeds = Array.from({ length: SEEDS }, (_, i) => 5000 + i);
  const totals = await runCampaign({ seeds: [...REGRESSION_SEEDS, ...RARE, ...seeds] });
  const { failure, branches, faults } = totals;
  if (failure !== null) throw new Error(`seed ${failure.seed}: ${failure.violation?.stack}`);
  assert.is(totals.unstableSeed, null);
  const missed = [
    ...FAULTS.filter((name) => faults[name] === undefined),
    ...BRANCHES.filter((name) => branches[name] === undefined),
  ];
  assert.equal(missed, []);
  const hours = (totals.simulatedMs / 3_600_000).toFixed(1);
  const cpuMs = Math.round(totals.cpuMs);
  process.stdout.write(`${hours} hours, ${totals.acked} acknowledged, ${cpuMs} ms of processor\n`);
});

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
