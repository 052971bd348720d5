/** The forms that send, cancel and redrive messages. */
import type { JSX } from 'preact';
import { api } from '../api/client.js';
import { reloadAll } from '../api/use-resource.js';
import { ActionButton } from '../ui/dialog.js';
import { Field, textOf } from '../ui/form.js';
import { plural } from '../ui/format.js';
import { Name } from '../ui/text.js';
import { path } from '../url.js';
import { type Message, routeOf, type SubscriptionRef } from './queue-api.js';

type Redriven = { count: number; refusedCount: number; refusal: string | null };

const ATTRIBUTES = [
  ['key', 'Key', ''],
  ['id', 'Id', 'For lookup and deduplication.'],
  ['delay', 'Delay', 'Such as 30s or 1h.'],
  ['ttl', 'Time to live', 'From the due time, such as 10m.'],
  ['priority', 'Priority', '0 to 255, highest first.'],
  ['tag', 'Tag', ''],
] as const;

export function SendMessage({ topic }: { readonly topic: string }): JSX.Element {
  const send = async (form: FormData): Promise<string> => {
    const message = {
      value: textOf(form, 'value'),
      headers: form.has('isJson') ? jsonHeaders(textOf(form, 'value')) : undefined,
      ...Object.fromEntries(ATTRIBUTES.map(([name]) => [name, textOf(form, name) || undefined])),
    };
    const url = path`/queues/${topic}/messages`;
    const [sent] = (await api.post<{ messages: Message[] }>(url, [message])).messages;
    return `Sent to partition ${sent?.partition} at offset ${sent?.offset}.`;
  };
  return (
    <ActionButton
      label="Send message"
      title={`Send to ${topic}`}
      submitLabel="Send"
      isPrimary
      isWide
      onSubmit={send}
    >
      <Field label="Value">
        <textarea name="value" rows={5} />
      </Field>
      <label>
        <input type="checkbox" name="isJson" /> Check and label as JSON
      </label>
      <div class="columns">
        {ATTRIBUTES.map(([name, label, hint]) => (
          <Field key={name} label={label} hint={hint}>
            <input name={name} />
          </Field>
        ))}
      </div>
    </ActionButton>
  );
}

export function CancelMessage(props: { readonly of: SubscriptionRef; readonly message: Message }) {
  const { partition, offset } = props.message;
  const cancel = async (): Promise<string> => {
    await api.delete(routeOf(props.of, `messages/${partition}/${offset}`));
    return 'Cancelled the message.';
  };
  return (
    <ActionButton
      label="Cancel"
      ariaLabel={`Cancel ${partition}:${offset}`}
      title="Cancel this message?"
      submitLabel="Cancel message"
      isDestructive
      onSubmit={cancel}
    >
      <p>
        The message at offset {offset} of partition {partition} will not be delivered to{' '}
        <Name value={props.of.name} />. Other subscriptions keep it.
      </p>
    </ActionButton>
  );
}

export function Redrive(props: { readonly of: SubscriptionRef; readonly count: number }) {
  const { of, count } = props;
  const redrive = async (form: FormData): Promise<string> => {
    const query = { to: textOf(form, 'to'), max: textOf(form, 'max') };
    const result = await api.post<Redriven>(routeOf(of, 'redrive', query));
    const moved = `Moved ${plural(result.count, 'message')}.`;
    if (result.refusedCount === 0) return moved;
    reloadAll();
    const refused = plural(result.refusedCount, 'message');
    throw new Error(`${moved} ${refused} could not move and stayed here: ${result.refusal}`);
  };
  return (
    <ActionButton
      label="Redrive"
      title={`Redrive ${of.topic}?`}
      submitLabel="Redrive"
      isDisabled={count === 0}
      onSubmit={redrive}
    >
      <p>
        This moves the {plural(count, 'available message')} of <Name value={of.topic} /> back to the
        topics that they came from. Every subscription and group of those topics receives them
        again.
      </p>
      <Field label="At most">
        <input name="max" type="number" min={1} placeholder="all" />
      </Field>
      <Field label="To another topic">
        <input name="to" placeholder="their origins" />
      </Field>
    </ActionButton>
  );
}

/** The text is sent as it is, so that numbers keep every digit. */
function jsonHeaders(text: string): Record<string, string> {
  try {
    JSON.parse(text);
  } catch (error) {
    throw new Error(`The value is not JSON: ${(error as Error).message}`);
  }
  return { 'content-type': 'application/json' };
}
