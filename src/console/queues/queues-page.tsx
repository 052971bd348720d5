/** The list of queues and other subscriptions. */
import type { JSX } from 'preact';
import type { SubscriptionSummary } from '../../service/queues/queue-views.js';
import { useResource } from '../api/use-resource.js';
import { useQuery } from '../router.js';
import { SearchBox } from '../ui/form.js';
import { Page } from '../ui/page.js';
import { Empty, Loaded } from '../ui/states.js';
import { type Column, PAGE_ROWS, Pager, Table, usePaging } from '../ui/table.js';
import { Badge, Name } from '../ui/text.js';
import { withQuery } from '../url.js';
import { DEPTH_COLUMNS, statusOf } from './depth-columns.js';
import { queueHref, type SubscriptionList } from './queue-api.js';
import { CreateQueue } from './settings-dialogs.js';

const POLL_MS = 3_000;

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
  const [search] = useQuery('q');
  const paging = usePaging();
  const url = withQuery('/subscriptions', { search, offset: paging.start, limit: PAGE_ROWS });
  const list = useResource<SubscriptionList>(url, POLL_MS);
  const empty =
    search === '' ? (
      <Empty title="No queues yet">Create one here, or declare one over HTTP, AMQP or NSQ.</Empty>
    ) : (
      <Empty title="No queue or subscription matches the search" />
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
        <Loaded resource={list}>
          {({ items, total }) => (
            <>
              <Table
                label="Queues"
                columns={COLUMNS}
                rows={items}
                rowKey={({ topic, name }) => `${topic} ${name}`}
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
