/** Measures a thread's event loop delay and, from the first scrape on, its GC pauses. */
import type { NodeGCPerformanceDetail, PerformanceEntry } from 'node:perf_hooks';
import { GC_KINDS, type ShardCounters } from './shard-counters.js';

/**
 * V8's GC type flags; two of them are minor collections. They are hard-coded because loading the
 * module that exports them costs memory even on a node that is never scraped.
 */
export const GC_KIND_BITS: ReadonlyMap<number, (typeof GC_KINDS)[number]> = new Map([
  [1, 'minor'],
  [2, 'minor'],
  [4, 'major'],
  [8, 'incremental'],
  [16, 'weakcb'],
]);

export class LoopMeter {
  readonly #counters: ShardCounters;
  #observer: InstanceType<typeof PerformanceObserver> | null = null;

  constructor(counters: ShardCounters) {
    this.#counters = counters;
  }

  /** Records how late the tick timer fired. */
  recordDelay(lateMs: number): void {
    // Timers are rounded to whole milliseconds, so it may be a little early.
    this.#counters.observe('loopDelays', 0, Math.max(0, lateMs));
  }

  /** Starts counting garbage collections. Idempotent. */
  watchGc(): void {
    if (this.#observer !== null) return;
    this.#observer = new PerformanceObserver((list) => {
      for (const entry of list.getEntries()) {
        const { duration, detail } = entry as PerformanceEntry & {
          detail?: NodeGCPerformanceDetail;
        };
        const kind = GC_KIND_BITS.get(detail?.kind ?? 0);
        if (kind === undefined) continue;
        const index = GC_KINDS.indexOf(kind);
        this.#counters.add('gcPauses', index);
        this.#counters.add('gcMs', index, duration);
      }
    });
    this.#observer.observe({ entryTypes: ['gc'] });
  }
}
