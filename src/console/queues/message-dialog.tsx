/** One message of a queue in full, and its links. */
import type { JSX } from 'preact';
import { useMemo } from 'preact/hooks';
import { href } from '../router.js';
import { BytesPreview, BytesView } from '../ui/bytes-view.js';
import { decodeBytes } from '../ui/bytes.js';
import { Dialog } from '../ui/dialog.js';
import { Facts } from '../ui/page.js';
import { PagedTable } from '../ui/table.js';
import { Name, Time } from '../ui/text.js';
import { type Message, queueHref } from './queue-api.js';

type MessageProps = { readonly topic: string; readonly message: Message };

export function MessageDialog(props: MessageProps & { readonly onClose: () => void }): JSX.Element {
  const { message } = props;
  const { partition, offset, id, tag, deadLetter } = message;
  const key = useMemo(() => bytesOf(message.key, message.keyEncoding), [message.key]);
  const value = useMemo(() => bytesOf(message.value, message.valueEncoding), [message.value]);
  const headers = message.headers.map((header, index) => ({ ...header, index }));
  return (
    <Dialog title={`Partition ${partition}, offset ${offset}`} isWide onClose={props.onClose}>
      <Facts
        of={{
          Timestamp: <Time ms={message.timestamp} />,
          Id: id && <Name value={id} />,
          Tag: tag && <Name value={tag} />,
          Priority: message.priority,
          Deliveries: deadLetter?.attempts ?? message.attempts,
          'Dead-letter reason': deadLetter && <Name value={deadLetter.reason} />,
          Detail: deadLetter?.detail && <Name value={deadLetter.detail} />,
          Origin: originOf(message),
          History: traceLink(props),
        }}
      />
      <BytesView label="Key" bytes={key} />
      <BytesView label="Value" bytes={value} />
      <PagedTable
        label="Headers"
        prefix="headers-"
        columns={[
          { title: 'Header', cell: (header) => <Name value={header.key} /> },
          { title: 'Value', cell: (it) => <BytesPreview bytes={bytesOf(it.value, it.encoding)} /> },
        ]}
        rows={headers}
        rowKey={({ index }) => index}
        empty={null}
      />
    </Dialog>
  );
}

export function bytesOf(text: string | null, encoding?: string): Uint8Array | null {
  return text === null ? null : decodeBytes(text, encoding);
}

export function originOf({ deadLetter }: Message): JSX.Element | null {
  if (deadLetter === undefined) return null;
  const { topic, subscription, partition, offset } = deadLetter.origin;
  return (
    <>
      <a href={queueHref(topic, subscription)}>
        <Name value={(subscription ?? topic) === topic ? topic : `${topic} / ${subscription}`} />
      </a>{' '}
      {offset !== null && <span class="muted">{`${partition}:${offset}`}</span>}
    </>
  );
}

/** A dead letter's history is in its origin. Null without an id or a text key to look for. */
export function traceLink({ topic, message }: MessageProps): JSX.Element | null {
  const { id, key, keyEncoding, deadLetter } = message;
  const lookup = id ? { id } : key && keyEncoding === undefined ? { key } : null;
  const target = href('/trace', { topic: deadLetter?.origin.topic ?? topic, ...lookup });
  return lookup && <a href={target}>Trace</a>;
}
