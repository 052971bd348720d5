/** The forms that create a queue or a subscription, and change a subscription's settings. */
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { api } from '../api/client.js';
import { ActionButton } from '../ui/dialog.js';
import { Field, textOf } from '../ui/form.js';
import { path } from '../url.js';
import { queueHref } from './queue-api.js';

type Configs = Readonly<Record<string, string>>;

const HINTS: Configs = {
  'dead.letter.topic': 'Created if it is missing. Without one, failed messages are discarded.',
  'retry.delays': 'Such as 5s,30s,10m. The last repeats.',
  'delivery.limit': '-1 is no limit. With a dead-letter topic the default is 5.',
  'lease.ms': 'Time to settle a message, such as 30s.',
  ordering: 'none, or key for one message per key at a time.',
  'message.ttl.ms': '-1 is never.',
  'deduplication.window.ms': 'Skips repeated ids. 0 is off.',
  'filter.tag': 'Such as eu || us.',
  'filter.sql': "Such as region = 'eu' AND size > 100.",
  'filter.keys': 'Such as orders/+/eu, or ["a/#", "b"].',
  'filter.selector': "A JMS selector, such as JMSType = 'order'.",
  'filter.exclude': 'Such as origin=billing.',
  'max.length': 'Per partition. -1 is no limit.',
  'max.length.bytes': 'Per partition. -1 is no limit.',
  overflow: 'reject, drop-oldest or dead-letter.',
};
const ON_CREATION: Configs = { 'dead.letter.topic': '', 'retry.delays': '', 'delivery.limit': '' };
const CONFIG_PREFIX = 'config:';

export function CreateQueue(): JSX.Element {
  const create = async (form: FormData): Promise<void> => {
    const name = textOf(form, 'name');
    const partitions = Number(form.get('partitions'));
    await api.post('/queues', { name, partitions, configs: changesIn(form) });
    location.hash = queueHref(name);
  };
  return (
    <ActionButton
      label="Create queue"
      title="Create a queue"
      submitLabel="Create"
      isPrimary
      onSubmit={create}
    >
      <Field label="Name">
        <input name="name" required />
      </Field>
      <Field label="Partitions">
        <input name="partitions" type="number" min={1} defaultValue="1" required />
      </Field>
      <SettingFields configs={ON_CREATION} />
    </ActionButton>
  );
}

export function AddSubscription({ topic }: { readonly topic: string }): JSX.Element {
  const subscribe = async (form: FormData): Promise<void> => {
    const name = textOf(form, 'name');
    const body = { name, start: textOf(form, 'start'), configs: changesIn(form) };
    await api.post(path`/queues/${topic}/subscriptions`, body);
    location.hash = queueHref(topic, name);
  };
  return (
    <ActionButton
      label="Add subscription"
      title={`Add a subscription to ${topic}`}
      submitLabel="Add"
      onSubmit={subscribe}
    >
      <Field label="Name" hint="Each subscription gets every message.">
        <input name="name" required />
      </Field>
      <Field label="Start">
        <select name="start">
          <option value="earliest">With the oldest stored message</option>
          <option value="latest">With the next message</option>
        </select>
      </Field>
      <SettingFields configs={ON_CREATION} />
    </ActionButton>
  );
}

export function EditSettings(props: { readonly url: string; readonly configs: Configs }) {
  const { paused: _, ...configs } = props.configs;
  const save = async (form: FormData): Promise<string> => {
    const changes = changesIn(form);
    if (Object.keys(changes).length === 0) return 'Nothing was changed.';
    await api.patch(props.url, { configs: changes });
    return 'Saved the settings.';
  };
  return (
    <ActionButton label="Settings" title="Settings" submitLabel="Save" isWide onSubmit={save}>
      <p class="muted">Clear a field to restore its default.</p>
      <div class="columns">
        <SettingFields configs={configs} />
      </div>
    </ActionButton>
  );
}

/** Keeps the values that it opened with, so that a poll neither changes nor marks a field. */
function SettingFields(props: { readonly configs: Configs }): JSX.Element {
  const [configs] = useState(props.configs);
  const names = new Set([...Object.keys(HINTS), ...Object.keys(configs)]);
  return (
    <>
      <input type="hidden" name="before" value={JSON.stringify(configs)} />
      {[...names]
        .filter((name) => name in configs)
        .map((name) => (
          <Field key={name} label={name} hint={HINTS[name]}>
            <input name={CONFIG_PREFIX + name} defaultValue={configs[name]} />
          </Field>
        ))}
    </>
  );
}

/** Only the edited settings, so that inherited ones stay inherited. Null restores a default. */
function changesIn(form: FormData): Record<string, string | null> {
  const before = Object.entries(JSON.parse(textOf(form, 'before')) as Configs);
  return Object.fromEntries(
    before.flatMap(([name, old]) => {
      const value = textOf(form, CONFIG_PREFIX + name);
      return value === old ? [] : [[name, value.trim() || null]];
    }),
  );
}
