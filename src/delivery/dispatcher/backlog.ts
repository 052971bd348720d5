/** Measures the messages that wait in the log, after applying retention, TTLs and length limits. */
import { hasFilter } from '../filter/record-filter.js';
import type { Backlog, TakeRequest } from '../message-source.js';
import type { DeliveryPolicy } from '../subscription.js';
import { FILTER_AHEAD_COUNT, MEASURE_TAKES_MAX, TAKE_COUNT_MAX } from './limits.js';
import { Lookahead } from './lookahead.js';
import type { Capacity } from './ports.js';
import { ask, type Task } from './source-tasks.js';
import type { SubscriptionHost } from './subscription-host.js';
import type { SubscriptionState } from './subscription-state.js';
import { endOf, isQueued, slice } from './tracked-run.js';

type Take = Pick<TakeRequest, 'mode' | 'countMax'>;
type Size = { readonly count: number; readonly bytes: number };

const NO_MESSAGES: Size = { count: 0, bytes: 0 };

export function hasLengthLimit(policy: DeliveryPolicy): boolean {
  return policy.lengthMax !== null || policy.lengthBytesMax !== null;
}

export function dropsOldest(policy: DeliveryPolicy): boolean {
  return policy.overflow !== 'reject' && hasLengthLimit(policy);
}

/** The result describes the current position, without cancelled messages. */
export function* measure(state: SubscriptionState, host: SubscriptionHost): Task<Backlog> {
  for (let takes = 0; ; takes++) {
    const nowMs = host.wallMs();
    const measured = yield* ask('backlog', { wait: null });
    if (takes < MEASURE_TAKES_MAX && mayHaveDiverged(state, measured)) {
      // Only a take reports a divergence.
      state.admit(yield* ask('take', { mode: 'expired', countMax: 1, waitMs: 0 }), host.wallMs());
      state.checkedLeaderEpoch = measured.end.seenLeaderEpoch;
      continue;
    }
    state.recount(measured.passedCount, measured.logStartOffset);
    const backlog = withoutCancelled(state, measured, nowMs);
    state.untaken = { endOffset: backlog.end.floor, ...sizeOf(backlog) };
    state.dropBelow(backlog.logStartOffset);
    state.advance(nowMs);
    const take = cleanUp(state, backlog, nowMs) ?? (yield* limitLength(state, backlog));
    if (take === null || takes === MEASURE_TAKES_MAX) return backlog;
    const taken = yield* ask('take', { ...take, waitMs: 0 });
    const { version } = state;
    state.admit(taken, host.wallMs());
    if (state.version === version && taken.isCaughtUp) return backlog;
  }
}

export function capacityOf(state: SubscriptionState): Capacity | null {
  const { policy, untaken } = state;
  if (untaken === null || policy.overflow !== 'reject' || !hasLengthLimit(policy)) return null;
  const { count, bytes } = freeSpace(state, untaken);
  return {
    endOffset: untaken.endOffset,
    count: policy.lengthMax === null ? null : count,
    bytes: policy.lengthBytesMax === null ? null : bytes,
  };
}

export function sizeOf({ dueCount, scheduledCount, bytes }: Omit<Backlog, 'cleanedOffset'>): Size {
  return { count: dueCount + scheduledCount, bytes };
}

function mayHaveDiverged(state: SubscriptionState, { end }: Backlog): boolean {
  const { seenOffset, seenLeaderEpoch } = state.position;
  if (seenOffset > end.seenOffset) return true;
  if (seenLeaderEpoch === -1 || seenLeaderEpoch === end.seenLeaderEpoch) return false;
  return state.checkedLeaderEpoch !== end.seenLeaderEpoch;
}

function withoutCancelled({ table }: SubscriptionState, backlog: Backlog, nowMs: number): Backlog {
  if (table.counts.cancelled === 0) return backlog;
  let dueCount = 0;
  for (const run of table.cancelled) {
    if (run.dueAtMs > nowMs) break;
    dueCount += run.count;
  }
  return {
    ...backlog,
    dueCount: Math.max(0, backlog.dueCount - dueCount),
    scheduledCount: Math.max(0, backlog.scheduledCount - (table.counts.cancelled - dueCount)),
    bytes: Math.max(0, backlog.bytes - table.cancelledBytes),
    oldestAtMs: backlog.dueCount > dueCount ? backlog.oldestAtMs : null,
  };
}

/** The take that passes messages which will never be delivered, if there may be any. */
function cleanUp(state: SubscriptionState, backlog: Backlog, nowMs: number): Take | null {
  const { position, table, takeCountMax } = state;
  if (takeCountMax === 0) return null;
  if (position.floor < backlog.logStartOffset || (backlog.nextExpiryAtMs ?? Infinity) <= nowMs) {
    return { mode: 'expired', countMax: takeCountMax };
  }
  const countMax = Math.min(takeCountMax, FILTER_AHEAD_COUNT);
  if (backlog.dueCount > 0) {
    if (!isFiltered(state.policy)) return null;
    const isWanted =
      table.queuedCount < FILTER_AHEAD_COUNT || isOver(freeSpace(state, sizeOf(backlog)));
    return isWanted && !isOver(freeSpace(state, NO_MESSAGES)) ? { mode: 'next', countMax } : null;
  }
  // Only cancelled messages and transaction markers hold the floor back.
  const isEmpty = backlog.scheduledCount === 0 && table.queuedCount === 0;
  return isEmpty && position.floor < backlog.end.floor ? { mode: 'next', countMax } : null;
}

/** Drops tracked messages over the limit. Returns the take that brings more to drop. */
function* limitLength(state: SubscriptionState, backlog: Backlog): Task<Take | null> {
  const { table, policy } = state;
  if (!dropsOldest(policy) || !isOver(freeSpace(state, sizeOf(backlog)))) return null;
  const untaken = yield* countAhead(state, backlog);
  if (policy !== state.policy) return null;
  const isMoved = policy.overflow === 'dead-letter';
  for (let run = table.all.first; run !== undefined; ) {
    const count = Math.min(run.count, countToFree(freeSpace(state, untaken), run));
    if (count === 0) break;
    const part = slice(run, run.baseOffset, run.baseOffset + count);
    if (isQueued(run) && isMoved) state.deadLetter(part, 'overflow', null);
    else if (isQueued(run)) state.drop(part, 'overflow');
    run = table.from(endOf(isQueued(run) ? part : run));
  }
  if (untaken.count === 0) return null;
  const count = countToFree(freeSpace(state, untaken), untaken);
  // Dead letters stay tracked until they have moved.
  const countMax = Math.min(count, isMoved ? state.takeCountMax : TAKE_COUNT_MAX);
  return countMax === 0 ? null : { mode: 'oldest', countMax };
}

/** The untaken messages that are certain to be deliverable. */
function* countAhead(state: SubscriptionState, backlog: Backlog): Task<Size> {
  if (state.position.floor < backlog.logStartOffset) return NO_MESSAGES;
  if (!state.lookahead?.isValid(state, backlog)) state.lookahead = new Lookahead(state, backlog);
  const { lookahead, table, policy } = state;
  for (let takes = 0; lookahead.position.floor < backlog.end.floor; takes++) {
    if (takes === MEASURE_TAKES_MAX) {
      // A change makes the monitor measure again.
      state.version += 1;
      break;
    }
    const { position } = lookahead;
    const taken = yield* ask('take', {
      position,
      mode: 'oldest',
      countMax: TAKE_COUNT_MAX,
      waitMs: 0,
    });
    if (taken.divergedAt !== null || policy !== state.policy) {
      state.lookahead = null;
      return NO_MESSAGES;
    }
    lookahead.advance(taken);
  }
  return {
    count: Math.max(0, lookahead.count - table.counts.cancelled),
    bytes: Math.max(0, lookahead.bytes - table.cancelledBytes),
  };
}

function isFiltered(policy: DeliveryPolicy): boolean {
  return hasFilter(policy) || policy.deduplicationWindowMs > 0;
}

export function freeSpace({ policy, table }: SubscriptionState, untaken: Size): Size {
  return {
    count: (policy.lengthMax ?? Infinity) - table.queuedCount - untaken.count,
    bytes: (policy.lengthBytesMax ?? Infinity) - table.queuedBytes - untaken.bytes,
  };
}

function isOver(free: Size): boolean {
  return free.count < 0 || free.bytes < 0;
}

/** How many messages with the average size of `sample` exceed the limits. */
function countToFree(free: Size, sample: Size): number {
  const forBytes = Math.ceil((-free.bytes * sample.count) / Math.max(1, sample.bytes));
  return Math.max(0, -free.count, forBytes);
}
