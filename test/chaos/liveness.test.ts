/** Planted stalls, and publishes that low disk fails to hold back. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { type Activity, Progress } from './history/progress.js';
import { Liveness } from './liveness.js';

const ALWAYS = Infinity;
const HIT_MS = 1_000;

type Planted = readonly [Activity['kind'], Activity['onLowDisk'], reachedMs: number];

async function reportsOf(
  activities: Record<string, Planted>,
  check: (liveness: Liveness) => Promise<unknown>,
): Promise<string[]> {
  const progress = new Progress();
  for (const [name, [kind, onLowDisk, ms]] of Object.entries(activities)) {
    progress.add({ name, kind, onLowDisk, reachedMs: () => ms });
  }
  const reports: string[] = [];
  await check(new Liveness(progress, (id, text) => reports.push(`${id} ${text}`), 0));
  return reports;
}

test('L1, L2: every operation and every backlog must advance', async () => {
  const activities = {
    sends: ['operation', 'stops', ALWAYS],
    locks: ['operation', 'continues', HIT_MS],
    drained: ['backlog', 'continues', ALWAYS],
    stranded: ['backlog', 'either', HIT_MS],
  } as const;
  assert.equal(await reportsOf(activities, (liveness) => liveness.expectProgress('L2', 'cut')), [
    'L2 cut, stalled: locks',
    'L2 cut, stalled: stranded',
  ]);
});

test('L5: with low disk, consumers go on and publishers do not', async () => {
  const activities = {
    held: ['operation', 'stops', HIT_MS],
    accepted: ['operation', 'stops', ALWAYS],
    acks: ['operation', 'continues', ALWAYS],
    commits: ['operation', 'continues', HIT_MS],
    drained: ['backlog', 'continues', HIT_MS],
    stuck: ['backlog', 'continues', HIT_MS - 1],
    scheduled: ['backlog', 'either', 0],
  } as const;
  assert.equal(await reportsOf(activities, (liveness) => liveness.expectDrain('low', HIT_MS, 0)), [
    'L5 low, stalled: commits, stuck',
    'L5 low, not held back: accepted',
  ]);
});

test('an operation counts from its start, so a late response proves nothing', () => {
  const progress = new Progress();
  const succeeded = progress.operation('sends', 'stops');
  succeeded(HIT_MS - 1);
  assert.equal(progress.behind(HIT_MS, {}), ['sends']);
  succeeded(HIT_MS);
  succeeded(0);
  assert.equal(progress.behind(HIT_MS, {}), []);
});

test.run();
