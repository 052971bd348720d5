/** KIP-848 groups under faults. Repeat a seed with `npm run sim -- --profile groups --seed N`. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { runCampaign } from '../campaign.js';
import { tuneV8 } from '../v8-tuning.js';

const BRANCHES = [
  'mixed-consumer-ok',
  'mixed-consumer-NOT_COORDINATOR',
  'mixed-consumer-UNKNOWN_MEMBER_ID',
  'mixed-consumer-UNRELEASED_INSTANCE_ID',
  'mixed-classic-ok',
  'mixed-classic-REBALANCE_IN_PROGRESS',
];

tuneV8();

test('a group with members of both protocols keeps its invariants', async () => {
  const seeds = [2, 5, 20, 21, 33];
  const { failure, unstableSeed, branches } = await runCampaign({ seeds, profile: 'groups' });
  if (failure !== null) throw new Error(`seed ${failure.seed}: ${failure.violation?.stack}`);
  assert.is(unstableSeed, null);
  assert.equal(
    BRANCHES.filter((name) => branches[name] === undefined),
    [],
  );
});

test.run();
