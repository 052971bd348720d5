/**
 * Reads a record to produce from JSON, in the shape that reads return. A string is stored as its
 * content and any other value as its source text. A null field is the same as an absent one. Pure.
 */
import { HTTP_RECORD_HEADERS_MAX } from '../../../../base/limits.js';
import type { RecordHeader, RecordInput } from '../../../../records/batch.js';
import { type JsonReader, type JsonValue, quoteName } from './json-reader.js';
import { badRequest } from '../problem.js';

/** A record to write, and the partition that it names. */
export type RecordDraft = { readonly input: RecordInput; readonly partition: number | null };

const FIELDS = [
  'key',
  'keyEncoding',
  'value',
  'valueEncoding',
  'headers',
  'partition',
  'timestamp',
  // Ignored, so that the output of a read can be posted unchanged.
  'offset',
];
const BASE64 = /^([A-Za-z0-9+/]*)={0,2}$/;

type Field = JsonValue | undefined;

/** `where` names the record in error messages. Throws Problem 400. */
export function readRecord(reader: JsonReader, where: string): RecordDraft {
  const { fields, headers } = readFields(reader, where, FIELDS);
  const timestamp = wholeNumber(fields.get('timestamp'), `the timestamp of ${where}`);
  const input: RecordInput = {
    key: bytesOf(fields.get('key'), fields.get('keyEncoding'), `the key of ${where}`),
    value: bytesOf(fields.get('value'), fields.get('valueEncoding'), `the value of ${where}`),
    headers,
    ...(timestamp === null ? {} : { timestamp }),
  };
  return { input, partition: wholeNumber(fields.get('partition'), `the partition of ${where}`) };
}

/** Reads an object that has headers and the `known` fields. Throws Problem 400. */
export function readFields(reader: JsonReader, where: string, known: readonly string[]) {
  if (!reader.isAtObject) {
    const { excerpt } = reader.value();
    throw badRequest(`${where} is ${excerpt}, it must be an object like {"value": "hello"}`);
  }
  const fields = new Map<string, Field>();
  let headers: RecordHeader[] = [];
  reader.object((name) => {
    if (name === 'headers') headers = readHeaders(reader, where);
    else if (known.includes(name)) fields.set(name, readField(reader));
    else throw badRequest(unknownFieldText(where, name, known));
  });
  return { fields, headers };
}

/** Returns undefined for JSON null. */
export function readField(reader: JsonReader): Field {
  const value = reader.value();
  return value.isNull ? undefined : value;
}

export function unknownFieldText(where: string, name: string, known: readonly string[]): string {
  return `${where} has the unknown field ${quoteName(name)}; known fields: ${known.join(', ')}`;
}

/** Padding is optional. */
export function base64Bytes(field: Field, what: string, refusal = badRequest): Buffer | null {
  if (field === undefined) return null;
  const text = field.asString();
  const digits = text === null ? undefined : BASE64.exec(text)?.[1];
  // Buffer.from would silently drop a last digit that does not complete a byte.
  if (digits === undefined || digits.length % 4 === 1) throw refusal(`${what} is not base64`);
  return Buffer.from(digits, 'base64');
}

export function wholeNumber(field: Field, what: string, refusal = badRequest): number | null {
  if (field === undefined) return null;
  const number = field.asNumber();
  if (Number.isSafeInteger(number) && number >= 0) return number;
  throw refusal(`${what} is ${field.excerpt}, it must be a non-negative integer`);
}

export function checkHeaderCount(count: number, where: string, refusal = badRequest): void {
  if (count <= HTTP_RECORD_HEADERS_MAX) return;
  throw refusal(`${where} has more than ${HTTP_RECORD_HEADERS_MAX} headers`);
}

function readHeaders(reader: JsonReader, where: string): RecordHeader[] {
  if (reader.isAtObject) {
    const byName = new Map<string, RecordHeader>();
    reader.object((key) => {
      byName.set(key, { key, value: readField(reader)?.asBytes() ?? null });
      checkHeaderCount(byName.size, where);
    });
    return [...byName.values()];
  }
  if (reader.isAtArray) {
    const headers: RecordHeader[] = [];
    reader.array((index) => {
      checkHeaderCount(index + 1, where);
      headers.push(readHeader(reader, where));
    });
    return headers;
  }
  const other = reader.value();
  if (other.isNull) return [];
  throw invalidHeader(other, where);
}

function readHeader(reader: JsonReader, where: string): RecordHeader {
  if (!reader.isAtObject) throw invalidHeader(reader.value(), where);
  const fields: { key?: Field; value?: Field; encoding?: Field } = {};
  reader.object((name) => {
    const field = readField(reader);
    if (name === 'key' || name === 'value' || name === 'encoding') fields[name] = field;
  });
  const key = fields.key?.asString() ?? null;
  if (key === null) throw badRequest(`a header of ${where} needs a "key" that is a string`);
  const what = `the header ${quoteName(key)} of ${where}`;
  return { key, value: bytesOf(fields.value, fields.encoding, what) };
}

function invalidHeader({ excerpt }: JsonValue, where: string) {
  return badRequest(`a header of ${where} is ${excerpt}, not {"key": …, "value": …}`);
}

export function bytesOf(field: Field, encoding: Field, what: string): Buffer | null {
  if (field === undefined) return null;
  if (encoding === undefined || encoding.asString() === 'utf8') return field.asBytes();
  if (encoding.asString() === 'base64') return base64Bytes(field, what);
  throw badRequest(`encoding ${encoding.excerpt} of ${what} is neither utf8 nor base64`);
}
