/** The list of consumer and share groups, with their state and lag. */
import type { JSX } from 'preact';
import type { GroupSummary } from '../../service/groups/group-views.js';
import { Listing } from '../admin/listing.js';
import { href } from '../router.js';
import { SearchBox } from '../ui/form.js';
import { formatCount } from '../ui/format.js';
import { Page } from '../ui/page.js';
import { Empty } from '../ui/states.js';
import type { Column } from '../ui/table.js';
import { Name } from '../ui/text.js';
import { path } from '../url.js';
import { GroupState, Lag, protocolOf, TopicLink } from './group-text.js';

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
  const empty = (
    <Empty title="No groups yet">
      A group appears when a consumer joins it: <code>lograft consume TOPIC --group NAME</code>
    </Empty>
  );
  return (
    <Page title="Groups" actions={<SearchBox label="Search groups" />}>
      <div class="panel stack">
        <Listing
          label="Groups"
          url="/groups"
          columns={COLUMNS}
          rowKey={({ groupId }) => groupId}
          empty={empty}
        />
      </div>
    </Page>
  );
}
