/** Formats a report for the terminal. Pure. */
import type { Report, Row, Spread, SystemName, WorkloadReport } from './report.js';
import type { Metric, RunOutcome } from '../workloads/workload.js';

const NAME_COLUMNS = 40;
const CELL_COLUMNS = 28;
const PERCENT = 100;

export function formatReport(report: Report): string {
  const machine = Object.entries(report.machine).map(([name, value]) => `${name} ${value}`);
  const systems = Object.values(report.systems).join(' beside ');
  return [
    `${systems}, ${report.size} size, ${report.startedAt}`,
    machine.join(', '),
    'median (range) of alternating runs; ratio is lograft / its peer',
    '',
    ...report.workloads.flatMap(formatWorkload),
    '',
  ].join('\n');
}

function formatWorkload(report: WorkloadReport): string[] {
  const { name, warmUps, title, durability, acknowledged, rows, runs } = report;
  const meaning = Object.entries(acknowledged).map(([name, text]) => `  ${name} acks: ${text}`);
  const idle = runs
    .filter(({ round }) => round > 0)
    .map(({ idleBefore }) => Math.round(idleBefore * PERCENT));
  const systems = Object.keys(acknowledged) as SystemName[];
  const head = ['', ...systems, ...(systems.length > 1 ? ['ratio'] : [])];
  return [
    `${name}: ${title} (${durability})`,
    ...meaning,
    ...Object.entries(warmUps).map(
      ([system, { seconds, isSteady }]) =>
        `  ${system} was ${isSteady ? 'steady' : 'UNSTEADY'} after ${seconds} s of warm-up`,
    ),
    `  CPU idle before the runs: ${idle.join(', ')} %`,
    line(head),
    ...rows.map((row) => formatRow(row, systems)),
    ...runs.flatMap(({ system, round, faults }) =>
      faults.map((fault) => `  INVALID: ${system}, round ${round}: ${fault}`),
    ),
    '',
  ];
}

function formatRow(row: Row, systems: readonly SystemName[]): string {
  const cells = systems.map((name) => formatSpread(name === 'lograft' ? row.lograft : row.beside));
  const ratio = row.ratio === null ? '' : `${formatNumber(row.ratio)} ×`;
  return line([rowName(row), ...cells, ratio]);
}

export function rowName({ name, unit }: Metric): string {
  return unit === '' ? name : `${name}, ${unit}`;
}

export function formatSpread(spread: Spread | null): string {
  if (spread === null) return 'not measured';
  const { median, min, max } = spread;
  return `${formatNumber(median)} (${formatNumber(min)} to ${formatNumber(max)})`;
}

export function formatRun(metrics: readonly Metric[], { values, faults }: RunOutcome): string {
  const figures = metrics
    .filter(({ name }) => values[name] !== undefined)
    .map(({ name, unit }) => `${name} ${formatNumber(values[name] as number)} ${unit}`);
  return [...figures, ...faults.map((fault) => `INVALID: ${fault}`)].join(', ');
}

export function line(cells: readonly string[]): string {
  const [name = '', ...rest] = cells;
  const padded = rest.map((cell) => cell.padStart(CELL_COLUMNS));
  return `  ${name.padEnd(NAME_COLUMNS)}${padded.join('')}`.trimEnd();
}

/** About three significant digits. Integers are unchanged. */
export function formatNumber(value: number): string {
  if (Number.isInteger(value)) return String(value);
  if (value >= 100) return value.toFixed(0);
  if (value >= 10) return value.toFixed(1);
  return value.toFixed(2);
}
