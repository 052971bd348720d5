/** The `audit` call: the statistics, what else the log's offsets went to, and who holds what. */
import type { Holder, PartitionAudit } from '../dispatcher-calls.js';
import { measure } from './backlog.js';
import { HOLDERS_MAX } from './limits.js';
import { statsOf } from './operations.js';
import type { Task } from './source-tasks.js';
import type { SubscriptionHost } from './subscription-host.js';
import type { SubscriptionState } from './subscription-state.js';
import type { Leasing, TrackedRun } from './tracked-run.js';

export function* audit(
  state: SubscriptionState,
  host: SubscriptionHost,
  moveRefusal: string | null,
): Task<PartitionAudit> {
  const backlog = yield* measure(state, host);
  const { ledger, table } = state;
  const nowMs = host.wallMs();
  const holders = Array.from(table.leasesByConsumer.values(), (runs) => holderOf(runs, nowMs));
  return {
    ...statsOf(state, backlog, moveRefusal),
    logStartOffset: backlog.logStartOffset,
    endOffset: backlog.end.floor,
    stored: backlog.end.floor - ledger.startOffset + ledger.lostTail,
    replayed: ledger.replayed,
    skipped: ledger.skipped + backlog.gapCount,
    bypassed: ledger.bypassed,
    truncated: ledger.truncated,
    deletedUnread: ledger.deletedUnread,
    latency: state.latency.recent(nowMs),
    holders: holders.sort((a, b) => b.heldMs - a.heldMs).slice(0, HOLDERS_MAX),
    mostAttempted: mostAttempted(state),
  };
}

function holderOf(runs: ReadonlySet<TrackedRun>, nowMs: number): Holder {
  const heldMsOf = ({ status }: TrackedRun): number =>
    Math.max(0, nowMs - ((status as Leasing).leasedAtMs ?? nowMs));
  let count = 0;
  let [longest] = runs as unknown as [TrackedRun];
  for (const run of runs) {
    count += run.count;
    if (heldMsOf(run) > heldMsOf(longest)) longest = run;
  }
  const { consumerId, process } = (longest.status as Leasing).owner;
  const nodeId = process?.nodeId ?? null;
  return { consumerId, nodeId, count, offset: longest.baseOffset, heldMs: heldMsOf(longest) };
}

function mostAttempted({ table }: SubscriptionState): PartitionAudit['mostAttempted'] {
  let most: PartitionAudit['mostAttempted'] = null;
  for (const { baseOffset: offset, status } of table.all) {
    const { state, attempts } = status;
    if (state !== 'dead-lettering' && attempts > (most?.attempts ?? 1)) most = { offset, attempts };
  }
  return most;
}
