/**
 * Interprets the body of `POST /topics/{topic}/records` by its media type. The native parser
 * (native-body.ts) handles the common cases; this one handles all, and reports every error. Pure.
 */
import { HTTP_RECORDS_MAX } from '../../../base/limits.js';
import { JsonReader, quoteName } from '../handlers/produce/json-reader.js';
import { badRequest, Problem } from '../handlers/problem.js';
import { readRecord, type RecordDraft } from '../handlers/produce/record-input.js';
import { JSON_TYPE, mediaType, NDJSON_TYPE } from './body.js';
import { charsetOf, toUtf8 } from './charset.js';

export type ManyFormat = 'lines' | 'array';

export type RecordBody =
  | { readonly format: ManyFormat; readonly bytes: Buffer }
  | { readonly format: 'single'; readonly bytes: Buffer; readonly contentType: string | null };

const JSON_TYPES = /^(application|text)\/(x-)?json$/;
const LINES_TYPES =
  /^(application|text)\/(x-)?([nl]d-?json|jsonl|json-?lines?|json-stream|stream\+json)$/;
/** Containers whose framing would end up inside a single record. */
const CONTAINER_TYPES = /^multipart\/|[/+]json-seq$|^application\/vnd\.kafka\./;

export function bodyKindOf(contentType: string): 'lines' | 'json' | 'container' | 'opaque' {
  const type = mediaType(contentType);
  if (LINES_TYPES.test(type)) return 'lines';
  if (JSON_TYPES.test(type)) return 'json';
  return CONTAINER_TYPES.test(type) ? 'container' : 'opaque';
}

/** Returns null if a UTF-8 body is not a list of records. */
export function formatOf(contentType: string, body: Buffer): ManyFormat | null {
  const kind = bodyKindOf(contentType);
  if (kind === 'lines') return 'lines';
  return kind === 'json' && new JsonReader(body).isAtArray ? 'array' : null;
}

/** Converts JSON to UTF-8, and leaves opaque bodies alone. Throws Problem 400, 413 or 415. */
export function decodeRecordBody(contentType: string | null, body: Buffer): RecordBody {
  const type = contentType ?? '';
  const kind = bodyKindOf(type);
  if (kind === 'container') throw unsupportedContainer(mediaType(type));
  if (kind === 'opaque') return { format: 'single', bytes: body, contentType };
  const bytes = toUtf8(body, type);
  const format = formatOf(type, bytes);
  if (format !== null) return { format, bytes };
  if (bytes.length === 0) throw badRequest('the body is empty, which is not JSON');
  checkSingleDocument(bytes);
  // The stored header must not name a charset that the value no longer has.
  const isConverted = bytes !== body && charsetOf(type) !== 'utf-8';
  return { format: 'single', bytes, contentType: isConverted ? JSON_TYPE : contentType };
}

/** Throws Problem 400, which names the first invalid line or record. */
export function draftsOfMany(utf8: Buffer, format: ManyFormat): RecordDraft[] {
  return readMany(utf8, format, readRecord);
}

export function readMany<T>(
  utf8: Buffer,
  format: ManyFormat,
  readOne: (reader: JsonReader, where: string) => T,
): T[] {
  const reader = new JsonReader(utf8);
  const drafts: T[] = [];
  const read = (where: string): void => {
    if (drafts.length === HTTP_RECORDS_MAX) {
      throw badRequest(`more than ${HTTP_RECORDS_MAX} records in one request`);
    }
    drafts.push(readOne(reader, where));
  };
  if (format === 'lines' && reader.isAtArray) {
    throw badRequest(`the body starts with an array, not a record: send it as ${JSON_TYPE}`);
  }
  if (format === 'lines') reader.lines(read);
  else reader.array((index) => read(`record ${index}`));
  reader.finish();
  return drafts;
}

/** A malformed array or mislabelled NDJSON must not be stored as one record. */
function checkSingleDocument(utf8: Buffer): void {
  const reader = new JsonReader(utf8);
  reader.value();
  if (reader.isAtObject) {
    throw badRequest(`the body has several JSON documents: send them as ${NDJSON_TYPE}`);
  }
  reader.finish();
}

function unsupportedContainer(type: string): Problem {
  const advice = type.includes('vnd.kafka')
    ? 'v2 requests go to POST /topics/{topic}'
    : `send one value as the whole body (curl --data-binary @file), or many as ${NDJSON_TYPE}`;
  const text = `the content type ${quoteName(type)} is not supported here: ${advice}`;
  return new Problem(415, 'UNSUPPORTED_MEDIA_TYPE', text);
}
