/** Runs one workload: prepares and warms each system, then measures them in alternating rounds. */
import { runWhenIdle } from './machine/idle.js';
import type { System } from './peers/system.js';
import {
  type Run,
  type SystemName,
  type WorkloadReport,
  reportWorkload,
} from './reporting/report.js';
import { formatRun } from './reporting/table.js';
import { RECORD_RATE } from './workloads/measured-run.js';
import { type WarmUp, warmUp } from './workloads/warm-up.js';
import type { Prepared, Size, Workload } from './workloads/workload.js';

export async function runWorkload(
  workload: Workload,
  systems: readonly System[],
  size: Size,
): Promise<WorkloadReport> {
  const runs: Run[] = [];
  const prepared = new Map<System, Prepared>();
  const warmUps: Partial<Record<SystemName, WarmUp>> = {};
  const record = (run: Run): void => {
    runs.push(run);
    const text = formatRun(workload.metrics, run);
    console.error(`${workload.name} round ${run.round}, ${run.system}: ${text}`);
  };
  // Setup and teardown errors are reported as round 0.
  const fail = ({ peer }: System, error: unknown): void =>
    record({ system: peer.name, round: 0, idleBefore: 0, values: {}, faults: [String(error)] });

  for (const system of systems) {
    console.error(`${workload.name}: preparing ${system.peer.label}`);
    try {
      const ready = await workload.prepare(system, size);
      prepared.set(system, ready);
      const result = await warmSystem(ready.system ?? system, ready, size);
      if (result !== null) warmUps[system.peer.name] = result;
    } catch (error) {
      fail(system, error);
    }
  }
  const rounds = Math.min(size.rounds, workload.rounds ?? size.rounds);
  for (let round = 1; round <= rounds; round++) {
    const order = round % 2 === 1 ? [...prepared] : [...prepared].reverse();
    for (const [{ peer }, ready] of order) {
      record({ system: peer.name, round, ...(await runWhenIdle(size, ready.run)) });
    }
  }
  for (const [system, ready] of prepared) await ready.close().catch((error) => fail(system, error));
  const acknowledged = systems.map(({ peer }) => [peer.name, peer.describe(workload.durability)]);
  return reportWorkload(workload, Object.fromEntries(acknowledged), runs, warmUps);
}

async function warmSystem(
  system: System,
  { warm, warmUpMsMin = 0 }: Prepared,
  { warmUpPlan: plan }: Size,
): Promise<WarmUp | null> {
  if (warm === undefined || plan === null) return null;
  if ('fixedMs' in plan) {
    await warm(plan.fixedMs);
    return null;
  }
  const jvmLimits = system.isWarm ? plan.jvm : plan.coldJvm;
  system.isWarm = true;
  // A failed slice counts as a rate of zero, which prolongs the warm-up.
  const runSlice = () =>
    warm(plan.sliceMs).then(
      ({ values }) => values[RECORD_RATE.name] ?? 0,
      () => 0,
    );
  const { minMs, maxMs } = system.peer.name === 'kafka' ? jvmLimits : plan.other;
  return warmUp(runSlice, { minMs: Math.min(Math.max(minMs, warmUpMsMin), maxMs), maxMs });
}
