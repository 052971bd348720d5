/** Adds up the statistics of a subscription's partitions. Pure. */
import type { DeliveryStats, DeliveryTotals } from './dispatcher-calls.js';

export function sumStats(partitions: readonly DeliveryStats[]): Omit<DeliveryStats, 'floor'> {
  const sum = (valueIn: (stats: DeliveryStats) => number): number =>
    partitions.reduce((total, stats) => total + valueIn(stats), 0);
  const total = (name: keyof DeliveryTotals): number => sum(({ totals }) => totals[name]);
  const times = partitions.flatMap(({ oldestAtMs }) => oldestAtMs ?? []);
  return {
    available: sum((stats) => stats.available),
    scheduled: sum((stats) => stats.scheduled),
    leased: sum((stats) => stats.leased),
    retrying: sum((stats) => stats.retrying),
    deadLettering: sum((stats) => stats.deadLettering),
    oldestAtMs: times.length === 0 ? null : Math.min(...times),
    isStateFull: partitions.some((stats) => stats.isStateFull),
    moveRefusal: partitions.find((stats) => stats.moveRefusal !== null)?.moveRefusal ?? null,
    totals: {
      delivered: total('delivered'),
      redelivered: total('redelivered'),
      acked: total('acked'),
      deadLettered: total('deadLettered'),
      discarded: total('discarded'),
      expired: total('expired'),
      dropped: total('dropped'),
      filtered: total('filtered'),
      duplicates: total('duplicates'),
    },
  };
}

export function unsettledCount(stats: Omit<DeliveryStats, 'floor'>): number {
  return stats.available + stats.scheduled + stats.leased + stats.retrying + stats.deadLettering;
}
