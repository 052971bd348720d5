/**
 * A fixed set of seeds through the simulator. A failure names the seed: repeat it with
 * `npm run sim -- --seed N --runs 1 --trace`, fix it, and let it stay in the set.
 * time limit: 480 s
 */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { BRANCHES, FAULTS } from './branches.js';
import { runCampaign } from './campaign.js';
import { tuneV8 } from './v8-tuning.js';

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

tuneV8();

test('no seed of the fixed set breaks an invariant, and all branches are reached', async () => {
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

test.run();
