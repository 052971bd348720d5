/** Where every message of a subscription went, and how long acknowledged ones took. */
import type { JSX } from 'preact';
import type { SubscriptionAudit as Audit, Outcome } from '../../delivery/audit-types.js';
import { useResource } from '../api/use-resource.js';
import { routeOf, type SubscriptionRef } from '../queues/queue-api.js';
import { formatCount, formatDuration, plural } from '../ui/format.js';
import { Panel, Stat, Stats } from '../ui/page.js';
import { Loaded, Note } from '../ui/states.js';
import { type Column, Table } from '../ui/table.js';
import { Badge } from '../ui/text.js';
import { POLL_MS } from './backlog-history.js';

type Row = readonly [label: string, meaning: string, count: number];

const OUTCOMES: Readonly<Record<Outcome, readonly [label: string, meaning: string]>> = {
  acked: ['Acked', 'Acknowledged by a consumer, or redriven'],
  deadLettered: ['Dead-lettered', 'Moved to the dead-letter queue'],
  expired: ['Expired', 'Past their TTL, without a dead-letter queue'],
  discarded: ['Discarded', 'Rejected or exhausted, without a dead-letter queue'],
  dropped: ['Dropped', 'Removed by a purge, a cancellation, a length limit or retention'],
  filtered: ['Filtered', "Did not match the subscription's filter"],
  duplicates: ['Duplicates', 'Repeated an id within the deduplication window'],
  skipped: ['Skipped', 'Transaction markers, and aborted or compacted records'],
  bypassed: ['Bypassed', 'Passed over by a seek'],
  truncated: ['Truncated', 'Lost with the tail of a log that was not synced'],
};
const ALWAYS_SHOWN = ['acked', 'deadLettered', 'expired'];

const COLUMNS: readonly Column<Row>[] = [
  { title: 'Outcome', cell: ([label]) => label },
  {
    title: 'Meaning',
    isSecondary: true,
    cell: ([, meaning]) => <span class="muted">{meaning}</span>,
  },
  { title: 'Messages', isNumber: true, cell: ([, , count]) => formatCount(count) },
];

export function SubscriptionAudit({ of }: { readonly of: SubscriptionRef }): JSX.Element {
  const loaded = useResource<Audit>(routeOf(of, 'audit'), POLL_MS);
  const isBalanced = loaded.data?.unaccounted === 0;
  const verdict = (
    <Badge tone={isBalanced ? 'ok' : 'bad'}>{isBalanced ? 'adds up' : 'does not add up'}</Badge>
  );
  return (
    <Panel title="Audit" actions={loaded.data && verdict}>
      <Loaded resource={loaded}>{(audit) => <Counts audit={audit} />}</Loaded>
    </Panel>
  );
}

function Counts({ audit }: { readonly audit: Audit }): JSX.Element {
  const { stored, replayed, redelivered, latency, unavailableCount } = audit;
  return (
    <>
      {unavailableCount > 0 && (
        <Note tone="warn">
          The audit leaves out {plural(unavailableCount, 'unavailable partition')}.
        </Note>
      )}
      <Stats>
        <Stat label="Stored">{formatCount(stored)}</Stat>
        {replayed > 0 && <Stat label="Replayed">{formatCount(replayed)}</Stat>}
        <Stat label="Redelivered">{formatCount(redelivered)}</Stat>
        <Stat label="Latency p50">{formatDuration(latency?.p50Ms)}</Stat>
        <Stat label="Latency p99">{formatDuration(latency?.p99Ms)}</Stat>
        <Stat label="Latency max">{formatDuration(latency?.maxMs)}</Stat>
      </Stats>
      <Table label="Outcomes" columns={COLUMNS} rows={rowsOf(audit)} rowKey={([label]) => label} />
      <p class="muted">
        The outcomes must add up to the stored {replayed > 0 && 'and replayed '}messages, which are
        counted from the log's offsets. Latency runs from a message's timestamp or due time to its
        ack, over the last 5 to 10 minutes.
      </p>
    </>
  );
}

function rowsOf({ outcomes, pending, unaccounted }: Audit): Row[] {
  const rows = Object.entries(OUTCOMES).flatMap(([name, texts]): Row[] => {
    const count = outcomes[name as Outcome];
    return count !== 0 || ALWAYS_SHOWN.includes(name) ? [[...texts, count]] : [];
  });
  const pendingCount = Object.values(pending).reduce((sum, count) => sum + count);
  rows.push(['Pending', 'Available, delayed, in flight, retrying or being moved', pendingCount]);
  if (unaccounted !== 0) rows.push(['Unaccounted', 'This should never happen', unaccounted]);
  return rows;
}
