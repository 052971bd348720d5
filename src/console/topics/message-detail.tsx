/** One message in full, with its link, its trace and downloads. */
import type { JSX } from 'preact';
import { useMemo } from 'preact/hooks';
import { printable } from '../../base/printable.js';
import type { RecordPreview } from '../../frontend/http/handlers/browse/browse-types.js';
import { request } from '../api/client.js';
import { useResource } from '../api/use-resource.js';
import { href } from '../router.js';
import { decodeBytes } from '../ui/bytes.js';
import { BytesView } from '../ui/bytes-view.js';
import { Dialog } from '../ui/dialog.js';
import { useAction } from '../ui/form.js';
import { plural } from '../ui/format.js';
import { Facts } from '../ui/page.js';
import { ErrorNote, Loaded, Note } from '../ui/states.js';
import { Time } from '../ui/text.js';
import { path, withQuery } from '../url.js';

const HEADERS_SHOWN_MAX = 100;
/** The browser needs the download's URL only until it has started to save the file. */
const DOWNLOAD_URL_MS = 60_000;

type Place = {
  readonly topic: string;
  readonly partition: string;
  readonly offset: string;
  readonly isolation: string | undefined;
};

export function bytesOf(text: string | null, encoding?: string): Uint8Array | null {
  return text === null ? null : decodeBytes(text, encoding);
}

export function MessageDetail(props: Place & { readonly onClose: () => void }): JSX.Element {
  const resource = useResource<RecordPreview>(urlOf(props));
  return (
    <Dialog
      title={`Partition ${props.partition}, offset ${props.offset}`}
      isWide
      onClose={props.onClose}
    >
      <Loaded resource={resource}>{(record) => <Message place={props} record={record} />}</Loaded>
    </Dialog>
  );
}

function Message({ place, record }: { readonly place: Place; readonly record: RecordPreview }) {
  const { topic, partition, offset, isolation } = place;
  const key = useMemo(() => bytesOf(record.key, record.keyEncoding), [record]);
  const value = useMemo(() => bytesOf(record.value, record.valueEncoding), [record]);
  const headers = record.headers.slice(0, HEADERS_SHOWN_MAX);
  const download = useAction((field: string) => save(place, field));
  const id = record.headers.findLast((h) => h.key === 'lograft-id' && !h.encoding)?.value;
  const traced = id ? { id } : record.key && !record.keyEncoding ? { key: record.key } : null;
  const link = href(path`/topics/${topic}/messages`, { partition, offset, isolation });
  return (
    <>
      <Facts
        of={{ Time: <Time ms={record.timestamp} />, Tombstone: value === null ? 'Yes' : null }}
      />
      <BytesView label="Key" bytes={key} size={record.keyBytes} />
      <BytesView label="Value" bytes={value} size={record.valueBytes} />
      {headers.length > 0 && <h3>{plural(record.headerCount, 'header')}</h3>}
      {headers.map((header, i) => (
        <BytesView
          key={i}
          label={printable(header.key)}
          bytes={bytesOf(header.value, header.encoding)}
        />
      ))}
      {(record.isTruncated || headers.length < record.headerCount) && (
        <Note>This message is too large to show whole. Downloads are complete.</Note>
      )}
      {download.error && <ErrorNote error={download.error} />}
      <div class="row">
        {(['key', 'value'] as const).map((field) => (
          <button
            key={field}
            type="button"
            disabled={!record[field]}
            onClick={() => download.run(field)}
          >
            Download {field}
          </button>
        ))}
        <a href={link}>Link to this message</a>
        {traced && <a href={href('/trace', { topic, ...traced })}>Trace this message</a>}
      </div>
    </>
  );
}

function urlOf({ topic, partition, offset, isolation }: Place, suffix = ''): string {
  const record = path`/topics/${topic}/partitions/${partition}/records/${offset}`;
  return withQuery(record + suffix, { isolation });
}

/** A plain link would not carry the credentials. */
async function save(place: Place, field: string): Promise<void> {
  const link = document.createElement('a');
  link.href = URL.createObjectURL(await request('GET', urlOf(place, `/${field}`), {}));
  link.download = `${place.topic}-${place.partition}-${place.offset}.${field}`;
  link.click();
  setTimeout(() => URL.revokeObjectURL(link.href), DOWNLOAD_URL_MS);
}
