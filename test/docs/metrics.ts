/** Generated sections of docs/metrics.md, from the metric registry. */
import { METRIC_SECTIONS, type MetricShape } from '#src/observability/metric-table.js';
import {
  BUCKETS_MS,
  ELECTION_REASONS,
  GC_KINDS,
  HTTP_KINDS,
  REFUSALS,
  REPAIR_KINDS,
} from '#src/observability/shard-counters.js';
import { code, type Sections, table } from './markdown.js';

export function metricsSections(): Sections {
  const sections = Object.entries(METRIC_SECTIONS).map(([title, metrics]) => {
    const rows = Object.entries<MetricShape>(metrics).map(
      ([name, { type, labels, unit, help }]) => [code(name), type, code(...labels), unit, help],
    );
    return `## ${title}\n\n${table(['Metric', 'Type', 'Labels', 'Unit', 'Description'], rows)}`;
  });
  const labels = [
    ['`kind` of HTTP request', code(...HTTP_KINDS)],
    ['`kind` of garbage collection', code(...GC_KINDS)],
    ['`what` in `lograft_refused_total`', code(...REFUSALS)],
    ['`what` in `lograft_repairs_total`', code(...REPAIR_KINDS)],
    ['`reason` of an election', code(...ELECTION_REASONS)],
    ['`le` of every histogram, in seconds', BUCKETS_MS.map((ms) => ms / 1_000).join(', ')],
  ];
  return { metrics: sections.join('\n\n'), labels: table(['Label', 'Values'], labels) };
}
