/** A topic's key figures, and its partitions with their leaders, replicas and offsets. */
import type { JSX } from 'preact';
import type {
  PartitionSummary,
  TopicDetail,
  TopicSummary,
} from '../../frontend/http/handlers/browse/browse-types.js';
import { api } from '../api/client.js';
import { useResource } from '../api/use-resource.js';
import { href, useQuery } from '../router.js';
import { ActionButton } from '../ui/dialog.js';
import { Field, textOf } from '../ui/form.js';
import { formatCount, plural } from '../ui/format.js';
import { Panel, Stat, Stats } from '../ui/page.js';
import { Empty, Loaded } from '../ui/states.js';
import { type Column, PAGE_ROWS, Pager, Table, usePaging } from '../ui/table.js';
import { Badge } from '../ui/text.js';
import { path, withQuery } from '../url.js';
import { Health, POLL_MS, QueryToggle, TopicFrame, type TopicProps } from './topic-frame.js';

export function TopicPartitions({ params: { topic = '' } }: TopicProps): JSX.Element {
  const paging = usePaging();
  const [unhealthy] = useQuery('unhealthy');
  const query = { unhealthy, offset: paging.start, limit: PAGE_ROWS };
  const detail = useResource<TopicDetail>(
    withQuery(path`/topics/${topic}/summary`, query),
    POLL_MS,
  );
  const summary = detail.data?.topic;
  const actions = (
    <>
      <QueryToggle name="unhealthy" label="Only unhealthy" />
      {summary && <AddPartitions topic={summary} />}
    </>
  );
  return (
    <TopicFrame topic={topic} tab="Partitions">
      <Stats>
        <Stat label="Health">{summary ? <Health topic={summary} /> : '–'}</Stat>
        <Stat label="Messages">{formatCount(summary?.records)}</Stat>
        <Stat label="Partitions">{formatCount(summary?.partitions)}</Stat>
        <Stat label="Replication factor">{formatCount(summary?.replicationFactor)}</Stat>
      </Stats>
      <Panel title="Partitions" actions={actions}>
        <Loaded resource={detail}>
          {({ partitions, total }) => (
            <>
              <Table
                label="Partitions"
                columns={columnsOf(topic)}
                rows={partitions}
                rowKey={({ partition }) => partition}
                empty={<Empty title="No partition matches" />}
              />
              <Pager paging={paging} total={total} />
            </>
          )}
        </Loaded>
      </Panel>
    </TopicFrame>
  );
}

function columnsOf(topic: string): Column<PartitionSummary>[] {
  return [
    {
      title: 'Partition',
      cell: ({ partition }) => (
        <a
          href={href(path`/topics/${topic}/messages`, { partition })}
          aria-label={`Messages of partition ${partition}`}
        >
          {partition}
        </a>
      ),
    },
    {
      title: 'Leader',
      cell: ({ leader }) => (leader < 0 ? <Badge tone="bad">none</Badge> : leader),
    },
    {
      title: 'Replicas',
      cell: ({ replicas, inSync }) => (
        <div class="row">
          {replicas.map((id) => (
            <Badge key={id} tone={inSync.includes(id) ? 'neutral' : 'warn'}>
              {inSync.includes(id) ? id : `${id} out of sync`}
            </Badge>
          ))}
        </div>
      ),
    },
    {
      title: 'Start offset',
      isNumber: true,
      isSecondary: true,
      cell: (p) => formatCount(p.logStartOffset),
    },
    { title: 'End offset', isNumber: true, cell: (p) => formatCount(p.highWatermark) },
  ];
}

function AddPartitions({ topic }: { readonly topic: TopicSummary }): JSX.Element {
  const add = async (form: FormData): Promise<string> => {
    const partitions = Number(textOf(form, 'partitions'));
    await api.patch(path`/topics/${topic.name}/partitions`, { partitions });
    return `The topic has ${plural(partitions, 'partition')}.`;
  };
  return (
    <ActionButton label="Add partitions" title="Add partitions" submitLabel="Add" onSubmit={add}>
      <p>
        Partitions cannot be removed again. Keys will map to other partitions, so a key's new
        messages can be consumed before its old ones.
      </p>
      <Field label="New total" hint={`The topic has ${plural(topic.partitions, 'partition')}.`}>
        <input name="partitions" type="number" min={topic.partitions + 1} required />
      </Field>
    </ActionButton>
  );
}
