/** The first messages of a subscription in one state. Reading them leases nothing. */
import type { JSX } from 'preact';
import { useEffect, useRef } from 'preact/hooks';
import { printable } from '../../base/printable.js';
import { type Resource, useResource } from '../api/use-resource.js';
import { useQuery } from '../router.js';
import { BytesPreview } from '../ui/bytes-view.js';
import { formatCount } from '../ui/format.js';
import { Empty, Loaded } from '../ui/states.js';
import { type Column, PAGE_ROWS, PagedTable } from '../ui/table.js';
import { Badge, Name, Time } from '../ui/text.js';
import { CancelMessage } from './message-actions.js';
import { bytesOf, MessageDialog, originOf, traceLink } from './message-dialog.js';
import { type Message, routeOf, type SubscriptionRef } from './queue-api.js';
import './message-table.css';

export type State = 'available' | 'leased' | 'scheduled' | 'retrying' | 'dead-lettering';

type Props = {
  readonly of: SubscriptionRef;
  readonly state: State;
  readonly count: number;
  /** Bodies can be large, so they are loaded again only when this or the count changes. */
  readonly version?: string;
  readonly empty: string;
};

const MESSAGES_MAX = 1_000;
/** Enough for a preview, and whole groups of base64. */
const PREVIEW_CHARS = 400;
const DETAIL_CHARS = 120;

const STORED: Column<Message> = {
  title: 'Stored',
  isSecondary: true,
  cell: ({ timestamp }) => <Time ms={timestamp} isRelative />,
};
const attempts = (title: string): Column<Message> => {
  return { title, isNumber: true, cell: (it) => it.attempts };
};
const until = (title: string): Column<Message> => {
  return { title, cell: ({ untilMs }) => <Time ms={untilMs} isRelative /> };
};
const STATE_COLUMNS: Readonly<Record<State, readonly Column<Message>[]>> = {
  available: [STORED],
  leased: [attempts('Attempt'), until('Lease ends')],
  scheduled: [until('Due')],
  retrying: [attempts('Failures'), until('Due')],
  'dead-lettering': [attempts('Attempts')],
};
const DEAD_LETTER_COLUMNS: readonly Column<Message>[] = [
  {
    title: 'Reason',
    cell: ({ deadLetter }) =>
      deadLetter && (
        <>
          <Badge tone="bad">{printable(shorten(deadLetter.reason))}</Badge>{' '}
          {deadLetter.detail && <Name value={shorten(deadLetter.detail)} />}
        </>
      ),
  },
  { title: 'Attempts', isNumber: true, isSecondary: true, cell: (it) => it.deadLetter?.attempts },
  { title: 'Origin', isSecondary: true, cell: originOf },
  STORED,
];

export function MessageTable({ of, state, count, version, empty }: Props): JSX.Element {
  const [more, setMore] = useQuery('more');
  const [selectedId, select] = useQuery('message');
  const max = more === '' ? PAGE_ROWS : MESSAGES_MAX;
  const url = routeOf(of, 'messages', { state, max, raw: true });
  const loaded = useResource<{ messages: Message[] }>(url);
  useReloadOnChange(loaded, `${count} ${version}`);
  // An open message stays open when it leaves the list.
  const selected = useRef<Message | null>(null);
  const found = loaded.data?.messages.find((message) => idOf(message) === selectedId);
  if (found !== undefined) selected.current = found;
  return (
    <Loaded resource={loaded}>
      {({ messages }) => (
        <div class="messages stack">
          <PagedTable
            label="Messages"
            columns={columnsOf(of, state, messages, select)}
            rows={messages}
            rowKey={idOf}
            empty={<Empty title={empty} />}
          />
          {messages.length > 0 && count > messages.length && (
            <p class="muted">
              The first {formatCount(messages.length)} of {formatCount(count)}.{' '}
              {more === '' && (
                <button type="button" class="link" onClick={() => setMore('true')}>
                  Load up to {formatCount(MESSAGES_MAX)}
                </button>
              )}
            </p>
          )}
          {selected.current && idOf(selected.current) === selectedId && (
            <MessageDialog topic={of.topic} message={selected.current} onClose={() => select('')} />
          )}
        </div>
      )}
    </Loaded>
  );
}

/** Waits for the previous load, so that changes cannot keep aborting a slow one. */
function useReloadOnChange({ data, reload }: Resource<unknown>, version: string): void {
  const requested = useRef({ version, over: data });
  useEffect(() => {
    const { current } = requested;
    if (version === current.version || data === undefined || data === current.over) return;
    requested.current = { version, over: data };
    reload();
  }, [version, data]);
}

function columnsOf(
  of: SubscriptionRef,
  state: State,
  messages: readonly Message[],
  select: (id: string) => void,
): Column<Message>[] {
  const hasDeadLetters = state === 'available' && messages.some((it) => it.deadLetter);
  const isCancellable = state !== 'leased' && state !== 'dead-lettering';
  return [
    {
      title: 'Offset',
      cell: (message) => (
        <button type="button" class="link" onClick={() => select(idOf(message))}>
          {idOf(message)}
        </button>
      ),
    },
    { title: 'Key', isSecondary: true, cell: (it) => previewOf(it.key, it.keyEncoding) },
    { title: 'Value', cell: (it) => previewOf(it.value, it.valueEncoding) },
    ...(hasDeadLetters ? DEAD_LETTER_COLUMNS : STATE_COLUMNS[state]),
    {
      title: 'Actions',
      cell: (message) => (
        <div class="row">
          {isCancellable && <CancelMessage of={of} message={message} />}
          {traceLink({ topic: of.topic, message })}
        </div>
      ),
    },
  ];
}

function previewOf(text: string | null, encoding?: string): JSX.Element {
  return <BytesPreview bytes={bytesOf(text?.slice(0, PREVIEW_CHARS) ?? null, encoding)} />;
}

function shorten(text: string): string {
  return text.length > DETAIL_CHARS ? `${text.slice(0, DETAIL_CHARS)}…` : text;
}

function idOf({ partition, offset }: Message): string {
  return `${partition}:${offset}`;
}
