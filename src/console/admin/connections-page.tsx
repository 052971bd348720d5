/** `#/connections?protocol=&node=&q=`: the client connections of the whole cluster. */
import type { JSX } from 'preact';
import { useEffect, useRef } from 'preact/hooks';
import type { ClientConnection, ConnectionPage } from '../../service/admin/admin-types.js';
import { api } from '../api/client.js';
import { useResource } from '../api/use-resource.js';
import { href, updateQuery, useRoute } from '../router.js';
import { ActionButton } from '../ui/dialog.js';
import { SearchBox } from '../ui/form.js';
import { formatCount, formatDuration, formatTime, plural } from '../ui/format.js';
import { Facts, Page, Panel, Tabs } from '../ui/page.js';
import { Empty, Loaded, Note } from '../ui/states.js';
import { type Column, PAGE_ROWS, Table } from '../ui/table.js';
import { Badge, Name } from '../ui/text.js';
import { path, withQuery } from '../url.js';

const POLL_MS = 3_000;

const COLUMNS: readonly Column<ClientConnection>[] = [
  { title: 'Peer', cell: ({ peer }) => <Name value={peer} /> },
  { title: 'Protocol', cell: ({ protocol }) => protocol },
  { title: 'Client name', isSecondary: true, cell: clientNameOf },
  { title: 'User', isSecondary: true, cell: userOf },
  {
    title: 'Node',
    isSecondary: true,
    cell: ({ nodeId }) => (
      <a href={href('/connections', { node: nodeId })} aria-label={`Connections of node ${nodeId}`}>
        {nodeId}
      </a>
    ),
  },
  { title: 'Listener', isSecondary: true, cell: ({ listener }) => listener },
  {
    title: 'TLS',
    isSecondary: true,
    cell: (it) => (it.hasTls ? <Badge tone="ok">TLS</Badge> : <span class="muted">no</span>),
  },
  {
    title: 'Age',
    isNumber: true,
    cell: (it) => <span title={formatTime(it.openedAtMs)}>{formatDuration(it.ageMs)}</span>,
  },
  { title: 'Actions', cell: (connection) => <Disconnect connection={connection} /> },
];

export function ConnectionsPage(): JSX.Element {
  const { protocol = '', node, q: search, page: after } = useRoute().query;
  // The cursor goes by the name `page`, which the tabs and the search box reset.
  const query = { protocol, node, search, after, limit: PAGE_ROWS };
  const resource = useResource<ConnectionPage>(withQuery('/connections', query), POLL_MS);
  // The tabs stay in place, and keep the focus, while another filter loads.
  const counts = useRef<ConnectionPage['counts']>({});
  counts.current = resource.data?.counts ?? counts.current;
  const actions = (
    <>
      {node && (
        <button type="button" onClick={() => updateQuery({ node: null, page: null })}>
          Show all nodes
        </button>
      )}
      <SearchBox label="Search clients" />
    </>
  );
  return (
    <Page title="Connections">
      <Panel title={node ? `Clients of node ${node}` : 'Clients'} actions={actions}>
        <Tabs name="protocol" current={protocol} tabs={tabsOf(counts.current, protocol)} />
        <Loaded resource={resource}>{(page) => <Results page={page} />}</Loaded>
        <CursorPager after={after ?? ''} page={resource.data} />
      </Panel>
    </Page>
  );
}

function tabsOf(counts: ConnectionPage['counts'], current: string): Record<string, JSX.Element> {
  const total = Object.values(counts).reduce((sum, count) => sum + count, 0);
  const all = Object.entries({ [current]: 0, ...counts, '': total });
  const tabs = all
    .sort(([a], [b]) => (a < b ? -1 : 1))
    .map(([protocol, count]) => [
      protocol,
      <>
        {protocol || 'All'} <Badge>{formatCount(count)}</Badge>
      </>,
    ]);
  return Object.fromEntries(tabs);
}

function Results({ page }: { readonly page: ConnectionPage }): JSX.Element {
  return (
    <>
      {page.missingNodes.length > 0 && (
        <Note tone="warn">
          The list is incomplete: node {page.missingNodes.join(', ')} did not respond.
        </Note>
      )}
      <Table
        label="Connections"
        columns={COLUMNS}
        rows={page.items}
        rowKey={({ id }) => id}
        empty={<Empty title="No connections match" />}
      />
    </>
  );
}

function CursorPager(props: {
  readonly after: string;
  readonly page: ConnectionPage | undefined;
}): JSX.Element | null {
  const { after, page } = props;
  // A cursor leads only forward, so the way back is remembered.
  const previous = useRef(new Map<string, string>());
  useEffect(() => {
    if (page?.next) previous.current.set(page.next, after);
  }, [page?.next]);
  if (after === '' && !page?.next) return null;
  const button = (label: string, to: string | null | undefined): JSX.Element => (
    <button
      type="button"
      aria-disabled={(to ?? after) === after}
      onClick={() => updateQuery({ page: to ?? after })}
    >
      {label}
    </button>
  );
  return (
    <div class="row end">
      {page && <span class="muted">{plural(page.total, 'connection')}, oldest first</span>}
      {button('First', '')}
      {button('Previous', previous.current.get(after))}
      {button('Next', page?.next)}
    </div>
  );
}

function Disconnect({ connection }: { readonly connection: ClientConnection }): JSX.Element {
  const { id, peer, protocol, nodeId } = connection;
  const facts = {
    Peer: peer,
    Protocol: protocol,
    'Client name': clientNameOf(connection),
    User: userOf(connection),
    Node: nodeId,
  };
  return (
    <ActionButton
      label="Close"
      ariaLabel={`Close ${peer}`}
      title="Close this connection?"
      submitLabel="Close connection"
      isDestructive
      onSubmit={() => api.delete(path`/connections/${id}`).then(() => `Closed ${peer}`)}
    >
      <Facts of={facts} />
      <p>Its requests in progress fail. Most clients reconnect: deny one with an ACL to stop it.</p>
    </ActionButton>
  );
}

function clientNameOf({ clientName }: ClientConnection): JSX.Element {
  return clientName === null ? <span class="muted">–</span> : <Name value={clientName} />;
}

function userOf({ principal }: ClientConnection): JSX.Element {
  if (principal === null) return <span class="muted">not logged in</span>;
  return <Name value={principal.replace(/^User:/, '')} />;
}
