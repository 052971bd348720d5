/** The list of groups. */
import type { JSX } from 'preact';
import type { Page as Listing } from '../../service/admin/admin-types.js';
import type { GroupSummary } from '../../service/groups/group-views.js';
import { useResource } from '../api/use-resource.js';
import { href, useQuery } from '../router.js';
import { SearchBox } from '../ui/form.js';
import { formatCount } from '../ui/format.js';
import { Page } from '../ui/page.js';
import { Empty, Loaded } from '../ui/states.js';
import { type Column, PAGE_ROWS, Pager, Table, usePaging } from '../ui/table.js';
import { Name } from '../ui/text.js';
import { path, withQuery } from '../url.js';
import { GroupState, Lag, protocolOf, TopicLink } from './group-text.js';

const POLL_MS = 5_000;
const TOPICS_SHOWN = 3;

const COLUMNS: readonly Column<GroupSummary>[] = [
  {
    title: 'Group',
    cell: ({ groupId }) => (
      <a href={href(path`/groups/${groupId}`)}>
        <Name value={groupId} />
      </a>
    ),
  },
  { title: 'State', cell: ({ state }) => <GroupState state={state} /> },
  { title: 'Protocol', isSecondary: true, cell: (group) => <Name value={protocolOf(group)} /> },
  {
    title: 'Topics',
    isSecondary: true,
    cell: ({ topics }) => (
      <div class="row">
        {topics.slice(0, TOPICS_SHOWN).map((topic) => (
          <TopicLink key={topic} topic={topic} />
        ))}
        {topics.length > TOPICS_SHOWN && `and ${formatCount(topics.length - TOPICS_SHOWN)} more`}
      </div>
    ),
  },
  { title: 'Members', isNumber: true, cell: ({ memberCount }) => formatCount(memberCount) },
  { title: 'Lag', isNumber: true, cell: (group) => <Lag of={group} /> },
];

export function GroupsPage(): JSX.Element {
  const [search] = useQuery('q');
  const paging = usePaging();
  const url = withQuery('/groups', { search, offset: paging.start, limit: PAGE_ROWS });
  const groups = useResource<Listing<GroupSummary>>(url, POLL_MS);
  const empty =
    search === '' ? (
      <Empty title="No groups yet">
        A group appears when a consumer joins it: <code>lograft consume TOPIC --group NAME</code>
      </Empty>
    ) : (
      <Empty title="No group matches the search" />
    );
  return (
    <Page title="Groups" actions={<SearchBox label="Search groups" />}>
      <div class="panel stack">
        <Loaded resource={groups}>
          {({ items, total }) => (
            <>
              <Table
                label="Groups"
                columns={COLUMNS}
                rows={items}
                rowKey={({ groupId }) => groupId}
                empty={empty}
              />
              <Pager paging={paging} total={total} />
            </>
          )}
        </Loaded>
      </div>
    </Page>
  );
}
