/** Shows a key, value or header: in one line for tables, or in full as JSON, text or hex. */
import type { JSX } from 'preact';
import { useMemo, useState } from 'preact/hooks';
import { printable, printableLines } from '../../base/printable.js';
import { hexDump, indentJson, toHex, toText } from './bytes.js';
import { formatBytes } from './format.js';

const PREVIEW_BYTES = 200;
/** More would stall the page. */
const SHOWN_BYTES_MAX = 256 * 1024;
const FORMATS = { json: 'JSON', text: 'Text', hex: 'Hex' } as const;

type Format = keyof typeof FORMATS;

type BytesProps = {
  readonly bytes: Uint8Array | null;
  /** The full size, if `bytes` is only the start. */
  readonly size?: number | undefined;
};

export function BytesPreview({ bytes, size }: BytesProps): JSX.Element {
  if (bytes === null || bytes.length === 0) return <Absent bytes={bytes} />;
  const start = bytes.subarray(0, PREVIEW_BYTES);
  const isTruncated = start.length < (size ?? bytes.length);
  const text = readableText(start, isTruncated);
  return (
    <bdi class={text === null ? 'preview muted' : 'preview'}>
      {text === null ? `hex ${toHex(start)}` : printable(text.replace(/[\t\r\n]+ */g, ' '))}
      {isTruncated && '…'}
    </bdi>
  );
}

/** Starts in the format that suits the bytes. */
export function BytesView(props: BytesProps & { readonly label: string }): JSX.Element {
  const { label, bytes, size = bytes?.length ?? 0 } = props;
  const [chosen, setChosen] = useState<Format | null>(null);
  const shown = useMemo(() => bytes?.subarray(0, SHOWN_BYTES_MAX) ?? new Uint8Array(), [bytes]);
  const isTruncated = shown.length < size;
  const text = useMemo(() => readableText(shown, isTruncated), [shown]);
  const json = useMemo(() => (text === null || isTruncated ? null : indentJson(text)), [text]);
  const best = json !== null && /^[[{]/.test(json) ? 'json' : text === null ? 'hex' : 'text';
  const format = chosen === null || (chosen === 'json' && json === null) ? best : chosen;
  const content = useMemo(() => {
    if (format === 'hex') return hexDump(shown);
    return printableLines((format === 'json' ? json : text) ?? new TextDecoder().decode(shown));
  }, [format, shown]);
  return (
    <div class="bytes" role="group" aria-label={label}>
      <div class="heading">
        <span>
          <strong>{label}</strong>{' '}
          {size === 0 ? <Absent bytes={bytes} /> : <span class="muted">{formatBytes(size)}</span>}
          {isTruncated && <span class="muted">, first {formatBytes(shown.length)} shown</span>}
        </span>
        {size > 0 && (
          <div class="segmented">
            {(Object.keys(FORMATS) as Format[]).map((name) => (
              <button
                key={name}
                type="button"
                aria-pressed={name === format}
                disabled={name === 'json' && json === null}
                onClick={() => setChosen(name)}
              >
                {FORMATS[name]}
              </button>
            ))}
          </div>
        )}
      </div>
      {size > 0 && (
        <pre class={format} tabIndex={0}>
          {content}
        </pre>
      )}
    </div>
  );
}

function Absent({ bytes }: BytesProps): JSX.Element {
  return <span class="muted">{bytes === null ? '(null)' : '(empty)'}</span>;
}

/** Binary formats are often valid UTF-8, but have NUL bytes. */
function readableText(bytes: Uint8Array, isTruncated: boolean): string | null {
  return bytes.includes(0) ? null : toText(bytes, isTruncated);
}
