/** What the pages of a topic share: the heading with its actions, the tabs, and small controls. */
import type { ComponentChildren, JSX } from 'preact';
import type { TopicSummary } from '../../frontend/http/handlers/browse/browse-types.js';
import { api } from '../api/client.js';
import { href, navigate, updateQuery, useQuery } from '../router.js';
import { ActionButton } from '../ui/dialog.js';
import { Field, textOf } from '../ui/form.js';
import { formatCount } from '../ui/format.js';
import { Page } from '../ui/page.js';
import { Badge, Name } from '../ui/text.js';
import { path } from '../url.js';
import { SendMessage } from './send-message.js';

export const POLL_MS = 5_000;

export type TopicProps = { readonly params: { readonly topic?: string } };

const TABS = { Partitions: '', Messages: '/messages', Configs: '/configs' } as const;

export function TopicFrame(props: {
  readonly topic: string;
  readonly tab: keyof typeof TABS;
  readonly children: ComponentChildren;
}): JSX.Element {
  const { topic } = props;
  const actions = (
    <>
      <SendMessage topic={topic} />
      <DeleteTopic topic={topic} />
    </>
  );
  return (
    <Page title={topic} parents={[{ label: 'Topics', href: href('/topics') }]} actions={actions}>
      <nav class="tabs" aria-label="Topic">
        {Object.entries(TABS).map(([tab, suffix]) => (
          <a
            key={tab}
            href={href(path`/topics/${topic}` + suffix)}
            aria-current={tab === props.tab ? 'page' : undefined}
          >
            {tab}
          </a>
        ))}
      </nav>
      {props.children}
    </Page>
  );
}

export function Health({ topic }: { readonly topic: TopicSummary }): JSX.Element {
  const { offlinePartitions: offline, underReplicatedPartitions: lagging } = topic;
  if (offline > 0) return <Badge tone="bad">{formatCount(offline)} offline</Badge>;
  if (lagging > 0) return <Badge tone="warn">{formatCount(lagging)} under-replicated</Badge>;
  return <Badge tone="ok">healthy</Badge>;
}

/** A checkbox for a query parameter that is `true` or absent. */
export function QueryToggle(props: { readonly name: string; readonly label: string }): JSX.Element {
  const [value] = useQuery(props.name);
  const toggle = () => updateQuery({ [props.name]: value ? null : true, page: null });
  return (
    <label>
      <input type="checkbox" checked={value !== ''} onChange={toggle} /> {props.label}
    </label>
  );
}

function DeleteTopic({ topic }: { readonly topic: string }): JSX.Element {
  const remove = async (form: FormData): Promise<string> => {
    if (textOf(form, 'name') !== topic) throw new Error('The name does not match.');
    await api.delete(path`/topics/${topic}`);
    navigate('/topics');
    return `Deleted topic ${topic}.`;
  };
  return (
    <ActionButton
      label="Delete topic"
      title="Delete this topic?"
      submitLabel="Delete"
      isDestructive
      onSubmit={remove}
    >
      <p>
        This deletes <Name value={topic} /> with all its messages and subscriptions. It cannot be
        undone.
      </p>
      <Field label="Type the topic's name to confirm">
        <input name="name" required autocomplete="off" />
      </Field>
    </ActionButton>
  );
}
