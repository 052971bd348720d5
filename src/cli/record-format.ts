/**
 * `consume -f FORMAT` with kcat's letters, compiled once and then applied to every record. Pure.
 *
 *     %v %s value   %k key   %t topic   %p partition   %o offset   %T timestamp (ms)   %h headers
 *     %S %V bytes of the value, %K of the key (-1 for null)   %R value's as int32   %% percent
 */
import { isUtf8 } from 'node:buffer';
import { StringDecoder } from 'node:string_decoder';
import { asBuffer } from '../base/as-buffer.js';
import type { LogRecord } from '../records/records.js';
import { unescape, usage } from './options.js';
import { printable, printableLines } from '../base/printable.js';

export const DEFAULT_FORMAT = '%v\\n';
const SLICE_BYTES = 8 * 1024;

/** JSON output includes any further fields. */
export type RecordContext = { readonly topic: string; readonly partition: number };
/** Produced lazily, so that the text of a large record is never in memory whole. */
export type Pieces = Iterable<string | Uint8Array>;
export type RecordFormatter = (record: LogRecord, context: RecordContext) => Pieces;

type Part = (record: LogRecord, context: RecordContext) => string | Uint8Array | null;

const LETTERS: Readonly<Record<string, Part>> = {
  v: (record) => record.value,
  s: (record) => record.value,
  k: (record) => record.key,
  t: (_, context) => context.topic,
  p: (_, context) => String(context.partition),
  o: (record) => String(record.offset),
  T: (record) => String(record.timestamp),
  h: (record) => headerText(record),
  S: (record) => String(record.value?.length ?? -1),
  V: (record) => String(record.value?.length ?? -1),
  K: (record) => String(record.key?.length ?? -1),
  R: (record) => lengthBytes(record.value?.length ?? -1),
  '%': () => '%',
};

/**
 * For a terminal, control characters in records are escaped; pipes and files get the exact bytes.
 * Throws LograftError USAGE for an unknown letter.
 */
export function compileFormat(
  format: string,
  isTerminal = false,
  nullText: string | null = null,
): RecordFormatter {
  const parts: (Part | Buffer)[] = [];
  let rest = format;
  while (rest !== '') {
    const percent = rest.indexOf('%');
    const literal = percent === -1 ? rest : rest.slice(0, percent);
    if (literal !== '') parts.push(Buffer.from(unescape(literal), 'utf8'));
    if (percent === -1) break;
    const letter = rest.charAt(percent + 1);
    const part = LETTERS[letter];
    if (part === undefined) {
      throw usage(
        `-f ${format}: unknown placeholder %${letter}`,
        `known: %${Object.keys(LETTERS).join(' %')}`,
      );
    }
    parts.push(part);
    rest = rest.slice(percent + 2);
  }
  return function* (record, context) {
    for (const part of parts) {
      const piece = typeof part === 'function' ? (part(record, context) ?? nullText) : part;
      if (piece === null) continue;
      if (isTerminal && piece !== part && typeof piece !== 'string') {
        for (const text of textSlices(piece, 'utf8')) yield printableLines(text);
      } else {
        yield piece;
      }
    }
  };
}

/** One JSON document per record. Bytes that are not UTF-8 appear under `…Base64`. */
export function* formatJson(record: LogRecord, context: RecordContext): Pieces {
  const { offset, timestamp } = record;
  yield printable(JSON.stringify({ ...context, offset, timestamp }).slice(0, -1));
  yield* jsonField(',', 'key', record.key);
  yield* jsonField(',', 'value', record.value);
  yield ',"headers":[';
  for (const [i, { key, value }] of record.headers.entries()) {
    yield* jsonField(i === 0 ? '{' : ',{', 'key', Buffer.from(key));
    yield* jsonField(',', 'value', value);
    yield '}';
  }
  yield ']}\n';
}

function* jsonField(prefix: string, name: string, bytes: Uint8Array | null): Pieces {
  if (bytes === null) {
    yield `${prefix}"${name}":null`;
    return;
  }
  const isText = isUtf8(bytes);
  yield isText ? `${prefix}"${name}":"` : `${prefix}"${name}":null,"${name}Base64":"`;
  for (const text of textSlices(bytes, isText ? 'utf8' : 'base64')) {
    yield printable(JSON.stringify(text).slice(1, -1));
  }
  yield '"';
}

function* textSlices(bytes: Uint8Array, encoding: 'utf8' | 'base64'): Generator<string> {
  const buffer = asBuffer(bytes);
  if (buffer.length <= SLICE_BYTES) {
    yield buffer.toString(encoding);
    return;
  }
  const decoder = new StringDecoder(encoding);
  for (let at = 0; at < buffer.length; at += SLICE_BYTES) {
    yield decoder.write(buffer.subarray(at, at + SLICE_BYTES));
  }
  yield decoder.end();
}

function headerText(record: LogRecord): Buffer {
  const pairs = record.headers.map(
    ({ key, value }) => `${key}=${value === null ? 'NULL' : asBuffer(value).toString()}`,
  );
  return Buffer.from(pairs.join(','));
}

function lengthBytes(length: number): Buffer {
  const bytes = Buffer.alloc(4);
  bytes.writeInt32BE(length);
  return bytes;
}
