/** The workload interface and run sizes. Smoke and full runs use the same workload code. */
import type { PeerName } from '../reporting/report.js';
import type { Durability, System } from '../peers/system.js';
import type { IdlePolicy } from '../machine/idle.js';
import type { WarmUpLimits } from './warm-up.js';
import type { JobResult, Window } from '#src/loadgen/jobs.js';

/** A JVM needs far longer than the other systems, especially for its first workload. */
type WarmUpPlan =
  | { readonly fixedMs: number }
  | {
      readonly sliceMs: number;
      readonly coldJvm: WarmUpLimits;
      readonly jvm: WarmUpLimits;
      readonly other: WarmUpLimits;
    };

export type Size = IdlePolicy & {
  readonly rounds: number;
  readonly warmUpPlan: WarmUpPlan | null;
  /** Unmeasured lead-in before each run's window. */
  readonly warmupMs: number;
  readonly measureMs: number;
  /** Window of `produce-sustained`. */
  readonly sustainedMs: number;
  /** Backlog of the fetch workloads. */
  readonly backlogBytes: number;
  /** Messages that wait in `queue-deep`. */
  readonly queueDepth: number;
  /** Caps the partition count of every topic. */
  readonly partitionsMax: number;
  /** How long a new cluster is left alone before its memory is read. */
  readonly idleMs: number;
  /** How long load goes on after a kill, at least. */
  readonly afterKillMs: number;
  /** Kills in `failover-repeated`. */
  readonly kills: number;
  /** Touched before the first run: memory that a virtual machine never used is slow. */
  readonly touchBytes: number;
};

const MIB = 2 ** 20;

export const SMOKE: Size = {
  rounds: 1,
  warmUpPlan: null,
  isIdleRequired: false,
  warmupMs: 100,
  measureMs: 300,
  sustainedMs: 600,
  backlogBytes: 8 * MIB,
  queueDepth: 50_000,
  partitionsMax: 12,
  idleMs: 200,
  afterKillMs: 500,
  kills: 2,
  watchMs: 50,
  isDiskSettled: false,
  touchBytes: 0,
};

export const FULL: Size = {
  rounds: 3,
  warmUpPlan: {
    sliceMs: 5_000,
    coldJvm: { minMs: 180_000, maxMs: 360_000 },
    jvm: { minMs: 30_000, maxMs: 120_000 },
    other: { minMs: 20_000, maxMs: 60_000 },
  },
  isIdleRequired: true,
  warmupMs: 2_000,
  measureMs: 8_000,
  sustainedMs: 60_000,
  backlogBytes: 1_200 * MIB,
  queueDepth: 10_000_000,
  partitionsMax: 10_000,
  idleMs: 10_000,
  afterKillMs: 3_000,
  kills: 50,
  watchMs: 1_000,
  isDiskSettled: true,
  touchBytes: 8_192 * MIB,
};

/** Short runs for four workloads. The warm-up may take as long as in a full run. */
export const HEADLINE: Size = {
  ...FULL,
  warmUpPlan: {
    sliceMs: 3_000,
    coldJvm: { minMs: 90_000, maxMs: 360_000 },
    jvm: { minMs: 20_000, maxMs: 120_000 },
    other: { minMs: 12_000, maxMs: 60_000 },
  },
  warmupMs: 500,
  measureMs: 3_000,
  watchMs: 500,
};

/** For two builds of lograft: both get the same warm-up and go first equally often. */
export const COMPARISON: Size = {
  ...FULL,
  rounds: 4,
  warmUpPlan: { fixedMs: 5_000 },
  warmupMs: 200,
  measureMs: 1_500,
  watchMs: 200,
  isDiskSettled: false,
  touchBytes: 1_024 * MIB,
};

export type Metric = {
  readonly name: string;
  readonly unit: string;
  readonly better: 'higher' | 'lower';
};

/** Metric name → value of one run. */
export type Values = Readonly<Record<string, number>>;

export type RunOutcome = {
  readonly values: Values;
  /** Why the run does not count; empty when it does. */
  readonly faults: readonly string[];
};

/** A workload made ready on one system. */
export type Prepared = {
  run(): Promise<RunOutcome>;
  /** Applies the load for warm-up. Absent if the workload measures no rate. */
  readonly warm?: (ms: number) => Promise<RunOutcome>;
  /** Raises the shortest warm-up, up to the longest that the size allows. */
  readonly warmUpMsMin?: number;
  /** Set if the load runs on a cluster of its own, whose JVM is still cold. */
  readonly system?: System;
  /** Removes what was prepared. */
  close(): Promise<void>;
};

export type Workload = {
  readonly name: string;
  /** Alias for a group of workloads, such as W2. */
  readonly id: string;
  /** Alias for this workload, such as W2-64k. */
  readonly key: string;
  readonly title: string;
  readonly durability: Durability;
  readonly metrics: readonly Metric[];
  /** Its peer; default Kafka. */
  readonly beside?: PeerName;
  /** It runs without its peer. */
  readonly isAlone?: boolean;
  /** Caps the number of rounds. */
  readonly rounds?: number;
  /** Why this machine can not run it; null, or no such function, when it can. */
  missing?(): string | null;
  prepare(system: System, size: Size): Promise<Prepared>;
};

export function preparedLoad(
  run: (window: Window) => Promise<RunOutcome>,
  { warmupMs, measureMs }: Size,
  close: Prepared['close'],
): Prepared {
  return {
    run: () => run({ warmupMs, measureMs }),
    warm: (ms) => run({ warmupMs: 0, measureMs: ms }),
    close,
  };
}

export function meanOf(runs: readonly RunOutcome[], { name }: Metric): number {
  return runs.reduce((sum, { values }) => sum + (values[name] ?? Number.NaN), 0) / runs.length;
}

/** Faults of the generator as sentences. */
export function faultsOf(result: JobResult): string[] {
  return Object.entries(result.faults).map(([what, count]) => `${what} (${count})`);
}

/**
 * Checks that each log grew by its acknowledged count. Up to `refused` more records are allowed,
 * because a request that failed during a leader change may still have been written.
 */
export function countFaults(
  before: readonly number[],
  after: readonly number[],
  acknowledged: readonly number[],
  refused = 0,
): string[] {
  return acknowledged.flatMap((count, i) => {
    const grown = (after[i] ?? 0) - (before[i] ?? 0);
    return grown >= count && grown <= count + refused
      ? []
      : [`partition ${i}: ${count} acknowledged, the log grew by ${grown}`];
  });
}
