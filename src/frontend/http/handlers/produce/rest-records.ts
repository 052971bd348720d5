/**
 * Reads the body of a REST Proxy v2 produce request:
 *
 *     {"records": [{"key": …, "value": …, "partition": 0, "headers": [{"key": …, "value": …}]}]}
 *
 * Embedded JSON is stored as its source text. Binary keys and values, and header values in both
 * formats, are base64. Pure.
 */
import { HTTP_RECORDS_MAX } from '../../../../base/limits.js';
import type { RecordHeader } from '../../../../records/batch.js';
import { JsonReader, type JsonValue } from './json-reader.js';
import { Problem } from '../problem.js';
import {
  base64Bytes,
  checkHeaderCount,
  readField,
  type RecordDraft,
  unknownFieldText,
  wholeNumber,
} from './record-input.js';
import type { EmbeddedFormat } from './rest-produce.js';

const BODY_FIELDS = ['records', 'key_schema', 'value_schema', 'key_schema_id', 'value_schema_id'];
const RECORD_FIELDS = ['key', 'value', 'headers', 'partition'];
/** REST proxies disagree on whether a header has a `key` or a `name`. */
const HEADER_FIELDS = ['key', 'name', 'value'];

/** `partition` is the one in the URL. Throws Problem 400 for invalid JSON, else 422. */
export function readRestRecords(
  json: Buffer,
  format: EmbeddedFormat,
  partition: number | null,
): RecordDraft[] {
  if (json.length === 0) throw invalid('the body is empty: it must contain "records"');
  const reader = new JsonReader(json);
  const drafts: RecordDraft[] = [];
  readObject(reader, 'the body', BODY_FIELDS, (name) => {
    if (name !== 'records') {
      if (reader.value().isNull) return;
      throw invalid(`${name} must be null: schemas are not supported`);
    }
    if (drafts.length > 0) throw invalid('the body has the field "records" twice');
    readList(reader, 'records', (index) => {
      if (index === HTTP_RECORDS_MAX) throw invalid(`more than ${index} records in one request`);
      drafts.push(readRecord(reader, format, partition, `record ${index}`));
    });
  });
  reader.finish();
  if (drafts.length === 0) throw invalid('"records" must contain at least one record');
  return drafts;
}

function readRecord(
  reader: JsonReader,
  format: EmbeddedFormat,
  partition: number | null,
  where: string,
): RecordDraft {
  const fields = new Map<string, JsonValue | undefined>();
  let headers: RecordHeader[] = [];
  readObject(reader, where, RECORD_FIELDS, (name) => {
    if (name === 'headers') headers = readHeaders(reader, where);
    else fields.set(name, readField(reader));
  });
  const named = wholeNumber(fields.get('partition'), `the partition of ${where}`, invalid);
  if (named !== null && partition !== null && named !== partition) {
    throw invalid(`${where} names partition ${named}, but the URL names partition ${partition}`);
  }
  const bytesOf = (name: string): Buffer | null =>
    format === 'json'
      ? (fields.get(name)?.source ?? null)
      : base64Bytes(fields.get(name), `the ${name} of ${where}`, invalid);
  const input = { key: bytesOf('key'), value: bytesOf('value'), headers };
  return { input, partition: partition ?? named };
}

function readHeaders(reader: JsonReader, record: string): RecordHeader[] {
  const headers: RecordHeader[] = [];
  readList(reader, `the headers of ${record}`, (index) => {
    checkHeaderCount(index + 1, record, invalid);
    const where = `header ${index} of ${record}`;
    const fields = new Map<string, JsonValue | undefined>();
    readObject(reader, where, HEADER_FIELDS, (name) => fields.set(name, readField(reader)));
    const key = (fields.get('key') ?? fields.get('name'))?.asString() ?? null;
    if (key === null) throw invalid(`${where} needs a "key" that is a string`);
    const value = base64Bytes(fields.get('value'), `the value of ${where}`, invalid);
    headers.push({ key, value });
  });
  return headers;
}

function readObject(
  reader: JsonReader,
  where: string,
  known: readonly string[],
  read: (name: string) => void,
): void {
  if (!reader.isAtObject) throw invalid(`${where} must be an object: ${reader.value().excerpt}`);
  reader.object((name) => {
    if (!known.includes(name)) throw invalid(unknownFieldText(where, name, known));
    read(name);
  });
}

/** Null counts as an empty array. */
function readList(reader: JsonReader, what: string, read: (index: number) => void): void {
  if (reader.isAtArray) reader.array(read);
  else if (!reader.value().isNull) throw invalid(`${what} must be an array`);
}

function invalid(message: string): Problem {
  return new Problem(422, 'INVALID_BODY', message);
}
