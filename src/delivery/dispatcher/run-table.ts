/**
 * The tracked runs of one subscription partition, with their indexes. Runs never overlap. Of the
 * runs with one key only the first in queue order can be ready, which gives the order per key.
 */
import { assert } from '../../base/assert.js';
import { SortedSet } from '../../base/sorted-set.js';
import type { Offset, WallMs } from '../../base/units.js';
import { MESSAGE_BYTES, RUN_BYTES } from './limits.js';
import { MessageGroups } from './message-groups.js';
import {
  endOf,
  inDeliveryOrder,
  inQueueOrder,
  isQueued,
  type Range,
  slice,
  type Status,
  type TrackedRun,
  withStatus,
} from './tracked-run.js';

type Index = SortedSet<TrackedRun>;

/** When a queued run next changes by itself, or Infinity. */
export function wakeAtMs(run: TrackedRun): WallMs {
  return Math.min(run.status.untilMs ?? Infinity, run.expiresAtMs || Infinity);
}

/** How many messages of a ready run can be leased at once. */
export function leasableCount(run: TrackedRun): number {
  return run.keyHash === 0 ? run.count : 1;
}

const byDeadline = (a: TrackedRun, b: TrackedRun): number =>
  (a.status.untilMs ?? 0) - (b.status.untilMs ?? 0) || inQueueOrder(a, b);

const byKey = (a: TrackedRun, b: TrackedRun): number => a.keyHash - b.keyHash || inQueueOrder(a, b);

/** The available runs, and a listener for messages that were not available before. */
type Availability = { readonly runs: Index; onAvailable(run: TrackedRun): void };

export class RunTable {
  readonly all: Index = new SortedSet((a, b) => a.baseOffset - b.baseOffset);
  /** What can be leased, in delivery order, without the runs of groups. */
  readonly ready: Index = new SortedSet<TrackedRun>(inDeliveryOrder);
  readonly groups = new MessageGroups();
  /** Only while consumers have selectors. */
  availability: Availability | null = null;
  readonly timers: Index = new SortedSet((a, b) => wakeAtMs(a) - wakeAtMs(b) || inQueueOrder(a, b));
  readonly leaseDeadlines: Index = new SortedSet(byDeadline);
  readonly deadLetters: Index = new SortedSet(byDeadline);
  readonly cancelled: Index = new SortedSet((a, b) => a.dueAtMs - b.dueAtMs || inQueueOrder(a, b));
  readonly #keyed: Index = new SortedSet(byKey);
  readonly leasesByConsumer = new Map<string, Set<TrackedRun>>();

  /** Messages by state. */
  readonly counts: Record<Status['state'], number> = {
    scheduled: 0,
    available: 0,
    leased: 0,
    retrying: 0,
    'dead-lettering': 0,
    cancelled: 0,
  };
  runCount = 0;
  readyCount = 0;
  queuedBytes = 0;
  cancelledBytes = 0;
  /** What counts against the cap. */
  stateBytes = 0;

  readonly #onChange: (baseOffset: Offset, run: TrackedRun | null) => void;

  constructor(
    runs: Iterable<TrackedRun>,
    onChange: (baseOffset: Offset, run: TrackedRun | null) => void,
  ) {
    this.#onChange = onChange;
    for (const run of runs) {
      const { group, status } = run;
      this.#index(run, 1);
      if (group !== 0 && status.state === 'leased') this.groups.noteLease(run, status.owner);
    }
  }

  get queuedCount(): number {
    return this.counts.scheduled + this.counts.available + this.counts.retrying;
  }

  /** The run that holds the offset, or else the next one. */
  from(offset: Offset): TrackedRun | undefined {
    return this.all.search((run) => endOf(run) > offset);
  }

  /** The tracked parts of the range, as copies. */
  within(range: Range): TrackedRun[] {
    const parts: TrackedRun[] = [];
    const end = endOf(range);
    for (let at = range.baseOffset; at < end; ) {
      const run = this.from(at);
      if (run === undefined || run.baseOffset >= end) break;
      parts.push(slice(run, Math.max(at, run.baseOffset), Math.min(end, endOf(run))));
      at = endOf(run);
    }
    return parts;
  }

  /** The run that queues behind this one with the same key. */
  nextOfKey(run: TrackedRun): TrackedRun | undefined {
    const next = this.#keyed.search((other) => byKey(other, run) > 0);
    return next?.keyHash === run.keyHash ? next : undefined;
  }

  firstOfKey(keyHash: number): TrackedRun | undefined {
    const first = this.#keyed.search((run) => run.keyHash >= keyHash);
    return first?.keyHash === keyHash ? first : undefined;
  }

  add(run: TrackedRun): void {
    this.#put(run);
    if (run.status.state === 'available') this.availability?.onAvailable(run);
  }

  /** Removes a run, or a part of one. */
  remove(part: Range): void {
    const run = this.from(part.baseOffset);
    assert(
      run !== undefined && run.baseOffset <= part.baseOffset,
      'the range is not tracked',
      part,
    );
    assert(endOf(part) <= endOf(run), 'the range spans several runs', part);
    this.#index(run, -1);
    if (run.baseOffset < part.baseOffset) this.#put(slice(run, run.baseOffset, part.baseOffset));
    else this.#onChange(run.baseOffset, null);
    if (endOf(part) < endOf(run)) this.#put(slice(run, endOf(part), endOf(run)));
  }

  update(part: TrackedRun, status: Status): void {
    this.remove(part);
    this.add(withStatus(part, status));
  }

  /** Sets the next try of dead letters. Unless it splits their run, nothing has to be written. */
  postpone(part: TrackedRun, untilMs: WallMs | null): void {
    if (part.status.state !== 'dead-lettering') return;
    const status = { ...part.status, untilMs };
    if (this.from(part.baseOffset) !== part) return this.update(part, status);
    this.#index(part, -1);
    this.#index(withStatus(part, status), 1);
  }

  #put(run: TrackedRun): void {
    this.#index(run, 1);
    this.#onChange(run.baseOffset, run);
  }

  #index(run: TrackedRun, sign: 1 | -1): void {
    const { status } = run;
    toggle(this.all, run, sign);
    this.runCount += sign;
    this.counts[status.state] += sign * run.count;
    if (status.state === 'cancelled') {
      this.cancelledBytes += sign * run.bytes;
      return toggle(this.cancelled, run, sign);
    }
    this.stateBytes += sign * (RUN_BYTES + MESSAGE_BYTES * run.count);
    if (status.state === 'dead-lettering') {
      this.stateBytes += sign * 2 * (status.detail?.length ?? 0);
      return toggle(this.deadLetters, run, sign);
    }
    if (status.state === 'leased') this.#indexLease(run, status.owner.consumerId, sign);
    if (run.group !== 0) this.groups.index(run, sign);
    if (this.availability !== null && status.state === 'available') {
      toggle(this.availability.runs, run, sign);
    }
    if (isQueued(run)) {
      this.queuedBytes += sign * run.bytes;
      if (wakeAtMs(run) < Infinity) toggle(this.timers, run, sign);
    }
    if (run.keyHash === 0) this.#indexReady(run, sign);
    else if (status.state !== 'scheduled') this.#indexKey(run, sign);
  }

  #indexLease(run: TrackedRun, consumerId: string, sign: 1 | -1): void {
    if (run.status.untilMs !== null) toggle(this.leaseDeadlines, run, sign);
    const leases = this.leasesByConsumer.get(consumerId) ?? new Set();
    toggle(leases, run, sign);
    if (leases.size === 0) this.leasesByConsumer.delete(consumerId);
    else this.leasesByConsumer.set(consumerId, leases);
  }

  #indexKey(run: TrackedRun, sign: 1 | -1): void {
    const before = this.firstOfKey(run.keyHash);
    toggle(this.#keyed, run, sign);
    const after = this.firstOfKey(run.keyHash);
    if (before === after) return;
    if (before !== undefined) this.#indexReady(before, -1);
    if (after !== undefined) this.#indexReady(after, 1);
  }

  #indexReady(run: TrackedRun, sign: 1 | -1): void {
    if (run.status.state !== 'available') return;
    if (run.group !== 0) return this.groups.indexReady(run, sign);
    toggle(this.ready, run, sign);
    this.readyCount += sign * leasableCount(run);
  }
}

function toggle(index: Index | Set<TrackedRun>, run: TrackedRun, sign: 1 | -1): void {
  if (sign === 1) index.add(run);
  else assert(index.delete(run), 'a run is missing from an index', run);
}
