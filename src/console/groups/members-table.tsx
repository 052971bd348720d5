/** The members of a group with their assignments. */
import type { JSX } from 'preact';
import type { GroupMember } from '../../service/groups/group-views.js';
import { type Column, PagedTable } from '../ui/table.js';
import { Name } from '../ui/text.js';
import { TopicLink } from './group-text.js';
import { formatRanges } from './partition-ranges.js';

const COLUMNS: readonly Column<GroupMember>[] = [
  { title: 'Client', cell: (it) => <Name value={it.clientId} />, sortBy: (it) => it.clientId },
  { title: 'Host', cell: (it) => it.host, sortBy: (it) => it.host },
  {
    title: 'Member id',
    isSecondary: true,
    cell: ({ memberId, instanceId }) => (
      <>
        <Name value={memberId} />
        {instanceId !== null && (
          <div class="muted">
            static: <Name value={instanceId} />
          </div>
        )}
      </>
    ),
  },
  {
    title: 'Assignment',
    cell: ({ assignment }) =>
      assignment.length === 0 ? (
        <span class="muted">none</span>
      ) : (
        assignment.map(({ topic, partitions }) => (
          <div key={topic}>
            <TopicLink topic={topic} /> {formatRanges(partitions)}
          </div>
        ))
      ),
  },
];

export function MembersTable(props: { readonly members: readonly GroupMember[] }): JSX.Element {
  return (
    <PagedTable
      label="Members"
      prefix="members-"
      columns={COLUMNS}
      rows={props.members}
      rowKey={({ memberId }) => memberId}
    />
  );
}
