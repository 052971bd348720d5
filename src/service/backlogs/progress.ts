/**
 * Judges from a reader's samples whether each partition is consumed in time. Pure.
 *
 * The size of a backlog says little, because a healthy group commits only every few seconds and
 * its lag saws up and down. What counts is how long the oldest record has waited.
 */
import type { Reader } from './backlog-views.js';
import type { PartitionSample, Sample } from './sample.js';

/** The samples that a diagnosis needs. */
export const WINDOW_MS = 90_000;
const RATE_WINDOW_MS = 30_000;
/** Kafka's clients commit every 5 s by default. */
const COMMIT_INTERVAL_MS = 6_500;

/**
 * A partition is behind once a record has waited `behindMs`, and stalled after `stalledMs`, which
 * outlasts Kafka Connect's commit interval. Rates need samples that span `observedMs`.
 */
export const PATIENCE = {
  group: { behindMs: 15_000, stalledMs: 65_000, observedMs: 11_000 },
  subscription: { behindMs: 10_000, stalledMs: 30_000, observedMs: 2_500 },
} as const;

export type Progress = PartitionSample & {
  readonly partition: number;
  readonly status: 'ok' | 'measuring' | 'behind' | 'stalled';
  readonly waitMs: number;
  /** For how long the samples show no consumption. */
  readonly idleMs: number;
  readonly arrivalRate: number;
  readonly consumptionRate: number;
};

type Point = PartitionSample & { readonly atMs: number };

/** For each partition of the last sample. Samples are oldest first. */
export function progressOf(kind: Reader['kind'], samples: readonly Sample[]): Progress[] {
  return Array.from(samples.at(-1)?.partitions ?? [], ([partition, latest]) => {
    const points: Point[] = [];
    for (const { atMs, partitions } of samples) {
      const point = partitions.get(partition);
      // Counters go back with a seek or a lost tail, and earlier points then say nothing.
      if (point && point.consumed < (points.at(-1)?.consumed ?? 0)) points.length = 0;
      if (point) points.push({ ...point, atMs });
    }
    return { ...latest, partition, ...judge(kind, points), ...ratesOf(kind, points) };
  });
}

function judge(kind: Reader['kind'], points: readonly Point[]) {
  const { behindMs, stalledMs, observedMs } = PATIENCE[kind];
  const now = points.at(-1) as Point;
  const movedAt = points.findIndex(({ consumed }) => consumed === now.consumed);
  const idleMs = now.atMs - (points[movedAt] as Point).atMs;
  const waitMs = waitOf(points);
  const statusOf = (): Progress['status'] => {
    if (waitMs < behindMs) return 'ok';
    if (kind === 'group' && waitMs < stalledMs && movedAt > 0) {
      // Its last commit caught up. That may have been right after the sample before it.
      const gapMs = (points[movedAt] as Point).atMs - (points[movedAt - 1] as Point).atMs;
      if (waitOf(points.slice(0, movedAt + 1)) - gapMs < behindMs) return 'ok';
    }
    if (now.atMs - (points[0] as Point).atMs < observedMs) return 'measuring';
    if (movedAt === 0) return waitMs < stalledMs ? 'measuring' : 'stalled';
    return idleMs < stalledMs ? 'behind' : 'stalled';
  };
  return { status: statusOf(), waitMs, idleMs };
}

/** The samples bound the time that the timestamp gives, in case that is not the time of arrival. */
function waitOf(points: readonly Point[]): number {
  const now = points.at(-1) as Point;
  if (now.waiting === 0) return 0;
  const servedCount = now.arrived - now.waiting;
  const at = points.findLastIndex(({ arrived }) => arrived <= servedCount);
  const atMostMs = now.atMs - (points[at]?.atMs ?? -Infinity);
  const atLeastMs = now.atMs - (points[at + 1] as Point).atMs;
  return Math.min(atMostMs, Math.max(atLeastMs, now.ageMs ?? 0));
}

function ratesOf(kind: Reader['kind'], all: readonly Point[]) {
  const last = all.at(-1) as Point;
  const points = all.filter(
    ({ atMs }, i) => atMs >= last.atMs - RATE_WINDOW_MS || i === all.length - 2,
  );
  const first = points[0] as Point;
  // Measuring from commit to commit keeps a group's rate from depending on where the window ends.
  const commits = points.filter(({ consumed }, i) => consumed > (points[i - 1] ?? first).consumed);
  const [from = first, to = last] = [commits[0], commits.at(-1)];
  const isRegular =
    kind === 'group' &&
    commits.length > 1 &&
    Math.max(from.atMs - first.atMs, last.atMs - to.atMs) <= COMMIT_INTERVAL_MS;
  return {
    arrivalRate: rateOf('arrived', first, last),
    consumptionRate: isRegular ? rateOf('consumed', from, to) : rateOf('consumed', first, last),
  };
}

function rateOf(counter: 'arrived' | 'consumed', from: Point, to: Point): number {
  if (to.atMs === from.atMs) return 0;
  return (Math.max(0, to[counter] - from[counter]) * 1_000) / (to.atMs - from.atMs);
}

export function sumOf<T>(items: readonly T[], valueIn: (item: T) => number): number {
  return items.reduce((sum, item) => sum + valueIn(item), 0);
}

export function maxBy<T>(items: readonly T[], valueIn: (item: T) => number): T | undefined {
  let best: T | undefined;
  for (const item of items) if (best === undefined || valueIn(item) > valueIn(best)) best = item;
  return best;
}
