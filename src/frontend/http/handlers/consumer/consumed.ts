/**
 * Encodes consumed records in the REST Proxy v2 format: JSON is embedded verbatim, and binary data
 * as base64. A large record is checked and converted in slices.
 */
import { Buffer } from 'node:buffer';
import type { LogRecord } from '../../../../records/records.js';
import { JsonValidator } from '../produce/json-validator.js';
import type { PayloadReader } from '../../../../service/payload-reader.js';
import { Problem } from '../problem.js';
import {
  isSmall,
  maybeDecode,
  openFields,
  type StoredRecord,
} from '../../../../service/record-pages.js';
import { type BodyText, decodeSlices, escaped, isUtf8 } from '../read/record-text.js';
import type { EmbeddedFormat } from '../produce/rest-produce.js';
import type { TopicPartition } from './owned.js';

const utf8 = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true });

/** JSON around one header. It counts, or empty headers would make a response unbounded. */
const HEADER_OVERHEAD_BYTES = 24;

export type CheckedRecord = StoredRecord & { readonly nonJsonField?: 'key' | 'value' };

/** Checks large records ahead of sending, because a response that has begun cannot refuse one. */
export async function checkLargeRecords(
  format: EmbeddedFormat,
  records: readonly StoredRecord[],
): Promise<readonly CheckedRecord[]> {
  if (format !== 'json') return records;
  const checked: CheckedRecord[] = [];
  for (const record of records) checked.push(isSmall(record) ? record : await checkJson(record));
  return checked;
}

/** What a record counts against max_bytes. */
export function bytesOf(record: StoredRecord): number {
  const small = maybeDecode(record);
  if (small === null) return record.sizeBytes;
  let bytes = (small.key?.length ?? 0) + (small.value?.length ?? 0);
  for (const { key, value } of small.headers) {
    bytes += HEADER_OVERHEAD_BYTES + key.length + (value?.length ?? 0);
  }
  return bytes;
}

/** One element of the response. Throws Problem 422 if the record is not valid in `format`. */
export function consumedText(
  format: EmbeddedFormat,
  { topic, partition }: TopicPartition,
  record: CheckedRecord,
): BodyText {
  const where = `${topic}-${partition} at offset ${record.offset}`;
  if (record.nonJsonField !== undefined) throw notJson(`the ${record.nonJsonField} of ${where}`);
  const small = maybeDecode(record);
  if (small === null) return largeText(format, { topic, partition }, record);
  const { key, value, offset, headers } = small;
  const embed = format === 'json' ? jsonOf : base64Of;
  return (
    `{"topic":${JSON.stringify(topic)},"key":${embed(key, `the key of ${where}`)},` +
    `"value":${embed(value, `the value of ${where}`)},` +
    `"partition":${partition},"offset":${offset}${headersText(headers)}}`
  );
}

/** Header values are base64 in every format. A record without headers has no such field. */
function headersText(headers: LogRecord['headers']): string {
  if (headers.length === 0) return '';
  const entries = headers.map(
    ({ key, value }) => `{"key":${JSON.stringify(key)},"value":${base64Of(value)}}`,
  );
  return `,"headers":[${entries.join(',')}]`;
}

function base64Of(bytes: Uint8Array | null): string {
  if (bytes === null) return 'null';
  return `"${Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).toString('base64')}"`;
}

function jsonOf(bytes: Uint8Array | null, what: string): string {
  if (bytes === null) return 'null';
  try {
    const text = utf8.decode(bytes);
    JSON.parse(text);
    return text;
  } catch {
    throw notJson(what);
  }
}

function notJson(what: string): Problem {
  const text = `${what} is not JSON: read with format binary, or skip it with …/positions`;
  return new Problem(422, 'NOT_JSON', text);
}

async function checkJson(record: StoredRecord): Promise<CheckedRecord> {
  const reader = await openFields(record);
  try {
    for (const field of ['key', 'value'] as const) {
      const length = await reader.varint();
      if (length < 0) continue;
      const json = new JsonValidator();
      const isValid = await isUtf8(reader.slices(length), (text) => json.push(text));
      if (!isValid || !json.end()) return { ...record, nonJsonField: field };
    }
    return record;
  } finally {
    await reader.close();
  }
}

async function* largeText(
  format: EmbeddedFormat,
  { topic, partition }: TopicPartition,
  record: StoredRecord,
): AsyncGenerator<string> {
  const reader = await openFields(record);
  try {
    yield `{"topic":${JSON.stringify(topic)},"key":`;
    yield* fieldText(format, reader);
    yield ',"value":';
    yield* fieldText(format, reader);
    yield `,"partition":${partition},"offset":${record.offset}`;
    const count = await reader.varint();
    for (let i = 0; i < count; i++) {
      yield i === 0 ? ',"headers":[{"key":"' : '},{"key":"';
      yield* escaped(reader.slices(await reader.varint()));
      yield '","value":';
      yield* fieldText('binary', reader);
    }
    yield count > 0 ? '}]}' : '}';
  } finally {
    await reader.close();
  }
}

async function* fieldText(format: EmbeddedFormat, reader: PayloadReader): AsyncGenerator<string> {
  const length = await reader.varint();
  if (length < 0) yield 'null';
  else if (format === 'json') yield* decodeSlices(reader.slices(length), 'utf8');
  else {
    yield '"';
    yield* decodeSlices(reader.slices(length), 'base64');
    yield '"';
  }
}
