/**
 * Sends consecutive settlements as runs. A dispatcher refuses a run as a whole, so the items of a
 * refused one are sent again separately: one stale lease must not fail its neighbours.
 */
import { isDeepStrictEqual } from 'node:util';
import type {
  CallDispatcher,
  DispatcherError,
  LeaseRun,
  SettleOutcome,
  SettleRequest,
  SubscriptionPartition,
} from '../../delivery/dispatcher-calls.js';
import { isContinuation, mergeRuns } from './lease-runs.js';

export type SettleItem = SettleRequest['items'][number];

/** Responds with one outcome per item. Items may have further fields, which are not sent. */
export function settleMerged(
  call: CallDispatcher,
  target: SubscriptionPartition,
  request: SettleRequest,
  done: (outcomes: readonly SettleOutcome[] | DispatcherError) => void,
): void {
  const groups = groupConsecutive(request.items);
  call('settle', target, { ...request, items: groups.map(merge) }, (outcomes) => {
    if (typeof outcomes === 'string') return done(outcomes);
    const isRefused = (group: SettleItem[], i: number) => group.length > 1 && outcomes[i] !== 'ok';
    const finish: typeof done = (separate) => {
      if (typeof separate === 'string') return done(separate);
      let next = 0;
      const all = groups.flatMap((group, i) =>
        group.map(() => (isRefused(group, i) ? separate[next++] : outcomes[i]) ?? 'stale'),
      );
      done(all);
    };
    const items = groups.filter(isRefused).flatMap((group) => group.map((item) => merge([item])));
    if (items.length === 0) finish([]);
    else call('settle', target, { ...request, items }, finish);
  });
}

function groupConsecutive(items: readonly SettleItem[]): SettleItem[][] {
  const groups: SettleItem[][] = [];
  let last: SettleItem | undefined;
  for (const item of items) {
    if (last !== undefined && canMerge(last, item)) groups.at(-1)?.push(item);
    else groups.push([item]);
    last = item;
  }
  return groups;
}

function canMerge(a: SettleItem, b: SettleItem): boolean {
  if (!isContinuation(a.run, b.run) || a.disposition.kind !== b.disposition.kind) return false;
  return a.disposition.kind === 'ack' || isDeepStrictEqual(a.disposition, b.disposition);
}

function merge(group: readonly SettleItem[]): SettleItem {
  const [run] = mergeRuns(group.map((item) => item.run));
  return { run: run as LeaseRun, disposition: (group[0] as SettleItem).disposition };
}
