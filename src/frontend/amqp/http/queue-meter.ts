/**
 * Measures queues on demand. The counters are replicated, so every node reports the same totals. A
 * rate is the growth of a counter since an earlier request to this node. Without a recent one, the
 * request takes two samples.
 */
import { mapInChunks } from '../../../base/map-in-chunks.js';
import type { Queue } from '../../../control/image/topology/topology-types.js';
import type { MainService } from '../../../service/service.js';
import type { QueueActivity } from '../../../service/topology/queue-activity.js';

const WINDOW_MS_MIN = 500;
/** Frequent requests average over at least this long, RabbitMQ's sampling interval. */
const WINDOW_MS = 5_000;
/** Covers a client that polls once a minute. */
const WINDOW_MS_MAX = 90_000;

/** RabbitMQ's names for the counters. */
const COUNTERS = {
  publish: 'published',
  deliver_get: 'delivered',
  redeliver: 'redelivered',
  ack: 'acked',
} as const;

type Sample = QueueActivity & { readonly atMs: number };
export type Reading = { readonly now: Sample; readonly before: Sample };

export class QueueMeter {
  /** At most two per queue, oldest first. An entry goes when the image drops its queue object. */
  readonly #samples = new WeakMap<Queue, Sample[]>();

  /** A queue that is unavailable or has been deleted has no reading. */
  async read(service: MainService, queues: readonly Queue[]): Promise<Map<Queue, Reading>> {
    const readings = new Map<Queue, Reading>();
    const measure = async (queue: Queue): Promise<void> => {
      const activity = await service.topology.activity(queue);
      if (activity === null) return void readings.delete(queue);
      readings.set(queue, this.#record(queue, { ...activity, atMs: service.clock.monotonicMs() }));
    };
    await mapInChunks(queues, measure);
    const unrated = [...readings].flatMap(([queue, { now, before }]) =>
      now.published > 0 && now.atMs - before.atMs < WINDOW_MS_MIN ? queue : [],
    );
    if (unrated.length > 0) {
      await new Promise<void>((resolve) => service.clock.after(WINDOW_MS_MIN, resolve));
      await mapInChunks(unrated, measure);
    }
    return readings;
  }

  #record(queue: Queue, now: Sample): Reading {
    const recent = (this.#samples.get(queue) ?? []).filter(
      ({ atMs }) => now.atMs - atMs <= WINDOW_MS_MAX,
    );
    if (recent.every(({ atMs }) => now.atMs - atMs >= WINDOW_MS)) recent.push(now);
    const kept = recent.slice(-2);
    this.#samples.set(queue, kept);
    return { now, before: kept[0] ?? now };
  }
}

export function depthsOf(readings: readonly Reading[]): object {
  return {
    ...figure('messages', readings, ({ ready, unacked }) => ready + unacked),
    ...figure('messages_ready', readings, ({ ready }) => ready),
    ...figure('messages_unacknowledged', readings, ({ unacked }) => unacked),
  };
}

export function messageStatsOf(readings: readonly Reading[]): object {
  const figures = Object.entries(COUNTERS).map(([name, counter]) =>
    figure(name, readings, (sample) => sample[counter]),
  );
  return Object.assign({}, ...figures);
}

/** A sum and its change per second. Empty if no queue has the figure. */
function figure(
  name: string,
  readings: readonly Reading[],
  read: (sample: Sample) => number | undefined,
): object {
  if (readings.length > 0 && readings.every(({ now }) => read(now) === undefined)) return {};
  let total = 0;
  let rate = 0;
  for (const { now, before } of readings) {
    const value = read(now) ?? 0;
    total += value;
    rate += ((value - (read(before) ?? value)) * 1_000) / Math.max(1, now.atMs - before.atMs);
  }
  return { [name]: total, [`${name}_details`]: { rate: Math.round(rate * 100) / 100 } };
}
