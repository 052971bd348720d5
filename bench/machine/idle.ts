/** Keeps measurements off a busy machine. */
import { spawnSync } from 'node:child_process';
import { LograftError } from '#src/base/errors.js';
import type { RunOutcome } from '../workloads/workload.js';
import { idleShare } from './proc.js';

/** Leaves room for the idle clusters under test, which use up to a sixth of two cores. */
const IDLE_SHARE_MIN = 0.8;
/** Compilation and file deletion can continue for a few seconds after the previous run. */
const WAIT_MS_MAX = 10_000;

export type IdlePolicy = {
  /** Length of one CPU sample. */
  readonly watchMs: number;
  readonly isIdleRequired: boolean;
  /** Whether to flush the previous run's dirty pages first. */
  readonly isDiskSettled: boolean;
};

/** Throws LograftError if the machine stays busy. */
export async function requireIdle(policy: IdlePolicy, sample = idleShare): Promise<void> {
  const { fault } = await awaitIdle(policy, sample);
  if (fault === null) return;
  const hint = 'stop other work, or use --allow-busy, which publishes nothing';
  throw new LograftError('USAGE', fault, hint);
}

/** Calls `run` once the machine is idle. A busy machine or an exception becomes a fault. */
export async function runWhenIdle(
  policy: IdlePolicy,
  run: () => Promise<RunOutcome>,
  sample = idleShare,
): Promise<RunOutcome & { readonly idleBefore: number }> {
  if (policy.isDiskSettled) spawnSync('sync');
  const { idleBefore, fault } = await awaitIdle(policy, sample);
  if (fault !== null) return { idleBefore, values: {}, faults: [fault] };
  try {
    const { values, faults } = await run();
    return { idleBefore, values, faults };
  } catch (error) {
    return { idleBefore, values: {}, faults: [String(error)] };
  }
}

async function awaitIdle({ watchMs, isIdleRequired }: IdlePolicy, sample: typeof idleShare) {
  for (let waitedMs = watchMs; ; waitedMs += watchMs) {
    const idleBefore = await sample(watchMs);
    if (!isIdleRequired || idleBefore >= IDLE_SHARE_MIN) return { idleBefore, fault: null };
    if (waitedMs < WAIT_MS_MAX) continue;
    const [found, needed] = [idleBefore, IDLE_SHARE_MIN].map((share) => Math.floor(share * 100));
    return { idleBefore, fault: `the machine is busy: CPU ${found} % idle, ${needed} % required` };
  }
}
