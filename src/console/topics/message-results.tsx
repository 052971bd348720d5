/** The messages that a search has found: in pages with the search's progress, or as a live tail. */
import type { JSX } from 'preact';
import { useEffect, useRef, useState } from 'preact/hooks';
import type {
  RecordPreview,
  SearchRequest,
} from '../../frontend/http/handlers/browse/browse-types.js';
import { useLoader } from '../api/use-resource.js';
import { href, useRoute } from '../router.js';
import { BytesPreview } from '../ui/bytes-view.js';
import { formatBytes, formatCount, plural } from '../ui/format.js';
import { Panel } from '../ui/page.js';
import { Empty, ErrorNote, Loading, Note } from '../ui/states.js';
import { type Column, Table } from '../ui/table.js';
import { Badge, Time } from '../ui/text.js';
import { toast } from '../ui/toast.js';
import { bytesOf } from './message-detail.js';
import { type Found, searchPage, TAIL_ROWS_MAX, type TailState, tail } from './search-steps.js';

const PARTITIONS_NAMED_MAX = 10;

/** Give these components a `key` that changes with their props. */
type Props = { readonly topic: string; readonly request: SearchRequest };

export function MessagePages({ topic, request }: Props): JSX.Element {
  const [page, setPage] = useState({ request, serial: 0 });
  const [isStopped, setStopped] = useState(false);
  const [found, setFound] = useState<Found | null>(null);
  const search = useLoader(isStopped ? null : String(page.serial), async (signal) => {
    const result = await searchPage(topic, page.request, signal, setFound);
    if (page.serial === 0 || result.records.length > 0 || found === null) return result;
    // Paging past the end keeps the last page.
    toast(`There are no ${result.isBackward ? 'older' : 'newer'} messages.`);
    setFound(found);
    return result;
  });
  const isBusy = !isStopped && search.data === undefined && search.error === null;
  const turn = (label: string, direction: 'backward' | 'forward'): JSX.Element => {
    const isOnward = found?.isBackward === (direction === 'backward');
    const isDisabled = isBusy || found === null || (isOnward && found.isBackward && found.isDone);
    const go = (): void => {
      if (isDisabled) return;
      const cursor = isOnward ? found.cursor : found.startCursor;
      setPage({ request: { ...request, direction, cursor }, serial: page.serial + 1 });
      setStopped(false);
    };
    return (
      <button type="button" aria-disabled={isDisabled} onClick={go}>
        {label}
      </button>
    );
  };
  const isNewestFirst = request.direction !== 'forward';
  const rows = found?.isBackward === isNewestFirst ? found.records : found?.records.toReversed();
  const buttons = [turn('Newer', 'forward'), turn('Older', 'backward')];
  return (
    <Panel
      title={isNewestFirst ? 'Newest first' : 'Oldest first'}
      actions={isNewestFirst ? buttons : buttons.reverse()}
    >
      {search.error && <ErrorNote error={search.error} retry={search.reload} />}
      {isBusy && <Progress found={found} stop={() => setStopped(true)} />}
      {isStopped && (
        <Note>
          The search was stopped.{' '}
          {found
            ? `${found.isBackward ? 'Older' : 'Newer'} continues it.`
            : 'Search starts it again.'}
        </Note>
      )}
      {found && <Warnings found={found} />}
      <Messages rows={rows ?? []} />
      {search.data && rows?.length === 0 && (
        <Empty title="No messages found">Change the search, or send a message.</Empty>
      )}
    </Panel>
  );
}

export function MessageTail({ topic, request }: Props): JSX.Element {
  const state = useRef<TailState>({ rows: [], hasGap: false }).current;
  const [isPaused, setPaused] = useState(false);
  const [found, setFound] = useState<Found | null>(null);
  const [error, setError] = useState<Error | null>(null);
  useEffect(() => {
    if (isPaused) return;
    const stop = new AbortController();
    setError(null);
    tail(topic, request, stop.signal, state, setFound).catch((thrown: Error) => {
      if (stop.signal.aborted) return;
      setError(thrown);
      setPaused(true);
    });
    return () => stop.abort();
  }, [isPaused]);
  const actions = (
    <>
      <Badge tone={isPaused ? 'neutral' : 'ok'}>{isPaused ? 'paused' : 'live'}</Badge>
      <button type="button" onClick={() => setPaused(!isPaused)}>
        {isPaused ? 'Resume' : 'Pause'}
      </button>
    </>
  );
  return (
    <Panel title="Live tail" actions={actions}>
      {error && <ErrorNote error={error} />}
      {state.hasGap && (
        <Note>Some messages were skipped to keep up. Add a condition to see fewer.</Note>
      )}
      {found ? <Warnings found={found} /> : !isPaused && <Loading />}
      <Messages rows={found?.records ?? []} />
      {found?.records.length === 0 && (
        <Empty title="Waiting for new messages">
          The latest {TAIL_ROWS_MAX} stay on this page.
        </Empty>
      )}
    </Panel>
  );
}

function Progress({ found, stop }: { readonly found: Found | null; readonly stop: () => void }) {
  const { scannedOffsets = 0, remainingOffsets = 0, pendingPartitions = 0 } = found ?? {};
  const total = scannedOffsets + remainingOffsets;
  return (
    <div class="row">
      <progress aria-label="Search progress" max={Math.max(1, total)} value={scannedOffsets} />
      <span class="muted">
        {pendingPartitions > 0
          ? `${plural(pendingPartitions, 'partition')} left to open`
          : `Searched ${formatCount(scannedOffsets)} of ${plural(total, 'offset')}`}
      </span>
      <button type="button" onClick={stop}>
        Stop
      </button>
    </div>
  );
}

function Warnings({ found }: { readonly found: Found }): JSX.Element {
  const { unavailablePartitions: skipped, unreadableBatches } = found;
  const named = skipped.slice(0, PARTITIONS_NAMED_MAX).join(', ');
  return (
    <>
      {skipped.length > 0 && (
        <Note tone="warn">
          Skipped {plural(skipped.length, 'partition')} without a leader: {named}
          {skipped.length > PARTITIONS_NAMED_MAX && ', …'}
        </Note>
      )}
      {unreadableBatches > 0 && (
        <Note tone="warn">Batches that cannot be decoded were skipped: {unreadableBatches}</Note>
      )}
    </>
  );
}

function Messages({ rows }: { readonly rows: readonly RecordPreview[] }): JSX.Element {
  const { path, query } = useRoute();
  const placeOf = ({ partition, offset }: RecordPreview) => `${partition}:${offset}`;
  const columns: Column<RecordPreview>[] = [
    {
      title: 'Partition:offset',
      cell: (record) => (
        <a href={href(path, { ...query, open: placeOf(record) })}>{placeOf(record)}</a>
      ),
    },
    { title: 'Time', isSecondary: true, cell: ({ timestamp }) => <Time ms={timestamp} /> },
    {
      title: 'Key',
      cell: (r) => <BytesPreview bytes={bytesOf(r.key, r.keyEncoding)} size={r.keyBytes} />,
    },
    {
      title: 'Value',
      cell: ({ value, valueEncoding, valueBytes }) =>
        value === null ? (
          <Badge>tombstone</Badge>
        ) : (
          <BytesPreview bytes={bytesOf(value, valueEncoding)} size={valueBytes} />
        ),
    },
    { title: 'Size', isNumber: true, isSecondary: true, cell: (r) => formatBytes(r.valueBytes) },
  ];
  return (
    <div class="messages">
      <Table label="Messages" columns={columns} rows={rows} rowKey={placeOf} empty={null} />
    </div>
  );
}
