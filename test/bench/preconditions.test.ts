/** A measurement needs an idle machine and a steady rate. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';

type Sample = () => Promise<number>;

// The bench is a TypeScript project of its own, which the tests do not compile against.
const load = (file: string): Promise<unknown> =>
  import(new URL(`../../bench/${file}`, import.meta.url).href);
const { requireIdle, runWhenIdle } = (await load('machine/idle.js')) as {
  requireIdle(policy: object, sample: Sample): Promise<void>;
  runWhenIdle(policy: object, run: () => Promise<object>, sample: Sample): Promise<object>;
};
const { warmUp } = (await load('workloads/warm-up.js')) as {
  warmUp(
    slice: Sample,
    limits: object,
    now: () => number,
  ): Promise<{ seconds: number; isSteady: boolean }>;
};

const policy = { watchMs: 1_000, isIdleRequired: true, isDiskSettled: false };
const outcome = { values: { rate: 1 }, faults: [] };
const measure = async () => outcome;
const busy = async () => 0.01;

test('a busy machine rejects the benchmark and each run', async () => {
  const fault = 'the machine is busy: CPU 1 % idle, 80 % required';
  assert.is(await requireIdle(policy, busy).catch((error: Error) => error.message), fault);
  assert.equal(await runWhenIdle(policy, measure, busy), {
    idleBefore: 0.01,
    values: {},
    faults: [fault],
  });
});

test('a run waits for a short burst to end', async () => {
  const shares = [0.1, 0.79];
  const run = await runWhenIdle(policy, measure, async () => shares.shift() ?? 0.95);
  assert.equal(run, { idleBefore: 0.95, ...outcome });
});

test('smoke runs work on a busy machine', async () => {
  const run = await runWhenIdle({ ...policy, isIdleRequired: false }, measure, busy);
  assert.equal(run, { idleBefore: 0.01, ...outcome });
});

for (const [name, rateAt, seconds, isSteady] of [
  ['a constant rate still gets the minimum', () => 100, 12, true],
  ['a ramp is followed until it levels off', (s: number) => Math.min(s, 12), 20, true],
  ['a gain of 3 % per slice is unsteady', (s: number) => 1.03 ** s, 40, false],
  ['a rate of zero is unsteady', () => 0, 40, false],
] as const) {
  test(`warm-up: ${name}`, async () => {
    let second = 0;
    const limits = { minMs: 12_000, maxMs: 40_000 };
    const result = await warmUp(
      async () => rateAt(++second),
      limits,
      () => second * 1e3,
    );
    assert.equal([result.seconds, result.isSteady], [seconds, isSteady]);
  });
}

test.run();
