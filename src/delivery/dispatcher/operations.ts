/** The administrative calls, each as a task that combines the tracked state with the source. */
import type { Offset } from '../../base/units.js';
import type { DeliveryStats, MessageStatus } from '../dispatcher-calls.js';
import type { Backlog, LocatedMessage, MessageRun } from '../message-source.js';
import { measure, sizeOf } from './backlog.js';
import { CANCELLED_COUNT_MAX, TAKE_COUNT_MAX } from './limits.js';
import { ask, type Task } from './source-tasks.js';
import type { RequestOf, ResponseOf, SubscriptionHost } from './subscription-host.js';
import type { SubscriptionState } from './subscription-state.js';
import { countOf, endOf, inQueueOrder, isQueued } from './tracked-run.js';

export function* stats(
  state: SubscriptionState,
  host: SubscriptionHost,
  moveRefusal: string | null,
): Task<DeliveryStats> {
  return statsOf(state, yield* measure(state, host), moveRefusal);
}

export function statsOf(
  state: SubscriptionState,
  backlog: Backlog,
  moveRefusal: string | null,
): DeliveryStats {
  const oldestAtMs = Math.min(backlog.oldestAtMs ?? Infinity, oldestTrackedAtMs(state));
  const { counts } = state.table;
  const deadLettering = counts['dead-lettering'] + countOf(state.move?.runs ?? []);
  return {
    floor: state.floor,
    available: counts.available + backlog.dueCount,
    scheduled: counts.scheduled + backlog.scheduledCount,
    leased: counts.leased,
    retrying: counts.retrying,
    deadLettering,
    oldestAtMs: oldestAtMs === Infinity ? null : oldestAtMs,
    isStateFull: state.takeCountMax === 0,
    moveRefusal: deadLettering === 0 ? null : moveRefusal,
    totals: { ...state.totals },
  };
}

/** Settled and skipped messages leave no state, so none are listed. */
export function* list(
  state: SubscriptionState,
  host: SubscriptionHost,
  request: RequestOf<'list'>,
): Task<MessageStatus[]> {
  const wanted = request.state;
  const countMax = Math.min(request.countMax, TAKE_COUNT_MAX);
  let others: readonly MessageRun[] = wanted === 'dead-lettering' ? (state.move?.runs ?? []) : [];
  if (wanted === 'available' || wanted === 'scheduled') {
    yield* measure(state, host);
    others = yield* ask('browse', {
      state: wanted === 'available' ? 'due' : 'scheduled',
      countMax: countMax + state.table.counts.cancelled,
    });
  }
  const tracked = [...state.table.all].filter((run) => run.status.state === wanted);
  const runs = [...tracked.sort(inQueueOrder), ...others];
  if (wanted === 'available') runs.sort((a, b) => b.priority - a.priority);
  if (wanted === 'scheduled') runs.sort((a, b) => a.dueAtMs - b.dueAtMs);
  const statuses: MessageStatus[] = [];
  for (const run of runs) {
    for (let offset = run.baseOffset; offset < endOf(run); offset++) {
      if (statuses.length >= countMax) return statuses;
      const untilMs = wanted === 'scheduled' ? run.dueAtMs : null;
      const status = trackedStatus(state, offset) ?? {
        offset,
        state: wanted,
        attempts: 0,
        untilMs,
      };
      if (status.state === wanted) statuses.push(status);
    }
  }
  return statuses;
}

export function* inspect(
  state: SubscriptionState,
  host: SubscriptionHost,
  { offsets }: RequestOf<'inspect'>,
): Task<ResponseOf<'inspect'>> {
  yield* measure(state, host);
  const messages = yield* ask('locate', { offsets });
  return offsets.map(
    (offset, i) => trackedStatus(state, offset) ?? untrackedStatus(host, messages[i]),
  );
}

export function* cancel(
  state: SubscriptionState,
  host: SubscriptionHost,
  { offset }: RequestOf<'cancel'>,
): Task<ResponseOf<'cancel'>> {
  const [message] = yield* ask('locate', { offsets: [offset] });
  const tracked = trackedStatus(state, offset);
  if (tracked !== null) {
    const [part] = state.table.within({ baseOffset: offset, count: 1 });
    if (part !== undefined && isQueued(part)) state.drop(part, 'cancelled');
    return tracked;
  }
  const status = untrackedStatus(host, message);
  if (!message || (status?.state !== 'scheduled' && status?.state !== 'available')) return status;
  if (state.table.counts.cancelled >= CANCELLED_COUNT_MAX) return { ...status, isRefused: true };
  state.enqueueUntaken(message, { state: 'cancelled', attempts: 0, untilMs: null });
  state.totals.dropped += 1;
  state.trace?.add('dropped', message, { reason: 'cancelled' });
  return status;
}

export function* purge(state: SubscriptionState, host: SubscriptionHost): Task<{ count: number }> {
  const backlog = yield* measure(state, host);
  let { count } = sizeOf(backlog);
  for (const run of [...state.table.all]) {
    if (run.status.state === 'leased') continue;
    state.table.remove(run);
    if (run.status.state === 'cancelled') continue;
    count += run.count;
    state.trace?.add('dropped', run, { reason: 'purged' });
  }
  state.traceUntaken(backlog.end.floor, 'purged');
  state.position = backlog.end;
  state.lookahead = null;
  state.untaken = { endOffset: backlog.end.floor, count: 0, bytes: 0 };
  state.totals.dropped += count;
  state.ledger.skipped += backlog.gapCount;
  state.ledger.passedCount = backlog.end.floor;
  state.version += 1;
  return { count };
}

/** An offset outside the log means its nearer end. */
export function* seek(
  state: SubscriptionState,
  host: SubscriptionHost,
  { offset }: RequestOf<'seek'>,
): Task<null> {
  const backlog = yield* measure(state, host);
  const { end, logStartOffset, gapCount } = backlog;
  const floor = Math.max(logStartOffset, Math.min(offset, end.floor));
  const { ledger, table } = state;
  const trackedCount = countOf([...table.all]) - table.counts.cancelled;
  const addedCount = end.floor - floor - (trackedCount + sizeOf(backlog).count + gapCount);
  if (addedCount > 0) ledger.replayed += addedCount;
  else ledger.bypassed -= addedCount;
  ledger.passedCount = floor;
  traceSeek(state, floor);
  state.reset(0);
  state.position = { ...end, floor, lanes: [] };
  return null;
}

function traceSeek(state: SubscriptionState, floor: Offset): void {
  const { trace, table, position } = state;
  if (trace === null) return;
  for (const part of table.within({ baseOffset: 0, count: floor })) {
    if (part.status.state !== 'cancelled') trace.add('dropped', part, { reason: 'seek' });
  }
  state.traceUntaken(floor, 'seek');
  const takenEnd = Math.max(position.floor, ...position.lanes.map(({ offset }) => offset));
  trace.add('rewound', { baseOffset: floor, count: takenEnd - floor });
}

function oldestTrackedAtMs({ table }: SubscriptionState): number {
  if (table.counts.available === 0) return Infinity;
  for (const run of table.all) {
    if (run.status.state === 'available') return run.sinceMs || Infinity;
  }
  return Infinity;
}

function trackedStatus({ table, move }: SubscriptionState, offset: Offset): MessageStatus | null {
  const [part] = table.within({ baseOffset: offset, count: 1 });
  if (part !== undefined) {
    const { state, attempts, untilMs } = part.status;
    return { offset, state: state === 'cancelled' ? 'settled' : state, attempts, untilMs };
  }
  if (move === null || offset >= (move.resetFrom ?? Infinity)) return null;
  const moving = move.runs.find((run) => run.baseOffset <= offset && offset < endOf(run));
  if (moving === undefined) return null;
  return { offset, state: 'dead-lettering', attempts: moving.status.attempts, untilMs: null };
}

function untrackedStatus(
  host: SubscriptionHost,
  message: LocatedMessage | null | undefined,
): MessageStatus | null {
  if (!message) return null;
  const status = { offset: message.baseOffset, attempts: 0, untilMs: null };
  if (message.skipReason !== null) return { ...status, state: 'skipped' };
  if (message.isTaken) return { ...status, state: 'settled' };
  if (message.dueAtMs <= host.wallMs()) return { ...status, state: 'available' };
  return { ...status, state: 'scheduled', untilMs: message.dueAtMs };
}
