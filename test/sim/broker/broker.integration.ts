/**
 * Fixed seeds of the whole-broker simulator. Repeat one with
 * `npm run sim -- --profile NAME --seed N --runs 1 --trace`. time limit: 600 s
 */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { runCampaign, type Totals } from '../campaign.js';
import { planOf, run } from '../scenario.js';
import { tuneV8 } from '../v8-tuning.js';
import { type BrokerProfile, LASTING_FAULTS } from './broker-plan.js';

/** Any change to the broker's timing changes a run, so a few more seeds may fill in. */
const SEEDS_MAX = 12;

tuneV8();

/** Runs seeds from `first` until each of the branches and faults has occurred. */
async function cover(profile: BrokerProfile, first: number, names: readonly string[]) {
  const missed = ({ branches, faults }: Totals) =>
    names.filter((name) => !(name in branches || name in faults));
  const seeds = Array.from({ length: SEEDS_MAX }, (_, i) => first + i);
  const isOver = (sofar: Totals) => missed(sofar).length === 0;
  const totals = await runCampaign({ seeds, profile, isOver });
  const { failure } = totals;
  if (failure !== null) throw new Error(`seed ${failure.seed}: ${failure.violation?.stack}`);
  assert.equal(missed(totals), []);
}

test('transactions keep their invariants under faults', async () => {
  await cover('transactions', 301, [
    ...LASTING_FAULTS,
    'transaction-v1-commit',
    'transaction-v1-abort',
    'transaction-v2-commit',
    'transaction-v2-abort',
    'transaction timed out',
    'transaction resumed after load',
    'zombie-fenced',
    'late-EndTxn',
    'late-Produce',
    'read-abort',
    'OffsetFetch-UNSTABLE_OFFSET_COMMIT',
    'power',
  ]);
});

test('compaction keeps its invariants under faults', async () => {
  await cover('compaction', 603, [
    ...LASTING_FAULTS,
    'removed-superseded',
    'removed-aborted',
    'removed-tombstone',
    'removed-marker',
    'prefix installed',
    'corruption in the compacted log',
    'reassign',
    'full-disk',
    'power',
  ]);
});

test('delivery keeps its invariants under faults', async () => {
  await cover('delivery', 1, [
    ...LASTING_FAULTS,
    'pushed',
    'pulled',
    'redriven',
    'half-committed',
    'queue-trimmed',
  ]);
});

test('traces match what consumers saw under faults', async () => {
  await cover('delivery', 5, ['traced']);
});

test('scheduled messages arrive once, in order and not early under faults', async () => {
  await cover('delivery', 3, ['scheduled-moved']);
});

test('a queue lock has one holder under faults', async () => {
  await cover('locks', 1, [
    ...LASTING_FAULTS,
    'lock-renewed',
    'lock-refused',
    'aimed-at-group-state',
  ]);
});

test('atomic commits are all or nothing, and exactly once, under faults', async () => {
  await cover('atomic', 1, [
    ...LASTING_FAULTS,
    'atomic-committed',
    'atomic-aborted',
    'atomic-duplicate',
  ]);
});

test('an MQTT session gets each QoS 2 message once under faults and takeovers', async () => {
  const sessions = ['publish-resent', 'session-taken-over', 'aimed-at-session-state'];
  await cover('mqtt', 1, [...LASTING_FAULTS, ...sessions, 'message-resent', 'will-published']);
});

test('two runs of a plan are the same', async () => {
  const plan = { ...planOf(603, 'compaction'), faultsUntilMs: 500, operations: [] };
  const first = await run(plan);
  assert.is(first.violation, null);
  assert.equal(await run(plan), first);
});

test.run();
