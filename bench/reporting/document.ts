/** Formats stored results as the tables of docs/benchmarks.md, one per date and setup. Pure. */
import type { HttpReport } from '../workloads/http/http-report.js';
import type { Report, Row, Spread, WorkloadReport } from './report.js';
import { formatNumber, rowName } from './table.js';

/** A stored report. Each holds one workload. */
export type Result = Report | HttpReport;

const JAVA_LOAD_METRICS = [
  'records',
  'broker CPU per message',
  'RSS of the largest node',
  'RSS without mapped files',
];

/** The page shows each workload's first metric, unless others are listed here. */
const SHOWN_METRICS: Readonly<Record<string, readonly string[]>> = {
  latency: ['p50', 'p99'],
  'latency-synced': ['p50', 'p99'],
  'latency-nats': ['p50', 'p99'],
  startup: ['start', 'RSS of the largest node'],
  'idle-partitions-10000': ['share of the baseline rate', 'RSS of the largest node'],
  'idle-restart-10000': ['restart, until in sync', 'RSS of the largest node'],
  'unauthenticated-1000': ['longest time to close', 'extra RSS at the peak'],
  'failover-repeated': ['median pause', 'p99 pause'],
  'librdkafka-lz4': ['throughput', 'broker CPU per GB'],
  'librdkafka-zstd': ['throughput', 'broker CPU per GB'],
  'produce-64k-synced': ['throughput', 'p99'],
  'share-group': ['records', 'broker CPU per GB'],
  'amqp-1': ['confirmed and consumed', 'broker CPU per message', 'RSS of the largest node'],
  'amqp-100': ['confirmed and consumed', 'broker CPU per message', 'RSS of the largest node'],
  'amqp-latency': ['confirm p50', 'confirm p99', 'delivery p50', 'delivery p99'],
  'rocketmq-1': JAVA_LOAD_METRICS,
  'rocketmq-3': JAVA_LOAD_METRICS,
  jms: JAVA_LOAD_METRICS,
  mqtt: ['records', 'broker CPU per message', 'p99'],
  'queue-deep': ['messages', 'largest RSS', 'failover'].flatMap((name) => [
    `${name} when empty`,
    `${name} when deep`,
  ]),
  'queue-lateness': ['least lateness', 'p50 lateness', 'p99 lateness'],
  'queue-dispatcher-kill': ['redeliveries', 'messages held', 'failover'],
};
const SHOWN_HTTP = ['produce-100x1', 'synced-100', 'ndjson', 'records', 'stream'];
const HEAD = ['Workload', 'Metric', 'lograft', 'Peer', 'Ratio'];

export function formatResults(results: readonly Result[]): string {
  const tables = new Map<string, string[][]>();
  for (const result of [...results].sort((a, b) => b.startedAt.localeCompare(a.startedAt))) {
    const rows =
      'scenarios' in result
        ? httpRows(result)
        : result.workloads.flatMap((workload) => workloadRows(workload, result));
    const caption = captionOf(result);
    tables.set(caption, [...(tables.get(caption) ?? []), ...rows]);
  }
  return [...tables]
    .map(([caption, rows]) =>
      [caption, '', ...[HEAD, HEAD.map(() => '---'), ...rows].map(tableRow)].join('\n'),
    )
    .join('\n\n');
}

function captionOf({ startedAt, systems, machine, settings }: Result): string {
  const list = (values: object) =>
    Object.entries(values)
      .map((entry) => entry.join(' '))
      .join(', ');
  const heading = `### ${startedAt.slice(0, 10)}, ${systems.lograft}`;
  return `${heading}\n\n${list(machine)};\n${list(settings)}.`;
}

function workloadRows(workload: WorkloadReport, { systems }: Report): string[][] {
  const { name, title, durability, rows, runs, warmUps, beside } = workload;
  const unsteady = Object.entries(warmUps).flatMap(([system, { isSteady }]) =>
    isSteady ? [] : [`**${system} unsteady**`],
  );
  const label = [`\`${name}\`: ${title} (${durability})`, ...unsteady, ...invalidNote(runs)];
  return rows
    .filter((row, i) => SHOWN_METRICS[name]?.includes(row.name) ?? i === 0)
    .map((row, i) => cells(i === 0 ? label.join('; ') : '', row, systems[beside] ?? beside));
}

function httpRows({ scenarios }: HttpReport): string[][] {
  return scenarios.flatMap(({ id, title, peer, runs, rows: [row] }) => {
    if (row === undefined || !SHOWN_HTTP.includes(id)) return [];
    const label = [`\`http\`: ${title}`, ...invalidNote(runs)].join('; ');
    return [cells(label, { ...row, beside: row.peer }, peer ?? '')];
  });
}

function invalidNote(runs: readonly { readonly faults: readonly string[] }[]): string[] {
  const count = runs.filter(({ faults }) => faults.length > 0).length;
  return count === 0 ? [] : [`**${count} of ${runs.length} runs invalid**`];
}

function cells(label: string, row: Row, peer: string): string[] {
  const { lograft, beside, ratio } = row;
  return [
    label,
    rowName(row),
    lograft === null ? '' : spreadText(lograft),
    beside === null ? '' : `${peer}: ${spreadText(beside)}`,
    ratio === null ? '' : `${formatNumber(ratio)} ×`,
  ];
}

function spreadText({ median, min, max }: Spread): string {
  const range = min === max ? '' : ` (${formatNumber(min)}–${formatNumber(max)})`;
  return formatNumber(median) + range;
}

function tableRow(row: readonly string[]): string {
  return `| ${row.map((text) => text.replaceAll('|', '\\|')).join(' | ')} |`;
}
