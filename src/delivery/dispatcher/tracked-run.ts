/** Consecutive messages in the same state. A run is immutable, and a transition replaces it. */
import type { Offset, WallMs } from '../../base/units.js';
import type { LeaseOwner } from '../dispatcher-calls.js';
import type { MessageRun } from '../message-source.js';
import type { DeadLetterReason } from '../moves/mover-port.js';

export type Leasing = {
  readonly state: 'leased';
  readonly attempts: number;
  readonly untilMs: WallMs | null;
  readonly owner: LeaseOwner;
  readonly generation: number;
  /** Not replicated. */
  readonly leasedAtMs?: WallMs;
};

export type Status =
  /** A `cancelled` message is ahead of the position, and is discarded when it is taken. */
  | { readonly state: 'available' | 'cancelled'; readonly attempts: number; readonly untilMs: null }
  | {
      readonly state: 'scheduled' | 'retrying';
      readonly attempts: number;
      readonly untilMs: WallMs;
    }
  | Leasing
  | {
      readonly state: 'dead-lettering';
      readonly attempts: number;
      /** The next try after a refusal. Not replicated. */
      readonly untilMs: WallMs | null;
      readonly reason: DeadLetterReason;
      readonly detail: string | null;
    };

export type TrackedRun = MessageRun & {
  /** The place in the queue. The parts of a split run share it, and are ordered by offset. */
  readonly sequence: number;
  readonly status: Status;
};

export type Range = { readonly baseOffset: Offset; readonly count: number };

export function endOf(range: Range): Offset {
  return range.baseOffset + range.count;
}

export function countOf(ranges: readonly Range[]): number {
  return ranges.reduce((sum, range) => sum + range.count, 0);
}

/** Coalesces distinct offsets. */
export function rangesOf(offsets: readonly Offset[]): Range[] {
  const ranges: { baseOffset: Offset; count: number }[] = [];
  for (const offset of offsets.toSorted((a, b) => a - b)) {
    const last = ranges.at(-1);
    if (last !== undefined && endOf(last) === offset) last.count += 1;
    else ranges.push({ baseOffset: offset, count: 1 });
  }
  return ranges;
}

const UNDELIVERED: Status = { state: 'available', attempts: 0, untilMs: null };

export function available(attempts: number): Status {
  return attempts === 0 ? UNDELIVERED : { state: 'available', attempts, untilMs: null };
}

/** Whether it waits for a delivery. TTLs and length limits apply only then. */
export function isQueued({ status: { state } }: TrackedRun): boolean {
  return state === 'available' || state === 'retrying' || state === 'scheduled';
}

/** Tracks the part of `run` from `from` to `to`. Its bytes are divided evenly. */
export function track(
  run: MessageRun,
  sequence: number,
  status: Status,
  from: Offset = run.baseOffset,
  to: Offset = endOf(run),
): TrackedRun {
  return {
    baseOffset: from,
    count: to - from,
    bytes: bytesBelow(run, to) - bytesBelow(run, from),
    priority: run.priority,
    dueAtMs: run.dueAtMs,
    expiresAtMs: run.expiresAtMs,
    keyHash: run.keyHash,
    group: run.group,
    sinceMs: run.sinceMs,
    sequence,
    status,
  };
}

export function slice(run: TrackedRun, from: Offset, to: Offset): TrackedRun {
  return to - from === run.count ? run : track(run, run.sequence, run.status, from, to);
}

export function withStatus(run: TrackedRun, status: Status): TrackedRun {
  return track(run, run.sequence, status);
}

/** Where a run, or one message, stands in the order of delivery. */
export type Place = Pick<TrackedRun, 'priority' | 'sequence' | 'baseOffset'>;

export function inQueueOrder(a: Place, b: Place): number {
  return a.sequence - b.sequence || a.baseOffset - b.baseOffset;
}

export function inDeliveryOrder(a: Place, b: Place): number {
  return b.priority - a.priority || inQueueOrder(a, b);
}

function bytesBelow(run: MessageRun, offset: Offset): number {
  return Math.round((run.bytes * (offset - run.baseOffset)) / run.count);
}
