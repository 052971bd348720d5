/** The timeline of elections, newest first. */
import type { JSX } from 'preact';
import type { ElectionEvent, ElectionReason } from '../../service/cluster/cluster-types.js';
import { useResource } from '../api/use-resource.js';
import { useQuery } from '../router.js';
import { formatCount, formatDuration, formatTime, plural } from '../ui/format.js';
import { Panel } from '../ui/page.js';
import { Empty, Loaded } from '../ui/states.js';
import { type Column, Table } from '../ui/table.js';
import { Badge, Name, type Tone } from '../ui/text.js';

const POLL_MS = 2_000;
const RECENT_EVENTS = 6;
const EVENTS_MAX = 500;

const REASONS: Readonly<Record<ElectionReason, readonly [Tone, string]>> = {
  start: ['neutral', 'started'],
  'link-closed': ['bad', 'leader lost'],
  'link-silent': ['bad', 'leader silent'],
  timeout: ['warn', 'timeout'],
  transfer: ['info', 'transfer'],
  recovery: ['warn', 'recovery'],
};

const COLUMNS: readonly Column<ElectionEvent>[] = [
  {
    title: 'Time',
    cell: ({ firstMs }) => {
      const [day, time = ''] = formatTime(firstMs).split(' ');
      return (
        <span class="time" title={`${day} ${time}`}>
          <span class="wide-only">{day} </span>
          {time.slice(0, 8)}
        </span>
      );
    },
  },
  {
    title: 'Reason',
    cell: ({ reason }) => <Badge tone={REASONS[reason][0]}>{REASONS[reason][1]}</Badge>,
  },
  { title: 'Outcome', cell: (event) => <Outcome event={event} /> },
];

export function ElectionsPanel(): JSX.Element {
  const [shown, setShown] = useQuery('elections', 'recent');
  const isAll = shown === 'all';
  const url = `/cluster/elections?limit=${isAll ? EVENTS_MAX : RECENT_EVENTS}`;
  const resource = useResource<{ events: ElectionEvent[] }>(url, POLL_MS);
  const toggle = (
    <button type="button" class="link" onClick={() => setShown(isAll ? 'recent' : 'all')}>
      {isAll ? 'Show recent' : 'Show all'}
    </button>
  );
  return (
    <Panel title="Elections" actions={toggle}>
      <Loaded resource={resource}>
        {({ events }) => (
          <Table
            label="Elections"
            columns={COLUMNS}
            rows={events}
            rowKey={({ group, reason, firstMs }) => `${group} ${reason} ${firstMs}`}
            empty={<Empty title="No elections yet" />}
          />
        )}
      </Loaded>
    </Panel>
  );
}

function Outcome({ event }: { readonly event: ElectionEvent }): JSX.Element {
  const { group, count, winners, elections, firstMs, lastMs } = event;
  const lines = elections.map(({ topic, partition, leaderId, leaderEpoch }, i) => (
    <div key={i}>
      Node {leaderId}{' '}
      {group === 'metadata' ? (
        'became the controller'
      ) : (
        <>
          leads <Name value={`${topic}-${partition}`} />
        </>
      )}{' '}
      <span class="muted">(epoch {leaderEpoch})</span>
    </div>
  ));
  if (count === 1) return <>{lines}</>;
  const duration = formatDuration(Math.max(1, lastMs - firstMs));
  const shares = winners.map((won) => `node ${won.nodeId} won ${formatCount(won.count)}`);
  return (
    <details>
      <summary>
        {plural(count, 'partition election')} in {duration}: {shares.join(', ')}
      </summary>
      {lines}
      {count > lines.length && (
        <div class="muted">and {formatCount(count - lines.length)} more</div>
      )}
    </details>
  );
}
