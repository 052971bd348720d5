/** Derives a reader's rates, trend and findings from its samples. Pure. */
import type { Backlog, Diagnosis, Finding, Reader, Severity, Trend } from './backlog-views.js';
import { consumerFindings } from './consumer-findings.js';
import type { Evidence } from './evidence.js';
import { lossFindings } from './loss-findings.js';
import { maxBy, type Progress, progressOf, sumOf } from './progress.js';
import type { Sample } from './sample.js';

/** Rates that differ by less than this part are equal within the error of sampling. */
const RATE_TOLERANCE = 0.1;
const RANKS: Readonly<Record<Severity, number>> = { critical: 0, warning: 1, info: 2 };

/** Samples are oldest first, and there is at least one. */
export function diagnose(reader: Reader, samples: readonly Sample[]): Diagnosis {
  const first = samples[0] as Sample;
  const latest = samples.at(-1) as Sample;
  const partitions = progressOf(reader.kind, samples);
  const late = partitions.filter(({ status }) => status !== 'ok');
  const spanMs = latest.atMs - first.atMs;
  const evidence: Evidence = {
    reader,
    first,
    latest,
    spanMs,
    partitions,
    late,
    backlog: sumOf(partitions, (it) => it.backlog),
    waitMs: maxBy(partitions, (it) => it.waitMs)?.waitMs ?? 0,
    ...(partitions.length === 0 && latest.unavailableCount > 0
      ? { trend: 'unavailable', drainMs: null }
      : trendOf(late)),
  };
  const consumers = consumerFindings(evidence);
  const isAbandoned = consumers.some(({ kind }) => ABANDONED.includes(kind));
  const rateOf = (valueIn: (it: Progress) => number): number | null =>
    spanMs === 0 || partitions.length === 0 ? null : sumOf(partitions, valueIn);
  const isTimer = latest.subscription?.isTimer === true && consumers.length === 0;
  return {
    backlog: evidence.backlog,
    waitMs: partitions.some(({ waiting }) => waiting > 0) ? Math.round(evidence.waitMs) : null,
    arrivalRate: rateOf((it) => it.arrivalRate),
    consumptionRate: rateOf((it) => it.consumptionRate),
    trend: isAbandoned ? 'stalled' : isTimer ? 'ok' : evidence.trend,
    drainMs: isAbandoned || isTimer ? null : evidence.drainMs,
    findings: [...lossFindings(evidence), ...consumers].sort((a, b) => rankOf(a) - rankOf(b)),
  };
}

const ABANDONED: readonly Finding['kind'][] = ['paused', 'no-consumers', 'dead-letters'];

export function worstFirst(a: Backlog, b: Backlog): number {
  return (
    rankOf(a.findings[0]) - rankOf(b.findings[0]) ||
    Number(a.trend === 'ok') - Number(b.trend === 'ok') ||
    b.backlog - a.backlog ||
    (`${a.topic} ${a.name}` < `${b.topic} ${b.name}` ? -1 : 1)
  );
}

function rankOf(finding: Finding | undefined): number {
  return finding === undefined ? RANKS.info + 1 : RANKS[finding.severity];
}

/** Only late partitions count: the spare capacity of the others does not drain them. */
function trendOf(late: readonly Progress[]): { trend: Trend; drainMs: number | null } {
  const judged = late.filter(({ status }) => status !== 'measuring');
  if (judged.length === 0) return { trend: late.length > 0 ? 'measuring' : 'ok', drainMs: null };
  const arrivalRate = sumOf(judged, (it) => it.arrivalRate);
  const consumptionRate = sumOf(judged, (it) => it.consumptionRate);
  if (judged.every(({ status }) => status === 'stalled'))
    return { trend: 'stalled', drainMs: null };
  if (arrivalRate > consumptionRate * (1 + RATE_TOLERANCE)) {
    return { trend: 'growing', drainMs: null };
  }
  if (consumptionRate <= arrivalRate * (1 + RATE_TOLERANCE)) {
    return { trend: 'steady', drainMs: null };
  }
  const drainMs = (sumOf(judged, (it) => it.backlog) * 1_000) / (consumptionRate - arrivalRate);
  return { trend: 'draining', drainMs: Math.round(drainMs) };
}
