/** The list of topics, which the node searches and pages, and the form that creates one. */
import type { JSX } from 'preact';
import type {
  TopicSummaries,
  TopicSummary,
} from '../../frontend/http/handlers/browse/browse-types.js';
import { api } from '../api/client.js';
import { useResource } from '../api/use-resource.js';
import { href, navigate, useRoute } from '../router.js';
import { ActionButton } from '../ui/dialog.js';
import { Field, SearchBox, textOf } from '../ui/form.js';
import { formatCount } from '../ui/format.js';
import { Page, Panel } from '../ui/page.js';
import { Empty, Loaded } from '../ui/states.js';
import { type Column, PAGE_ROWS, Pager, Table, usePaging } from '../ui/table.js';
import { Badge, Name } from '../ui/text.js';
import { path, withQuery } from '../url.js';
import { configValue, parsePairs } from './inputs.js';
import { Health, POLL_MS, QueryToggle } from './topic-frame.js';

const COLUMNS: readonly Column<TopicSummary>[] = [
  {
    title: 'Topic',
    cell: ({ name, isQueue, isInternal }) => (
      <>
        <a href={href(path`/topics/${name}`)}>
          <Name value={name} />
        </a>{' '}
        {isInternal ? <Badge>internal</Badge> : isQueue && <Badge tone="info">queue</Badge>}
      </>
    ),
  },
  { title: 'Health', cell: (topic) => <Health topic={topic} /> },
  {
    title: 'Partitions',
    isNumber: true,
    isSecondary: true,
    cell: (t) => formatCount(t.partitions),
  },
  { title: 'Replicas', isNumber: true, isSecondary: true, cell: (t) => t.replicationFactor },
  {
    title: 'Messages',
    isNumber: true,
    cell: ({ name, records }) => (
      <a href={href(path`/topics/${name}/messages`)}>
        {records === null ? 'Browse' : formatCount(records)}
      </a>
    ),
  },
];

export function TopicList(): JSX.Element {
  const { q: search, internal, unhealthy } = useRoute().query;
  const paging = usePaging();
  const query = { search, internal, unhealthy, offset: paging.start, limit: PAGE_ROWS };
  const list = useResource<TopicSummaries>(withQuery('/topic-summaries', query), POLL_MS);
  const empty =
    search || unhealthy || paging.start > 0 ? (
      <Empty title="No topic matches" />
    ) : (
      <Empty title="No topics yet">Create one to start sending messages.</Empty>
    );
  return (
    <Page title="Topics" actions={<CreateTopic />}>
      <div class="row">
        <SearchBox label="Search topics" />
        <QueryToggle name="unhealthy" label="Only unhealthy" />
        <QueryToggle name="internal" label="Show internal" />
      </div>
      <Panel title={list.data ? `Topics (${formatCount(list.data.total)})` : 'Topics'}>
        <Loaded resource={list}>
          {({ topics, total }) => (
            <>
              <Table
                label="Topics"
                columns={COLUMNS}
                rows={topics}
                rowKey={(t) => t.name}
                empty={empty}
              />
              <Pager paging={paging} total={total} />
            </>
          )}
        </Loaded>
      </Panel>
    </Page>
  );
}

function CreateTopic(): JSX.Element {
  return (
    <ActionButton
      label="Create topic"
      title="Create a topic"
      submitLabel="Create"
      isPrimary
      onSubmit={create}
    >
      <Field label="Name">
        <input name="name" required autocomplete="off" />
      </Field>
      <Field label="Partitions">
        <input name="partitions" type="number" min={1} placeholder="Broker default" />
      </Field>
      <Field label="Replication factor">
        <input name="replicas" type="number" min={1} placeholder="Broker default" />
      </Field>
      <Field label="Configs" hint="One name=value per line.">
        <textarea name="configs" rows={3} placeholder={'retention.ms=7d\ncleanup.policy=compact'} />
      </Field>
    </ActionButton>
  );
}

async function create(form: FormData): Promise<string> {
  const name = textOf(form, 'name').trim();
  const configs = parsePairs(textOf(form, 'configs'));
  await api.post('/topics', {
    name,
    partitions: Number(textOf(form, 'partitions') || -1),
    replicationFactor: Number(textOf(form, 'replicas') || -1),
    configs: Object.fromEntries(configs.map(({ key, value }) => [key, configValue(key, value)])),
  });
  navigate(path`/topics/${name}`);
  return `Created topic ${name}.`;
}
