/** The transitions that start and end leases. A lease is its owner, attempt and generation. */
import type { WallMs } from '../../base/units.js';
import type {
  Disposition,
  LeaseOwner,
  LeaseRun,
  OwnerProcess,
  SettleOutcome,
  SettleRequest,
  SyncRequest,
} from '../dispatcher-calls.js';
import type { TraceConsumer } from '../../base/trace-types.js';
import { leasableCount } from './run-table.js';
import type { SubscriptionState } from './subscription-state.js';
import {
  available,
  countOf,
  endOf,
  type Leasing,
  type Range,
  type Status,
  slice,
  type TrackedRun,
} from './tracked-run.js';

/** The leases for one response, and what its request still allows. */
export type Grant = {
  readonly owner: LeaseOwner;
  readonly consumer?: TraceConsumer | undefined;
  readonly atMs: WallMs;
  readonly untilMs: WallMs | null;
  readonly runs: LeaseRun[];
  countLeft: number;
  bytesLeft: number;
  /** Shared by its runs, so that a state record has it once. */
  status?: Leasing;
};

/** Adds up to `countMax` of the ready messages, or of `only`, to a grant. Returns how many. */
export function grant(
  state: SubscriptionState,
  to: Grant,
  countMax: number,
  only?: TrackedRun,
): number {
  const { table, totals, generation } = state;
  const { owner, atMs: leasedAtMs, untilMs, runs: leased } = to;
  let status: Leasing = to.status ?? {
    state: 'leased',
    attempts: 1,
    untilMs,
    owner,
    generation,
    leasedAtMs,
  };
  const wanted = Math.min(countMax, to.countLeft);
  let countLeft = wanted;
  for (let run = only ?? table.ready.first; run && countLeft > 0; run = table.ready.first) {
    const fitCount = Math.floor((to.bytesLeft * run.count) / Math.max(1, run.bytes));
    if (fitCount < 1 && leased.length > 0) break;
    const count = Math.min(leasableCount(run), countLeft, Math.max(1, fitCount));
    const part = slice(run, run.baseOffset, run.baseOffset + count);
    const attempt = run.status.attempts + 1;
    if (status.attempts !== attempt) status = { ...status, attempts: attempt };
    to.status = status;
    table.update(state.ttlGrace.restore(part), status);
    if (part.group !== 0) table.groups.noteLease(part, owner);
    state.trace?.add('delivered', { ...part, status }, { consumer: to.consumer, untilMs });
    totals.delivered += count;
    if (attempt > 1) totals.redelivered += count;
    countLeft -= count;
    to.countLeft -= count;
    to.bytesLeft -= part.bytes;

    let { baseOffset } = part;
    const last = leased.at(-1);
    if (last?.attempt === attempt && endOf(last) === baseOffset) {
      baseOffset = last.baseOffset;
      leased.pop();
    }
    leased.push({ baseOffset, count: endOf(part) - baseOffset, attempt, generation });
    if (only !== undefined) break;
  }
  return wanted - countLeft;
}

/** Leases one message to each grant in turn. Returns the grants, least recently served first. */
export function grantInTurns<G extends Grant>(state: SubscriptionState, grants: G[]): G[] {
  const open = new Set(grants);
  const full: G[] = [];
  for (const next of open) {
    if (state.table.readyCount === 0) break;
    open.delete(next);
    if (grant(state, next, 1) > 0) open.add(next);
    else full.push(next);
  }
  return [...full, ...open];
}

export function settle(
  state: SubscriptionState,
  { consumerId, items, isRetry }: SettleRequest,
  nowMs: WallMs,
): SettleOutcome[] {
  return items.map(({ run, disposition }) => {
    const parts = state.table.within(run);
    for (const { status } of parts) {
      if (!isLease(status, run)) return 'stale';
      if (status.owner.consumerId !== consumerId) return 'foreign';
    }
    if (countOf(parts) < run.count) {
      const isFinal = disposition.kind === 'ack' || disposition.kind === 'drop';
      if (!isRetry || !isFinal || !canBeSettled(state, run)) return 'stale';
    }
    for (const part of parts) dispose(state, part, disposition, nowMs);
    return 'ok';
  });
}

/** Ends the consumer's other leases, and returns the parts of `held` that have ended. */
export function sync(
  state: SubscriptionState,
  { consumerId, held, abandoned, keepsGroups }: SyncRequest,
  nowMs: WallMs,
): LeaseRun[] {
  const { table } = state;
  if (!keepsGroups) table.groups.leave((owner) => owner.consumerId === consumerId);
  const leasedParts = (run: LeaseRun) =>
    table
      .within(run)
      .filter(({ status }) => isLease(status, run) && status.owner.consumerId === consumerId);
  for (const run of abandoned) {
    for (const part of leasedParts(run))
      release(state, part, 'disconnected', 0, 'the consumer disconnected', nowMs);
  }
  const kept = new Map<TrackedRun | undefined, Range[]>();
  const lost = held.flatMap((run) => {
    const valid = leasedParts(run);
    for (const part of valid) {
      const whole = table.from(part.baseOffset);
      const parts = kept.get(whole) ?? [];
      parts.push(part);
      kept.set(whole, parts);
    }
    return subtract(run, valid).map((range) => ({ ...run, ...range }));
  });
  for (const run of [...(table.leasesByConsumer.get(consumerId) ?? [])]) {
    for (const range of subtract(run, kept.get(run) ?? [])) {
      const part = slice(run, range.baseOffset, endOf(range));
      dispose(state, part, { kind: 'return' }, nowMs);
    }
  }
  return lost;
}

export function expireLeases(state: SubscriptionState, nowMs: WallMs): void {
  const { leaseDeadlines } = state.table;
  for (let run = leaseDeadlines.first; run !== undefined; run = leaseDeadlines.first) {
    const deadlineMs = run.status.untilMs ?? Infinity;
    if (deadlineMs > nowMs) return;
    release(state, run, 'timed-out', null, 'the lease timed out', deadlineMs);
  }
}

export function releaseOrphans(
  state: SubscriptionState,
  isGone: (process: OwnerProcess) => boolean,
  nowMs: WallMs,
): void {
  for (const leases of state.table.leasesByConsumer.values()) {
    for (const run of leases) {
      const { process } = (run.status as Leasing).owner;
      if (process === null || !isGone(process)) continue;
      release(state, run, 'disconnected', 0, "the consumer's node stopped", nowMs);
    }
  }
}

export function isLease(status: Status, { attempt, generation }: LeaseRun): status is Leasing {
  return (
    status.state === 'leased' && status.attempts === attempt && status.generation === generation
  );
}

/** Whether the messages of a former lease that are missing from the table are settled. */
export function canBeSettled(
  { generation, position, move }: SubscriptionState,
  run: LeaseRun,
): boolean {
  if (run.generation !== generation || endOf(run) > position.seenOffset) return false;
  return !move?.runs.some(
    (moved) => moved.baseOffset < endOf(run) && run.baseOffset < endOf(moved),
  );
}

export function dispose(
  state: SubscriptionState,
  part: TrackedRun,
  disposition: Disposition,
  nowMs: WallMs,
): void {
  switch (disposition.kind) {
    case 'ack':
      if (part.sinceMs > 0) state.latency.record(nowMs - part.sinceMs, part.count, nowMs);
      state.trace?.add('acked', part);
      return state.settle(part, 'acked');
    case 'drop':
      return state.drop(part, 'deleted');
    case 'return':
      state.trace?.add('returned', part);
      return state.table.update(part, available(part.status.attempts - 1));
    case 'release':
      return release(state, part, 'released', disposition.delayMs, disposition.detail, nowMs);
    case 'reject':
      return state.deadLetter(part, 'rejected', disposition.detail);
    case 'extend': {
      const untilMs = nowMs + disposition.leaseMs;
      return state.table.update(part, { ...(part.status as Leasing), untilMs });
    }
  }
}

/** Even a disconnect counts as an attempt: a poison message may be what stopped the consumer. */
export function release(
  state: SubscriptionState,
  part: TrackedRun,
  cause: 'released' | 'timed-out' | 'disconnected',
  chosenDelayMs: number | null,
  detail: string | null,
  atMs: WallMs,
): void {
  const { attempts } = part.status;
  const { attemptsMax, retryDelaysMs } = state.policy;
  const isExhausted = attempts >= (attemptsMax ?? Infinity);
  const delayMs = chosenDelayMs ?? retryDelaysMs[attempts - 1] ?? retryDelaysMs.at(-1) ?? 0;
  state.trace?.add(cause, part, {
    detail: cause === 'timed-out' ? null : detail,
    untilMs: isExhausted || delayMs === 0 ? null : atMs + delayMs,
  });
  if (isExhausted) state.deadLetter(part, 'exhausted', detail);
  else if (delayMs === 0) state.table.update(part, available(attempts));
  else state.table.update(part, { state: 'retrying', attempts, untilMs: atMs + delayMs });
}

/** What `parts`, which lie inside `whole` and may overlap, leave of it. */
function subtract(whole: Range, parts: readonly Range[]): Range[] {
  const rest: Range[] = [];
  let at = whole.baseOffset;
  for (const part of parts.toSorted((a, b) => a.baseOffset - b.baseOffset)) {
    if (at < part.baseOffset) rest.push({ baseOffset: at, count: part.baseOffset - at });
    at = Math.max(at, endOf(part));
  }
  if (at < endOf(whole)) rest.push({ baseOffset: at, count: endOf(whole) - at });
  return rest;
}
