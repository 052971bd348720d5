/** One queue, or a topic with subscriptions: the list of those, and the selected one. */
import type { JSX } from 'preact';
import type { SubscriptionSummary } from '../../service/queues/queue-views.js';
import { api } from '../api/client.js';
import { useResource } from '../api/use-resource.js';
import { BacklogHistory } from '../backlogs/backlog-history.js';
import { SubscriptionAudit } from '../backlogs/subscription-audit.js';
import { href, navigate, type PageProps, useQuery } from '../router.js';
import { ActionButton } from '../ui/dialog.js';
import { plural } from '../ui/format.js';
import { Page, Panel } from '../ui/page.js';
import { Empty, Loaded } from '../ui/states.js';
import { type Column, PAGE_ROWS, Pager, Table, usePaging } from '../ui/table.js';
import { Badge, Name } from '../ui/text.js';
import { path, withQuery } from '../url.js';
import { DEPTH_COLUMNS, statusOf } from './depth-columns.js';
import { SendMessage } from './message-actions.js';
import type { SubscriptionList } from './queue-api.js';
import { AddSubscription } from './settings-dialogs.js';
import { SubscriptionPanel } from './subscription-panel.js';

const POLL_MS = 2_000;
const PARENTS = [{ label: 'Queues', href: href('/queues') }];

export function QueuePage({ params }: PageProps): JSX.Element {
  const topic = params['topic'] as string;
  const paging = usePaging('subscriptions-page');
  const url = withQuery('/subscriptions', { topic, offset: paging.start, limit: PAGE_ROWS });
  const list = useResource<SubscriptionList>(url, POLL_MS);
  const rows = list.data?.items ?? [];
  const [first] = rows;
  const [chosen] = useQuery('subscription');
  const name = chosen || ((rows.find((row) => row.name === topic) ?? first)?.name ?? null);
  const actions = first && (
    <>
      <SendMessage topic={topic} />
      {first.isQueue && <DeleteQueue topic={topic} />}
    </>
  );
  const tools = (
    <>
      {first && (
        <a href={href(path`/topics/${topic}`)}>
          Topic with {plural(first.partitions, 'partition')}
        </a>
      )}
      <AddSubscription topic={topic} />
    </>
  );
  return (
    <Page title={topic} parents={PARENTS} actions={actions}>
      <Panel title="Subscriptions" actions={tools}>
        <Loaded resource={list}>
          {({ total }) => (
            <>
              <Table
                label="Subscription depths"
                columns={[nameColumn(total > 1 ? name : null), ...DEPTH_COLUMNS]}
                rows={rows}
                rowKey={(row) => row.name ?? ''}
                empty={
                  <Empty title="No queue or subscribed topic that you can see has this name" />
                }
              />
              <Pager paging={paging} total={total} />
            </>
          )}
        </Loaded>
      </Panel>
      {name !== null && (
        <>
          <BacklogHistory of={{ topic, subscription: name }} />
          <SubscriptionPanel key={name} of={{ topic, name }} />
          <SubscriptionAudit of={{ topic, name }} />
        </>
      )}
    </Page>
  );
}

function nameColumn(selected: string | null): Column<SubscriptionSummary> {
  return {
    title: 'Name',
    cell: (row) => (
      <div class="row">
        {row.name !== null && (
          <a href={href(path`/queues/${row.topic}`, { subscription: row.name })}>
            <Name value={row.name} />
          </a>
        )}
        {selected !== null && row.name === selected && <Badge tone="info">shown below</Badge>}
        {statusOf(row)}
      </div>
    ),
  };
}

function DeleteQueue({ topic }: { readonly topic: string }): JSX.Element {
  const remove = async (): Promise<string> => {
    await api.delete(path`/queues/${topic}`);
    navigate('/queues');
    return `Deleted the queue ${topic}.`;
  };
  return (
    <ActionButton
      label="Delete queue"
      title={`Delete ${topic}?`}
      submitLabel="Delete queue"
      isDestructive
      onSubmit={remove}
    >
      <p>All its messages and subscriptions are deleted. Its dead-letter queue stays.</p>
    </ActionButton>
  );
}
