/** The form that writes one message to a topic. */
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { api } from '../api/client.js';
import { indentJson } from '../ui/bytes.js';
import { ActionButton } from '../ui/dialog.js';
import { Field, textOf } from '../ui/form.js';
import { path } from '../url.js';
import { hexToBase64, parsePairs } from './inputs.js';

type Written = { readonly records: [{ readonly partition: number; readonly offset: number }] };

export function SendMessage({ topic }: { readonly topic: string }): JSX.Element {
  const send = async (form: FormData): Promise<string> => {
    const partition = textOf(form, 'partition');
    const record = {
      ...fieldOf(form, 'key'),
      ...fieldOf(form, 'value'),
      headers: parsePairs(textOf(form, 'headers')),
      partition: partition === '' ? null : Number(partition),
    };
    const { records } = await api.post<Written>(path`/topics/${topic}/records`, [record]);
    return `Sent to partition ${records[0].partition}, offset ${records[0].offset}.`;
  };
  return (
    <ActionButton
      label="Send message"
      title="Send a message"
      submitLabel="Send"
      isPrimary
      isWide
      onSubmit={send}
    >
      <MessageFields />
    </ActionButton>
  );
}

function MessageFields(): JSX.Element {
  const [format, setFormat] = useState('text');
  return (
    <>
      <div class="row fields">
        <Field label="Key">
          <input name="key" placeholder="None" autocomplete="off" />
        </Field>
        <Field label="Key format">
          <select name="keyFormat">
            <option value="text">Text</option>
            <option value="hex">Hex</option>
          </select>
        </Field>
        <Field label="Partition">
          <input name="partition" type="number" min={0} placeholder="By key" />
        </Field>
        <Field label="Value format">
          <select name="valueFormat" onChange={(event) => setFormat(event.currentTarget.value)}>
            <option value="text">Text</option>
            <option value="json">JSON</option>
            <option value="hex">Hex</option>
            <option value="null">Tombstone</option>
          </select>
        </Field>
      </div>
      <Field
        label="Value"
        hint={format === 'null' && 'In a compacted topic, a tombstone deletes its key.'}
      >
        <textarea name="value" rows={8} spellcheck={false} disabled={format === 'null'} />
      </Field>
      <Field label="Headers" hint="One name=value per line.">
        <textarea name="headers" rows={2} spellcheck={false} />
      </Field>
    </>
  );
}

/** JSON is checked, and then sent as it was typed, so that numbers keep every digit. */
function fieldOf(form: FormData, name: 'key' | 'value'): Record<string, string> {
  const text = textOf(form, name);
  const format = textOf(form, `${name}Format`);
  if (format === 'null' || (name === 'key' && text === '')) return {};
  if (format === 'hex') return { [name]: hexToBase64(name, text), [`${name}Encoding`]: 'base64' };
  if (format === 'json' && indentJson(text) === null) throw new Error('The value is not JSON.');
  return { [name]: text };
}
