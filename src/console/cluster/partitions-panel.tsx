/** Partitions with their leaders and lag: the worst ones, or a page of a filtered list. */
import type { JSX } from 'preact';
import type {
  ClusterOverview,
  PartitionOverview,
  PartitionPage,
} from '../../service/cluster/cluster-types.js';
import { useResource } from '../api/use-resource.js';
import { href, updateQuery, useQuery, useRoute } from '../router.js';
import { SearchBox } from '../ui/form.js';
import { formatCount } from '../ui/format.js';
import { Panel, Tabs } from '../ui/page.js';
import { Empty, Loaded } from '../ui/states.js';
import { type Column, PAGE_ROWS, Pager, Table, usePaging } from '../ui/table.js';
import { Badge, Name } from '../ui/text.js';
import { path, withQuery } from '../url.js';

const POLL_MS = 2_000;

const TABS = {
  worst: 'Worst',
  all: 'All',
  leaderless: 'Leaderless',
  'under-replicated': 'Under-replicated',
  lagging: 'Lagging',
};

const COLUMNS: readonly Column<PartitionOverview>[] = [
  {
    title: 'Partition',
    cell: ({ topic, partition }) => (
      <a href={href(path`/topics/${topic}`)}>
        <Name value={`${topic}-${partition}`} />
      </a>
    ),
  },
  {
    title: 'Leader',
    cell: ({ leaderId }) => (leaderId < 0 ? <Badge tone="bad">none</Badge> : leaderId),
  },
  {
    title: 'Epoch',
    isNumber: true,
    isSecondary: true,
    cell: ({ leaderEpoch }) => formatCount(leaderEpoch < 0 ? null : leaderEpoch),
  },
  { title: 'Replicas', isSecondary: true, cell: ({ replicas }) => replicas.join(', ') },
  {
    title: 'In sync',
    cell: ({ replicas, inSync }) => {
      const text = replicas.filter((id) => inSync.includes(id)).join(', ') || 'none';
      return inSync.length < replicas.length ? <Badge tone="warn">{text}</Badge> : text;
    },
  },
  {
    title: 'High watermark',
    isNumber: true,
    isSecondary: true,
    cell: ({ highWatermark }) => formatCount(highWatermark),
  },
  {
    title: 'Lag',
    isNumber: true,
    cell: ({ lag }) =>
      lag === null || lag.length === 0
        ? formatCount(lag?.length)
        : lag.map(({ nodeId, records }) => (
            <div key={nodeId}>
              <span class="muted">node {nodeId}:</span> {formatCount(records)}
            </div>
          )),
  },
];

export function PartitionsPanel({ overview }: { readonly overview: ClusterOverview }): JSX.Element {
  const [wanted] = useQuery('partitions');
  const tab = Object.hasOwn(TABS, wanted) ? wanted : 'worst';
  return (
    <Panel title="Partitions">
      <Tabs name="partitions" current={tab} tabs={TABS} />
      {tab !== 'worst' ? (
        <PartitionList state={tab === 'all' ? null : tab} overview={overview} />
      ) : (
        <PartitionTable
          rows={overview.worstPartitions}
          empty={overview.partitions.total > 0 ? 'Every replica is up to date' : 'No topics yet'}
        />
      )}
    </Panel>
  );
}

function PartitionList(props: {
  readonly state: string | null;
  readonly overview: ClusterOverview;
}): JSX.Element {
  const { state, overview } = props;
  const { q: search, leader, replica } = useRoute().query;
  const paging = usePaging();
  const query = { state, search, leader, replica, offset: paging.start, limit: PAGE_ROWS };
  const resource = useResource<PartitionPage>(withQuery('/cluster/partitions', query), POLL_MS);
  const nodeFilter = (name: string, label: string, value = ''): JSX.Element => (
    <select
      aria-label={label}
      value={value}
      onChange={({ currentTarget }) => updateQuery({ [name]: currentTarget.value, page: null })}
    >
      <option value="">{label}: any node</option>
      {overview.nodes.map(({ nodeId }) => (
        <option key={nodeId} value={nodeId}>
          {label}: node {nodeId}
        </option>
      ))}
    </select>
  );
  return (
    <>
      <div class="row">
        <SearchBox label="Filter by topic" />
        {nodeFilter('leader', 'Leader', leader)}
        {nodeFilter('replica', 'Replica', replica)}
      </div>
      <Loaded resource={resource}>
        {({ total, partitions }) => (
          <>
            <PartitionTable rows={partitions} empty="No partition matches" />
            <Pager paging={paging} total={total} />
          </>
        )}
      </Loaded>
    </>
  );
}

function PartitionTable(props: {
  readonly rows: readonly PartitionOverview[];
  readonly empty: string;
}): JSX.Element {
  return (
    <Table
      label="Partitions"
      columns={COLUMNS}
      rows={props.rows}
      rowKey={({ topic, partition }) => `${topic}/${partition}`}
      empty={<Empty title={props.empty} />}
    />
  );
}
