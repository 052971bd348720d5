/** Turns index entries into the runs that a subscription's policy makes of them. Pure. */
import type { WallMs } from '../../../base/units.js';
import type { MessageRun } from '../../message-source.js';
import type { DeliveryPolicy } from '../../subscription.js';
import type { Entry } from './indexed-log.js';

export type OpenRun = MessageRun & { count: number; bytes: number };

/** 0 for a message with neither a timestamp nor a due time. */
export function availableSince({ dueAtMs, timestamp }: Entry): WallMs {
  return Math.max(dueAtMs, timestamp);
}

/** Infinity if the message never expires. */
export function expiryOf(entry: Entry, policy: DeliveryPolicy): WallMs {
  const ttlMs = Math.min(entry.ttlMs, policy.ttlMs ?? Infinity);
  const expiryMs = (availableSince(entry) || Infinity) + ttlMs;
  return expiryMs > Number.MAX_SAFE_INTEGER ? Infinity : expiryMs;
}

export function runOf(entry: Entry, policy: DeliveryPolicy): OpenRun {
  const expiryMs = expiryOf(entry, policy);
  return {
    baseOffset: entry.offset,
    count: 1,
    bytes: entry.bytes,
    priority: Math.min(entry.priority, policy.priorityMax),
    dueAtMs: entry.dueAtMs,
    expiresAtMs: expiryMs === Infinity ? 0 : expiryMs,
    keyHash: policy.isKeyOrdered ? entry.keyHash : 0,
    group: policy.movesDueMessages ? 0 : entry.group,
    sinceMs: availableSince(entry),
  };
}

/** A dispatcher estimates sizes by a run's average, so that may hide only this many bytes. */
const RUN_BYTES_MAX = 1 << 20;
/** The times of a run's messages differ by at most this part of their age, or by 1 ms. */
const RUN_SPREAD_MAX = 1 / 16;

/** Extends the last run if it can. With `isSizeExact`, a run's messages have one size. */
export function appendRun(runs: OpenRun[], run: OpenRun, nowMs: WallMs, isSizeExact = false): void {
  const last = runs.at(-1);
  const isAlike =
    last !== undefined &&
    last.baseOffset + last.count === run.baseOffset &&
    last.priority === run.priority &&
    last.dueAtMs === run.dueAtMs &&
    last.expiresAtMs === run.expiresAtMs &&
    last.keyHash === run.keyHash &&
    last.group === run.group &&
    Math.abs(run.sinceMs - last.sinceMs) <=
      Math.max(1, Math.abs(nowMs - run.sinceMs) * RUN_SPREAD_MAX) &&
    (!isSizeExact || last.bytes * run.count === run.bytes * last.count);
  if (isAlike && last.bytes + run.bytes <= RUN_BYTES_MAX) {
    last.count += run.count;
    last.bytes += run.bytes;
  } else {
    runs.push(run);
  }
}
