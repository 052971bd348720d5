/**
 * The JSON of a message: that of a record, plus its attributes. A value that is labelled as JSON
 * and is valid is embedded as it was written, with `"valueEncoding":"json"`.
 */
import { isUtf8 } from 'node:buffer';
import { StringDecoder } from 'node:string_decoder';
import type { FastifyReply } from 'fastify';
import { asBuffer } from '../../../../base/as-buffer.js';
import { readAttributes } from '../../../../delivery/attributes.js';
import type { RecordHeader } from '../../../../records/batch.js';
import type { LogRecord } from '../../../../records/records.js';
import { JSON_TYPE, mediaType } from '../../body/body.js';
import { sendText } from '../../body/text-body.js';
import { Problem } from '../problem.js';
import { JsonReader } from '../produce/json-reader.js';

/** Fields are converted in slices, because an escaped one can exceed V8's longest string. */
const SLICE_BYTES = 48 << 10;

export type MessageOutput = {
  /** The members that precede the content, such as the offset. At least one. */
  readonly fields: object;
  readonly content: Pick<LogRecord, 'key' | 'value' | 'headers'>;
};

/** Responds with `{"messages":[…]}`. With `isRaw`, JSON values are strings like any other text. */
export function sendMessages(
  reply: FastifyReply,
  messages: readonly MessageOutput[],
  isRaw = false,
) {
  function* parts(): Generator<string> {
    yield '{"messages":[';
    for (const [i, message] of messages.entries()) {
      if (i > 0) yield ',';
      yield* messageText(message, isRaw);
    }
    yield ']}';
  }
  return sendText(reply, JSON_TYPE, parts());
}

export function contentTypeOf(headers: readonly RecordHeader[]): string | null {
  const value = headers.findLast(({ key }) => key.toLowerCase() === 'content-type')?.value ?? null;
  return value === null ? null : mediaType(asBuffer(value).toString());
}

function* messageText({ fields, content }: MessageOutput, isRaw: boolean): Generator<string> {
  const { key, value, headers } = content;
  const { id, tag, priority } = readAttributes(headers);
  const members = { ...fields, ...(id === undefined ? {} : { id }), tag, priority };
  yield `${JSON.stringify(members).slice(0, -1)},"key":`;
  yield* fieldText(key, 'keyEncoding');
  yield ',"value":';
  if (!isRaw && value !== null && isJson(value, headers)) {
    yield* slices(value, 'utf8');
    yield ',"valueEncoding":"json"';
  } else yield* fieldText(value, 'valueEncoding');
  yield ',"headers":[';
  for (const [i, header] of headers.entries()) {
    yield `${i > 0 ? ',' : ''}{"key":${JSON.stringify(header.key)},"value":`;
    yield* fieldText(header.value, 'encoding');
    yield '}';
  }
  yield ']}';
}

function* fieldText(bytes: Uint8Array | null, encodingMember: string): Generator<string> {
  if (bytes === null) return yield 'null';
  const isText = isUtf8(bytes);
  yield '"';
  for (const text of slices(bytes, isText ? 'utf8' : 'base64')) {
    yield isText ? JSON.stringify(text).slice(1, -1) : text;
  }
  yield isText ? '"' : `","${encodingMember}":"base64"`;
}

function* slices(bytes: Uint8Array, encoding: 'utf8' | 'base64'): Generator<string> {
  const buffer = asBuffer(bytes);
  if (buffer.length <= SLICE_BYTES) return yield buffer.toString(encoding);
  const decoder = new StringDecoder(encoding);
  for (let at = 0; at < buffer.length; at += SLICE_BYTES) {
    yield decoder.write(buffer.subarray(at, at + SLICE_BYTES));
  }
  yield decoder.end();
}

/** Any producer can set the header, so a mislabelled value must not break the response. */
function isJson(value: Uint8Array, headers: readonly RecordHeader[]): boolean {
  if (!/[/+]json$/.test(contentTypeOf(headers) ?? '') || !isUtf8(value)) return false;
  try {
    const reader = new JsonReader(asBuffer(value));
    reader.value();
    reader.finish();
    return true;
  } catch (error) {
    if (error instanceof Problem) return false;
    throw error;
  }
}
