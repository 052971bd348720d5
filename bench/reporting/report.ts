/** Aggregates runs into medians, ranges and ratios. Pure. */
import type { WarmUp } from '../workloads/warm-up.js';
import type { Metric, Values, Workload } from '../workloads/workload.js';

export type SystemName = 'lograft' | PeerName;
/** `baseline` is another checkout of lograft. */
export type PeerName =
  | 'kafka'
  | 'nats'
  | 'nsqd'
  | 'rabbitmq'
  | 'rocketmq'
  | 'activemq'
  | 'baseline';

export type Run = {
  readonly system: SystemName;
  readonly round: number;
  /** Share of the machine's CPU time that was idle just before the run. */
  readonly idleBefore: number;
  readonly values: Values;
  readonly faults: readonly string[];
};

export type Spread = { readonly median: number; readonly min: number; readonly max: number };

export type Row = Metric & {
  readonly lograft: Spread | null;
  /** Of the peer. */
  readonly beside: Spread | null;
  /** lograft / its peer, of the medians; null when one was not measured. */
  readonly ratio: number | null;
};

export type WorkloadReport = {
  readonly name: string;
  readonly id: string;
  readonly key: string;
  readonly title: string;
  readonly durability: string;
  readonly beside: PeerName;
  /** What an acknowledgement means on each side. */
  readonly acknowledged: Readonly<Partial<Record<SystemName, string>>>;
  readonly isValid: boolean;
  readonly warmUps: Readonly<Partial<Record<SystemName, WarmUp>>>;
  readonly rows: readonly Row[];
  readonly runs: readonly Run[];
};

export type Report = {
  readonly size: 'smoke' | 'full';
  readonly startedAt: string;
  readonly machine: Readonly<Record<string, string | number>>;
  /** How long and how often was measured. */
  readonly settings: Readonly<Record<string, string | number>>;
  readonly systems: Readonly<Partial<Record<SystemName, string>>>;
  readonly workloads: readonly WorkloadReport[];
  readonly isValid: boolean;
};

/** Invalid runs are listed but excluded from the figures. */
export function reportWorkload(
  workload: Pick<Workload, 'name' | 'id' | 'key' | 'title' | 'durability' | 'metrics' | 'beside'>,
  acknowledged: WorkloadReport['acknowledged'],
  runs: readonly Run[],
  warmUps: WorkloadReport['warmUps'] = {},
): WorkloadReport {
  const { name, id, key, title, durability, metrics, beside = 'kafka' } = workload;
  const isValid = runs.length > 0 && runs.every(({ faults }) => faults.length === 0);
  const rows = metrics.map((metric) => {
    const lograft = spreadOf(runs, 'lograft', metric.name);
    const other = spreadOf(runs, beside, metric.name);
    return { ...metric, lograft, beside: other, ratio: ratioOf(lograft, other) };
  });
  return { name, id, key, title, durability, beside, acknowledged, isValid, warmUps, rows, runs };
}

export function median(values: readonly number[]): number {
  const sorted = [...values].sort((a, b) => a - b);
  const middle = sorted.length >> 1;
  const upper = sorted[middle] as number;
  return sorted.length % 2 === 1 ? upper : ((sorted[middle - 1] as number) + upper) / 2;
}

function spreadOf(runs: readonly Run[], system: SystemName, metric: string): Spread | null {
  const values = runs
    .filter((run) => run.system === system && run.faults.length === 0)
    .flatMap((run) => run.values[metric] ?? []);
  return spreadOfValues(values);
}

export function spreadOfValues(values: readonly number[]): Spread | null {
  if (values.length === 0) return null;
  return { median: median(values), min: Math.min(...values), max: Math.max(...values) };
}

/** Ratio of the medians. Null if either is missing or the divisor is zero. */
export function ratioOf(one: Spread | null, other: Spread | null): number | null {
  return one === null || other === null || other.median === 0 ? null : one.median / other.median;
}
