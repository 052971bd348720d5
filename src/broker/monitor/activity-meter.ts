/**
 * A node's recent throughput and latency. Once a second it copies the counters that all threads
 * keep in shared memory, and a sample is the difference to the copy before last. Main thread.
 */
import type { Clock } from '../../base/clock.js';
import type { MonotonicMs } from '../../base/units.js';
import {
  BUCKETS_MS,
  type HistogramField,
  HTTP_KINDS,
  type ShardCounters,
} from '../../observability/shard-counters.js';
import { apiIndex } from '../../protocol/kafka/api-keys.js';
import { produceApi } from '../../protocol/kafka/messages/produce.js';
import type { Activity, Latency, Traffic } from '../../service/cluster/cluster-types.js';

const INTERVAL_MS = 1_000;
const NO_BUCKETS: Buckets = new Array<number>(BUCKETS_MS.length + 1).fill(0);

type Buckets = readonly number[];

/** Unlike percentiles, the buckets of several nodes can be added. */
export type ActivitySample = Pick<Activity, 'totals' | 'perSecond'> & {
  readonly commitBuckets: Buckets;
  readonly produceBuckets: Buckets;
};

type Reading = Omit<ActivitySample, 'perSecond'> & { readonly atMs: MonotonicMs };

export class ActivityMeter {
  readonly #clock: Clock;
  readonly #threads: readonly ShardCounters[];
  #older: Reading;
  #newer: Reading;

  constructor(clock: Clock, threads: readonly ShardCounters[]) {
    this.#clock = clock;
    this.#threads = threads;
    this.#older = this.#read();
    this.#newer = this.#older;
  }

  tick(): void {
    if (this.#clock.monotonicMs() - this.#newer.atMs < INTERVAL_MS) return;
    this.#older = this.#newer;
    this.#newer = this.#read();
  }

  sample(): ActivitySample {
    const [now, before] = [this.#read(), this.#older];
    const seconds = Math.max(INTERVAL_MS, now.atMs - before.atMs) / 1_000;
    const since = (name: 'commitBuckets' | 'produceBuckets') =>
      now[name].map((count, i) => count - (before[name][i] as number));
    return {
      totals: now.totals,
      // A reading may overlap with a thread that moves the counts of a deleted topic.
      perSecond: trafficOf((name) =>
        Math.max(0, Math.round((now.totals[name] - before.totals[name]) / seconds)),
      ),
      commitBuckets: since('commitBuckets'),
      produceBuckets: since('produceBuckets'),
    };
  }

  #read(): Reading {
    const buckets = (field: HistogramField, index: number) =>
      this.#threads.map((counters) => counters.histogram(field, index).buckets);
    return {
      atMs: this.#clock.monotonicMs(),
      totals: sumTraffic(this.#threads.map((counters) => counters.totalTraffic())),
      commitBuckets: sumBuckets(buckets('commits', 0)),
      produceBuckets: sumBuckets([
        ...buckets('kafkaRequests', apiIndex(produceApi)),
        ...buckets('httpRequests', HTTP_KINDS.indexOf('produce')),
      ]),
    };
  }
}

/** The combined activity of some nodes. */
export function activityOf(samples: readonly ActivitySample[]): Activity {
  return {
    totals: sumTraffic(samples.map(({ totals }) => totals)),
    perSecond: sumTraffic(samples.map(({ perSecond }) => perSecond)),
    commitLatency: latencyOf(sumBuckets(samples.map(({ commitBuckets }) => commitBuckets))),
    produceLatency: latencyOf(sumBuckets(samples.map(({ produceBuckets }) => produceBuckets))),
  };
}

function trafficOf(countOf: (name: keyof Traffic) => number): Traffic {
  return {
    bytesIn: countOf('bytesIn'),
    recordsIn: countOf('recordsIn'),
    bytesOut: countOf('bytesOut'),
    recordsOut: countOf('recordsOut'),
  };
}

function sumTraffic(all: readonly Traffic[]): Traffic {
  return trafficOf((name) => all.reduce((sum, traffic) => sum + traffic[name], 0));
}

function sumBuckets(all: readonly Buckets[]): Buckets {
  return all.reduce((a, b) => a.map((count, i) => count + (b[i] as number)), NO_BUCKETS);
}

function latencyOf(buckets: Buckets): Latency | null {
  const count = buckets.reduce((a, b) => a + b);
  if (count === 0) return null;
  return { p50Ms: valueAt(buckets, 0.5 * count), p99Ms: valueAt(buckets, 0.99 * count) };
}

/** Interpolates within the bucket. The overflow bucket yields the highest bound. */
function valueAt(buckets: Buckets, rank: number): number {
  let [below, lowerMs] = [0, 0];
  for (const [i, upperMs] of BUCKETS_MS.entries()) {
    const count = buckets[i] as number;
    if (below + count >= rank) {
      return Math.round(1_000 * (lowerMs + ((upperMs - lowerMs) * (rank - below)) / count)) / 1_000;
    }
    below += count;
    lowerMs = upperMs;
  }
  return lowerMs;
}
