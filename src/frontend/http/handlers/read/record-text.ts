/**
 * The JSON text of a stored record. A large record is converted slice by slice, to the same text
 * that record-json.ts gives for a small one. Main thread.
 */
import { StringDecoder } from 'node:string_decoder';
import { asBuffer } from '../../../../base/as-buffer.js';
import { LograftError } from '../../../../base/errors.js';
import type { PayloadReader } from '../../../../service/payload-reader.js';
import { recordToJson } from '../produce/record-json.js';
import { maybeDecode, openFields, type StoredRecord } from '../../../../service/record-pages.js';

/** Part of a response body: complete, or produced as it is sent. */
export type BodyText = string | AsyncIterable<string>;

export function recordText(record: StoredRecord): BodyText {
  const small = maybeDecode(record);
  return small === null ? largeRecordText(record) : JSON.stringify(recordToJson(small));
}

/** Never splits a character or a base64 group. */
export async function* decodeSlices(
  slices: AsyncIterable<Uint8Array>,
  encoding: 'utf8' | 'base64',
): AsyncGenerator<string> {
  const decoder = new StringDecoder(encoding);
  for await (const slice of slices) yield decoder.write(asBuffer(slice));
  yield decoder.end();
}

/** Stops at the first slice that is not UTF-8, or whose text `accept` rejects. */
export async function isUtf8(
  slices: AsyncIterable<Uint8Array>,
  accept: (text: string) => boolean = () => true,
): Promise<boolean> {
  const decoder = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true });
  try {
    for await (const slice of slices) {
      if (!accept(decoder.decode(slice, { stream: true }))) return false;
    }
    return accept(decoder.decode());
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ERR_ENCODING_INVALID_ENCODED_DATA') return false;
    throw error;
  }
}

async function* largeRecordText(record: StoredRecord): AsyncGenerator<string> {
  // A field's last byte can decide its encoding, so a second reader checks each field first.
  const [reader, lookahead] = await Promise.all([openFields(record), openFields(record)]);
  const end = reader.position + record.sizeBytes;
  try {
    yield `{"offset":${record.offset},"timestamp":${record.timestamp},"key":`;
    yield* fieldText(reader, lookahead, 'keyEncoding');
    yield ',"value":';
    yield* fieldText(reader, lookahead, 'valueEncoding');
    yield ',"headers":[';
    for (let left = await reader.varint(); left > 0; left--) {
      yield '{"key":"';
      yield* escaped(reader.slices(await reader.varint()));
      yield '","value":';
      yield* fieldText(reader, lookahead, 'encoding');
      yield left > 1 ? '},' : '}';
    }
    if (reader.position !== end) {
      throw new LograftError('CORRUPT', `record ${record.offset} does not match its length`);
    }
    yield ']}';
  } finally {
    await Promise.all([reader.close(), lookahead.close()]);
  }
}

async function* fieldText(
  reader: PayloadReader,
  lookahead: PayloadReader,
  encodingMember: string,
): AsyncGenerator<string> {
  const length = await reader.varint();
  if (length <= 0) {
    yield length < 0 ? 'null' : '""';
    return;
  }
  await lookahead.skipTo(reader.position);
  const isText = await isUtf8(lookahead.slices(length));
  yield '"';
  yield* isText ? escaped(reader.slices(length)) : decodeSlices(reader.slices(length), 'base64');
  yield isText ? '"' : `","${encodingMember}":"base64"`;
}

/** The contents of a JSON string. */
export async function* escaped(slices: AsyncIterable<Uint8Array>): AsyncGenerator<string> {
  for await (const text of decodeSlices(slices, 'utf8')) yield JSON.stringify(text).slice(1, -1);
}
