/**
 * The recent end-to-end latency of a subscription: from a message's timestamp or due time to its
 * ack. The histogram is sparse, because a node may dispatch thousands of subscriptions. Pure.
 */
import type { WallMs } from '../base/units.js';
import type { LatencySummary } from './audit-types.js';

const LATENCY_WINDOW_MS = 300_000;
/** A bucket is 9 % wider than the one before. */
const BUCKETS_PER_OCTAVE = 8;

export type LatencyCounts = {
  readonly buckets: readonly (readonly [bucket: number, count: number])[];
  readonly maxMs: number;
};

type Window = { readonly index: number; readonly counts: Map<number, number>; maxMs: number };

/** Holds the acks of the current window and the one before. */
export class AckLatency {
  #current: Window | null = null;
  #previous: Window | null = null;

  record(latencyMs: number, count: number, nowMs: WallMs): void {
    const index = Math.floor(nowMs / LATENCY_WINDOW_MS);
    if (this.#current?.index !== index) {
      this.#previous = this.#current;
      this.#current = { index, counts: new Map(), maxMs: 0 };
    }
    const window = this.#current;
    // A producer's clock may be ahead.
    const ms = Math.max(0, latencyMs);
    const bucket = Math.round(Math.log2(ms + 1) * BUCKETS_PER_OCTAVE);
    window.counts.set(bucket, (window.counts.get(bucket) ?? 0) + count);
    window.maxMs = Math.max(window.maxMs, ms);
  }

  recent(nowMs: WallMs): LatencyCounts {
    const index = Math.floor(nowMs / LATENCY_WINDOW_MS);
    const windows = [this.#previous, this.#current].flatMap((window) =>
      window !== null && window.index >= index - 1 ? [window] : [],
    );
    return {
      buckets: windows.flatMap(({ counts }) => [...counts]),
      maxMs: Math.max(0, ...windows.map(({ maxMs }) => maxMs)),
    };
  }
}

/** Null without acks. */
export function summarizeLatency(parts: readonly LatencyCounts[]): LatencySummary | null {
  const buckets = parts.flatMap((part) => part.buckets).sort(([a], [b]) => a - b);
  const count = buckets.reduce((sum, [, acks]) => sum + acks, 0);
  if (count === 0) return null;
  const maxMs = Math.round(parts.reduce((max, part) => Math.max(max, part.maxMs), 0));
  const quantile = (fraction: number): number => {
    let left = Math.ceil(count * fraction);
    for (const [bucket, acks] of buckets) {
      left -= acks;
      if (left <= 0) return Math.min(maxMs, Math.round(2 ** (bucket / BUCKETS_PER_OCTAVE) - 1));
    }
    return maxMs;
  };
  return { count, p50Ms: quantile(0.5), p99Ms: quantile(0.99), maxMs };
}
