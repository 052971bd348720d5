/** The `http` workload: lograft, node:http and nginx under the same load in alternating runs. */
import { describeMachine, settingsOf, touchMemory } from '../../machine/machine.js';
import { lograftPeer } from '../../peers/lograft.js';
import { type IdlePolicy, runWhenIdle } from '../../machine/idle.js';
import { formatRun } from '../../reporting/table.js';
import { HTTP_FAILOVER } from './http-failover.js';
import {
  type HttpReport,
  type HttpRun,
  type ScenarioReport,
  reportScenario,
} from './http-report.js';
import { type HttpScenario, type Side, scenariosOf } from './http-scenarios.js';
import { HTTP_FULL, HTTP_SMOKE, type HttpSetup, openSetup } from './http-setup.js';

export type HttpBenchOptions = {
  readonly isSmoke: boolean;
  readonly size: Pick<IdlePolicy, 'isIdleRequired'>;
  /** Null selects the default. */
  readonly rounds: number | null;
  readonly directory: string | undefined;
};

export async function runHttpBench(options: HttpBenchOptions): Promise<HttpReport> {
  const { isSmoke, rounds, directory } = options;
  const base = isSmoke ? HTTP_SMOKE : HTTP_FULL;
  const size = {
    ...base,
    rounds: rounds ?? base.rounds,
    isIdleRequired: options.size.isIdleRequired,
  };
  const startedAt = new Date().toISOString();
  touchMemory(size.touchBytes);
  const setup = await openSetup(size, directory);
  const scenarios = [...scenariosOf(size), HTTP_FAILOVER];
  const runs = scenarios.map((): HttpRun[] => []);
  if (size.settleMs > 0) await settle(setup, scenariosOf(size), runs);
  for (let round = 1; round <= size.rounds; round++) {
    for (const [i, scenario] of scenarios.entries()) {
      for (const side of sidesOf(scenario, setup, round)) {
        runs[i]?.push(await runOnce(setup, scenario, side, round));
      }
    }
  }
  const reports = scenarios.map((scenario, i) => reportOf(scenario, setup, runs[i] ?? []));
  await setup.close();
  const { bare, nginx } = setup;
  return {
    id: 'W10',
    size: isSmoke ? 'smoke' : 'full',
    startedAt,
    machine: describeMachine(),
    settings: settingsOf(size),
    systems: {
      lograft: lograftPeer.label,
      'node:http': bare.label,
      ...(nginx === null ? {} : { nginx: nginx.label }),
    },
    scenarios: reports,
    isValid: reports.every(({ isValid }) => isValid),
  };
}

/** Warm-up, reported as round 0 only if it fails. */
async function settle(
  setup: HttpSetup,
  scenarios: readonly HttpScenario[],
  runs: readonly HttpRun[][],
): Promise<void> {
  const size = { ...setup.size, warmupMs: 0, measureMs: setup.size.settleMs };
  for (const [i, scenario] of scenarios.entries()) {
    for (const side of sidesOf(scenario, setup, 1)) {
      const run = await runOnce({ ...setup, size }, scenario, side, 0);
      if (run.faults.length > 0) runs[i]?.push(run);
    }
  }
}

/** The order alternates between rounds. */
function sidesOf({ peer }: HttpScenario, { nginx }: HttpSetup, round: number): readonly Side[] {
  if (peer === null || (peer === 'nginx' && nginx === null)) return ['lograft'];
  return round % 2 === 1 ? ['lograft', 'peer'] : ['peer', 'lograft'];
}

async function runOnce(
  setup: HttpSetup,
  scenario: HttpScenario,
  side: Side,
  round: number,
): Promise<HttpRun> {
  const outcome = await runWhenIdle(setup.size, () => scenario.run(setup, side));
  const name = side === 'peer' ? scenario.peer : side;
  console.error(
    `http round ${round}, ${scenario.id}, ${name}: ${formatRun(scenario.metrics, outcome)}`,
  );
  return { side, round, ...outcome };
}

function reportOf(
  scenario: HttpScenario,
  { bare, nginx, nginxMissing }: HttpSetup,
  runs: readonly HttpRun[],
): ScenarioReport {
  if (scenario.peer === null) return reportScenario(scenario, null, null, runs);
  if (scenario.peer === 'node:http') return reportScenario(scenario, bare.label, null, runs);
  const skipped = nginx === null ? nginxMissing : null;
  return reportScenario(scenario, nginx?.label ?? 'nginx', skipped, runs);
}
