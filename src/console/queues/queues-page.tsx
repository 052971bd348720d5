/** The list of queues and other subscriptions. */
import type { JSX } from 'preact';
import type { SubscriptionSummary } from '../../service/queues/queue-views.js';
import { Listing } from '../admin/listing.js';
import { SearchBox } from '../ui/form.js';
import { Page } from '../ui/page.js';
import { Empty } from '../ui/states.js';
import type { Column } from '../ui/table.js';
import { Badge, Name } from '../ui/text.js';
import { DEPTH_COLUMNS, statusOf } from './depth-columns.js';
import { queueHref } from './queue-api.js';
import { CreateQueue } from './settings-dialogs.js';

const COLUMNS: readonly Column<SubscriptionSummary>[] = [
  {
    title: 'Queue / subscription',
    cell: (row) => {
      const { topic, name, isQueue } = row;
      return (
        <div class="row">
          <a href={queueHref(topic, name)}>
            <Name value={(name ?? topic) === topic ? topic : `${topic} / ${name}`} />
          </a>
          {!isQueue && <Badge>topic</Badge>}
          {statusOf(row)}
        </div>
      );
    },
  },
  ...DEPTH_COLUMNS,
];

export function QueuesPage(): JSX.Element {
  const empty = (
    <Empty title="No queues yet">Create one here, or use one from any queue client.</Empty>
  );
  const actions = (
    <>
      <SearchBox label="Search queues" />
      <CreateQueue />
    </>
  );
  return (
    <Page title="Queues" actions={actions}>
      <div class="panel stack">
        <Listing
          label="Queues"
          url="/subscriptions"
          columns={COLUMNS}
          rowKey={({ topic, name }) => `${topic} ${name}`}
          empty={empty}
        />
      </div>
    </Page>
  );
}
