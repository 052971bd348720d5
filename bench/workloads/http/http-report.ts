/** Aggregates and formats the runs of the HTTP scenarios. Pure. */
import { type Spread, ratioOf, spreadOfValues } from '../../reporting/report.js';
import { formatNumber, formatSpread, line, rowName } from '../../reporting/table.js';
import type { Metric, RunOutcome } from '../workload.js';
import type { HttpScenario, Side } from './http-scenarios.js';

export type HttpRun = RunOutcome & {
  readonly side: Side;
  readonly round: number;
  /** Share of the machine's CPU time that was idle just before the run. */
  readonly idleBefore: number;
};

export type HttpRow = Metric & {
  readonly lograft: Spread | null;
  readonly peer: Spread | null;
  /** lograft / peer, of the medians. */
  readonly ratio: number | null;
};

export type ScenarioReport = {
  readonly id: string;
  readonly title: string;
  /** Null if the scenario has no peer. */
  readonly peer: string | null;
  /** Why the peer was skipped. */
  readonly skipped: string | null;
  readonly isValid: boolean;
  readonly rows: readonly HttpRow[];
  readonly runs: readonly HttpRun[];
};

export type HttpReport = {
  readonly id: 'W10';
  readonly size: 'smoke' | 'full';
  readonly startedAt: string;
  readonly machine: Readonly<Record<string, string | number>>;
  readonly settings: Readonly<Record<string, string | number>>;
  readonly systems: Readonly<Record<string, string>>;
  readonly scenarios: readonly ScenarioReport[];
  readonly isValid: boolean;
};

/** Invalid runs are listed but excluded from the figures. */
export function reportScenario(
  { id, title, metrics }: Pick<HttpScenario, 'id' | 'title' | 'metrics'>,
  peer: string | null,
  skipped: string | null,
  runs: readonly HttpRun[],
): ScenarioReport {
  const valuesOf = (side: Side, name: string): number[] =>
    runs
      .filter((run) => run.side === side && run.faults.length === 0)
      .flatMap(({ values }) => values[name] ?? []);
  const rows = metrics.map((metric) => {
    const lograft = spreadOfValues(valuesOf('lograft', metric.name));
    const beside = spreadOfValues(valuesOf('peer', metric.name));
    return { ...metric, lograft, peer: beside, ratio: ratioOf(lograft, beside) };
  });
  const isValid = runs.length > 0 && runs.every(({ faults }) => faults.length === 0);
  return { id, title, peer, skipped, isValid, rows, runs };
}

export function formatHttpReport(report: HttpReport): string {
  const machine = Object.entries(report.machine).map(([name, value]) => `${name} ${value}`);
  return [
    `${Object.values(report.systems).join(' beside ')}, ${report.size} size, ${report.startedAt}`,
    machine.join(', '),
    'median (range) of alternating runs; ratio is lograft / its peer',
    '',
    ...report.scenarios.flatMap(formatScenario),
    '',
  ].join('\n');
}

function formatScenario({ title, peer, skipped, rows, runs }: ScenarioReport): string[] {
  const idle = runs.map(({ idleBefore }) => Math.round(idleBefore * 100));
  const hasPeer = peer !== null && skipped === null;
  return [
    `http: ${title}`,
    ...(skipped === null ? [] : [`  ${skipped}`]),
    `  CPU idle before the runs: ${idle.join(', ')} %`,
    line(['', 'lograft', ...(hasPeer ? [peer, 'ratio'] : [])]),
    ...rows.map((row) => {
      const beside = hasPeer ? [formatSpread(row.peer)] : [];
      const ratio = row.ratio === null ? [] : [`${formatNumber(row.ratio)} ×`];
      return line([rowName(row), formatSpread(row.lograft), ...beside, ...ratio]);
    }),
    ...runs.flatMap(({ side, round, faults }) =>
      faults.map((fault) => `  INVALID: ${side}, round ${round}: ${fault}`),
    ),
    '',
  ];
}
