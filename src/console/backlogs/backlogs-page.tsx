/** The backlogs of all groups and subscriptions, worst first, with what to do about them. */
import type { JSX } from 'preact';
import type { Backlog, BacklogList } from '../../service/backlogs/backlog-views.js';
import { useResource } from '../api/use-resource.js';
import { useQuery } from '../router.js';
import { SearchBox } from '../ui/form.js';
import { formatCount, formatDuration, formatRate } from '../ui/format.js';
import { Page, Panel } from '../ui/page.js';
import { Empty, Loaded, Note } from '../ui/states.js';
import { type Column, PAGE_ROWS, Pager, Table, usePaging } from '../ui/table.js';
import { Time } from '../ui/text.js';
import { withQuery } from '../url.js';
import { HistoryPlots, POLL_MS } from './backlog-history.js';
import { Findings, keyOf, ReaderLink, TrendBadge } from './backlog-text.js';

const COLUMNS: readonly Column<Backlog>[] = [
  { title: 'Consumed by', cell: (row) => <ReaderLink of={row} /> },
  { title: 'Trend', cell: (row) => <TrendBadge of={row} /> },
  {
    title: 'Backlog',
    isNumber: true,
    cell: (row) => formatCount(row.trend === 'unavailable' ? null : row.backlog),
  },
  { title: 'Oldest', isNumber: true, isSecondary: true, cell: (row) => formatDuration(row.waitMs) },
  {
    title: 'Arriving',
    isNumber: true,
    isSecondary: true,
    cell: (row) => formatRate(row.arrivalRate),
  },
  {
    title: 'Consumed',
    isNumber: true,
    isSecondary: true,
    cell: (row) => formatRate(row.consumptionRate),
  },
];

export function BacklogsPage(): JSX.Element {
  const [search] = useQuery('q');
  const paging = usePaging();
  const url = withQuery('/backlogs', { search, offset: paging.start, limit: PAGE_ROWS });
  const backlogs = useResource<BacklogList>(url, POLL_MS);
  const empty =
    search === '' ? (
      <Empty title="No groups or subscriptions yet">
        Create a queue with <code>lograft queue create NAME</code>, or start a consumer group.
      </Empty>
    ) : (
      <Empty title="No backlog matches the search" />
    );
  return (
    <Page title="Backlogs" actions={<SearchBox label="Search backlogs" />}>
      <Loaded resource={backlogs}>
        {({ items, total, hasAllGroups, sampledAtMs }) => (
          <>
            {!hasAllGroups && (
              <Note tone="warn">Groups may be missing: a coordinator did not respond.</Note>
            )}
            {total > 0 && search === '' && (
              <Panel title="All backlogs over time">
                <HistoryPlots of={{}} title="Backlog" />
              </Panel>
            )}
            <Panel
              title="Worst first"
              actions={
                <span class="muted">
                  Sampled <Time ms={sampledAtMs} isRelative />
                </span>
              }
            >
              <Table label="Backlogs" columns={COLUMNS} rows={items} rowKey={keyOf} empty={empty} />
              <Pager paging={paging} total={total} />
            </Panel>
            {items.length > 0 && <Advice items={items} />}
          </>
        )}
      </Loaded>
    </Page>
  );
}

function Advice({ items }: { readonly items: readonly Backlog[] }): JSX.Element {
  const advised = items.filter(({ findings }) => findings.length > 0);
  return (
    <Panel title="Findings">
      {advised.length === 0 && <Empty title="Nothing here needs attention" />}
      {advised.map((item) => (
        <div key={keyOf(item)} class="stack">
          <h3>
            <ReaderLink of={item} />
          </h3>
          <Findings of={item.findings} />
        </div>
      ))}
    </Panel>
  );
}
