/** `#/trace`: looks up messages by key, id or offset, and offers to enable tracing. */
import type { JSX } from 'preact';
import type { Trace } from '../../base/trace-types.js';
import { api } from '../api/client.js';
import { reloadAll, useResource } from '../api/use-resource.js';
import { navigate, useRoute } from '../router.js';
import { ActionButton } from '../ui/dialog.js';
import { Field, textOf } from '../ui/form.js';
import { Page } from '../ui/page.js';
import { Empty, Loaded, Note } from '../ui/states.js';
import { Name } from '../ui/text.js';
import { path, type Query, withQuery } from '../url.js';
import { MessageTrace } from './message-trace.js';
import './trace.css';

const POLL_MS = 3_000;
const MESSAGES_MAX = 100;
const SUGGESTIONS_MAX = 1_000;
const LOOKUPS = { id: 'Id', key: 'Key', base64: 'Key in base64', offset: 'Offset' } as const;

export function TracePage(): JSX.Element {
  const { query } = useRoute();
  const { topic = '', id, key, keyEncoding, partition, offset, max } = query;
  const value = id ?? key ?? offset ?? '';
  const lookup = { id, key, keyEncoding, partition, offset, max };
  const url = topic && value ? withQuery(path`/queues/${topic}/trace`, lookup) : null;
  const trace = useResource<Trace>(url, POLL_MS);
  const byKey = keyEncoding === 'base64' ? 'base64' : 'key';
  const by = key !== undefined ? byKey : offset !== undefined ? 'offset' : 'id';
  const shown = offset !== undefined && partition !== undefined ? `${partition}:${offset}` : value;
  return (
    <Page title="Trace">
      <LookupForm key={JSON.stringify(query)} topic={topic} by={by} value={shown} />
      {url === null ? (
        <Empty title="Follow a message">
          See when it was stored, and each delivery, retry, ack or dead-lettering. Enter an offset
          as <code>partition:offset</code>.
        </Empty>
      ) : (
        <Loaded resource={trace}>{(data) => <Results topic={topic} trace={data} />}</Loaded>
      )}
    </Page>
  );
}

function LookupForm(props: {
  readonly topic: string;
  readonly by: string;
  readonly value: string;
}) {
  const topics = useResource<string[]>('/topics').data ?? [];
  const onSubmit = (event: SubmitEvent): void => {
    event.preventDefault();
    const form = new FormData(event.currentTarget as HTMLFormElement);
    const topic = textOf(form, 'topic').trim();
    navigate('/trace', { topic, ...lookupOf(textOf(form, 'by'), textOf(form, 'value')) });
    reloadAll();
  };
  return (
    <form class="row fields" onSubmit={onSubmit}>
      <Field label="Topic or queue">
        <input name="topic" list="trace-topics" defaultValue={props.topic} required />
      </Field>
      <datalist id="trace-topics">
        {topics.slice(0, SUGGESTIONS_MAX).map((name) => (
          <option key={name} value={name} />
        ))}
      </datalist>
      <Field label="Find by">
        <select name="by">
          {Object.entries(LOOKUPS).map(([by, label]) => (
            <option key={by} value={by} selected={by === props.by}>
              {label}
            </option>
          ))}
        </select>
      </Field>
      <Field label="Value">
        <input name="value" size={32} defaultValue={props.value} required />
      </Field>
      <button type="submit" class="primary">
        Trace
      </button>
    </form>
  );
}

function lookupOf(by: string, value: string): Query {
  if (by === 'base64') return { key: value, keyEncoding: 'base64' };
  if (by !== 'offset') return { [by]: value };
  const [, partition, offset] = /^(?:(\d+):)?(.*)$/s.exec(value.trim()) ?? [];
  return { partition, offset };
}

function Results({ topic, trace }: { readonly topic: string; readonly trace: Trace }) {
  const { query } = useRoute();
  const { isEnabled, isComplete, messages } = trace;
  const showMore = () => navigate('/trace', { ...query, max: MESSAGES_MAX });
  return (
    <>
      {!isEnabled && <EnableNote topic={topic} />}
      {messages.length === 0 && (
        <Empty title="No such message">
          {isEnabled
            ? 'It is neither in the log nor in the history.'
            : 'It is not in the log. A queue deletes a message soon after it is settled.'}
        </Empty>
      )}
      {messages.toReversed().map((message) => (
        <MessageTrace
          key={`${message.partition}:${message.offset}`}
          topic={topic}
          message={message}
        />
      ))}
      {!isComplete && (
        <Note>
          Older messages or events may be left out.{' '}
          {query['max'] === undefined && messages.length > 1 && (
            <button type="button" class="link" onClick={showMore}>
              Show up to {MESSAGES_MAX} messages
            </button>
          )}
        </Note>
      )}
    </>
  );
}

function EnableNote({ topic }: { readonly topic: string }) {
  const enable = async (form: FormData): Promise<string> => {
    const retention = textOf(form, 'retention').trim();
    const configs = {
      'trace.enable': 'true',
      ...(retention && { 'trace.retention.ms': retention }),
    };
    await api.patch(path`/topics/${topic}/configs`, { configs });
    return 'Tracing is on';
  };
  return (
    <Note tone="warn">
      <div class="heading">
        <span>
          Tracing is off for <Name value={topic} />, so only current states are shown.
        </span>
        <ActionButton
          label="Enable tracing"
          title="Enable tracing"
          submitLabel="Enable"
          onSubmit={enable}
        >
          <p>Events are recorded from now on. They take a few hundred bytes of disk per message.</p>
          <Field label="Keep the history for" hint="Such as 12h or 30d. The default is 7 days.">
            <input name="retention" />
          </Field>
        </ActionButton>
      </div>
    </Note>
  );
}
