/** One group: its members, its offset and lag in each partition, offset reset and deletion. */
import type { JSX } from 'preact';
import { useRef } from 'preact/hooks';
import type { GroupDetails, PartitionLag } from '../../service/groups/group-views.js';
import { api } from '../api/client.js';
import { useResource } from '../api/use-resource.js';
import { BacklogHistory } from '../backlogs/backlog-history.js';
import { href, navigate, type PageProps, updateQuery, useQuery } from '../router.js';
import { ActionButton } from '../ui/dialog.js';
import { formatCount, plural } from '../ui/format.js';
import { Page, Panel, Stat, Stats } from '../ui/page.js';
import { Empty, Loaded, Note } from '../ui/states.js';
import { type Column, PAGE_ROWS, Pager, Table, usePaging } from '../ui/table.js';
import { Name } from '../ui/text.js';
import { path, withQuery } from '../url.js';
import { GroupState, Lag, protocolOf, TopicLink } from './group-text.js';
import { MembersTable } from './members-table.js';
import { SeekButton } from './seek-dialog.js';

const POLL_MS = 3_000;
const PARENTS = [{ label: 'Groups', href: href('/groups') }];

type GroupProps = { readonly group: GroupDetails };

export function GroupPage({ params }: PageProps): JSX.Element {
  const groupId = params['group'] as string;
  const [topic] = useQuery('topic');
  const [sort] = useQuery('sort');
  const { start } = usePaging();
  const query = { group: groupId, topic, sort, offset: start, limit: PAGE_ROWS };
  const loaded = useResource<GroupDetails>(withQuery('/groups/describe', query), POLL_MS);
  // The page stays, and keeps the focus, while other partitions load.
  const shown = useRef(loaded.data);
  if (loaded.data !== undefined || loaded.error !== null) shown.current = loaded.data;
  const data = shown.current;
  return (
    <Page title={groupId} parents={PARENTS} actions={data && <Actions group={data} />}>
      <Loaded resource={{ ...loaded, data }}>
        {(group) => (
          <>
            <Stats>
              <Stat label="State">
                <GroupState state={group.state} />
              </Stat>
              <Stat label="Lag">
                <Lag of={group} />
              </Stat>
              <Stat label="Members">{formatCount(group.members.length)}</Stat>
              <Stat label="Topics">{formatCount(group.topics.length)}</Stat>
            </Stats>
            {group.unavailableCount > 0 && (
              <Note tone="warn">
                The lag leaves out {plural(group.unavailableCount, 'unavailable partition')}.
              </Note>
            )}
            <BacklogHistory of={{ group: groupId, topic }} />
            <Members group={group} />
            <Partitions group={group} />
          </>
        )}
      </Loaded>
    </Page>
  );
}

function Actions({ group }: GroupProps): JSX.Element {
  const { groupId, members, topics } = group;
  const urlOf = (route: string) => withQuery(route, { group: groupId });
  const refusal = members.length > 0 && (
    <Note tone="warn">
      The group has {plural(members.length, 'active member')}. Stop its consumers first.
    </Note>
  );
  const remove = async (): Promise<string> => {
    await api.delete(urlOf('/groups'));
    navigate('/groups');
    return `Deleted the group ${groupId}.`;
  };
  return (
    <>
      <SeekButton
        label="Reset offsets"
        previewUrl={urlOf('/groups/preview-reset')}
        topics={topics.map(({ topic }) => topic)}
        apply={(plan, partitions) => api.post(urlOf('/groups/reset'), { ...plan, partitions })}
      >
        {refusal}
      </SeekButton>
      <ActionButton
        label="Delete"
        title={`Delete ${groupId}?`}
        submitLabel="Delete group"
        isDestructive
        canSubmit={!refusal}
        onSubmit={remove}
      >
        {refusal}
        <p>
          {group.type === 'share'
            ? 'The subscriptions that the group created are deleted with their delivery state.'
            : 'Its committed offsets are deleted.'}{' '}
          Consumers that join later start where their reset policy says.
        </p>
      </ActionButton>
    </>
  );
}

function Members({ group }: GroupProps): JSX.Element {
  const { members, assignor, coordinator } = group;
  const facts = [
    `Protocol: ${protocolOf(group)}`,
    assignor === '' ? [] : `Assignor: ${assignor}`,
    coordinator < 0 ? [] : `Coordinator: node ${coordinator}`,
  ];
  const about = (
    <span class="muted">
      <Name value={facts.flat().join(' · ')} />
    </span>
  );
  return (
    <Panel title="Members" actions={about}>
      {members.length > 0 ? (
        <MembersTable members={members} />
      ) : (
        <Empty title="No active members" />
      )}
    </Panel>
  );
}

function Partitions({ group }: GroupProps): JSX.Element {
  const paging = usePaging();
  const [topic] = useQuery('topic');
  const [sort] = useQuery('sort');
  const choose = (name: string) => (event: Event) =>
    updateQuery({ [name]: (event.currentTarget as HTMLSelectElement).value, page: null });
  const controls = (
    <>
      <select aria-label="Topic filter" value={topic} onChange={choose('topic')}>
        <option value="">All topics</option>
        {group.topics.map((each) => (
          <option key={each.topic} value={each.topic}>
            {each.topic} (lag {formatCount(each.lag)})
          </option>
        ))}
      </select>
      <select aria-label="Order" value={sort} onChange={choose('sort')}>
        <option value="">By partition</option>
        <option value="lag">Highest lag first</option>
      </select>
    </>
  );
  return (
    <Panel title="Partitions" actions={controls}>
      <Table
        label="Offsets"
        columns={columnsOf(group)}
        rows={group.partitions.items}
        rowKey={(row) => `${row.partition} ${row.topic}`}
        empty={<Empty title="No offsets or assigned partitions" />}
      />
      <Pager paging={paging} total={group.partitions.total} />
    </Panel>
  );
}

function columnsOf({ groupId, type, members }: GroupDetails): Column<PartitionLag>[] {
  const clients = new Map(members.map((it) => [it.memberId, `${it.clientId} (${it.host})`]));
  const consumer = ({ topic, memberId }: PartitionLag) => {
    if (type === 'share') {
      return <a href={href(path`/queues/${topic}`, { subscription: groupId })}>Subscription</a>;
    }
    const client = memberId === null ? undefined : clients.get(memberId);
    return client === undefined ? <span class="muted">unassigned</span> : <Name value={client} />;
  };
  return [
    { title: 'Topic', cell: ({ topic }) => <TopicLink topic={topic} /> },
    { title: 'Partition', isNumber: true, cell: ({ partition }) => partition },
    { title: type === 'share' ? 'Settled below' : 'Committed', isNumber: true, cell: offsetLink },
    { title: 'End', isNumber: true, isSecondary: true, cell: (it) => formatCount(it.endOffset) },
    { title: 'Lag', isNumber: true, cell: ({ lag }) => formatCount(lag) },
    { title: 'Consumer', isSecondary: true, cell: consumer },
  ];
}

/** Opens the next record that the group will read. */
function offsetLink({ topic, partition, committedOffset: offset }: PartitionLag) {
  if (offset === null) return formatCount(offset);
  const target = href(path`/topics/${topic}/messages`, { partition, offset });
  return <a href={target}>{formatCount(offset)}</a>;
}
