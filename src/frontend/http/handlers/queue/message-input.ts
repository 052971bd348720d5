/**
 * Reads the messages of a send: the whole body as one, or many as JSON. Attributes become record
 * headers, and query parameters are the defaults of every message. Pure.
 */
import { LograftError } from '../../../../base/errors.js';
import { HTTP_BODY_BYTES_MAX } from '../../../../base/limits.js';
import { attributeHeaders, checkPublishHeaders } from '../../../../delivery/attributes.js';
import type { RecordHeader } from '../../../../records/batch.js';
import { JSON_TYPE } from '../../body/body.js';
import { readMany, type RecordBody } from '../../body/record-bodies.js';
import { badRequest, Problem } from '../problem.js';
import { recordOf } from '../produce/choose-partition.js';
import type { JsonReader } from '../produce/json-reader.js';
import { bytesOf, readFields, wholeNumber } from '../produce/record-input.js';
import { contentTypeOf } from './message-json.js';
import { durationMs, timeMs } from './time-input.js';

const ATTRIBUTES = ['id', 'tag', 'priority', 'delay', 'deliverAt', 'ttl'] as const;
const RECORD_FIELDS = ['key', 'keyEncoding', 'value', 'valueEncoding', 'headers', 'partition'];
const FIELDS = [...RECORD_FIELDS, ...ATTRIBUTES];
const JSON_HEADER = { key: 'content-type', value: Buffer.from(JSON_TYPE) };

type AttributeInput = Partial<Record<(typeof ATTRIBUTES)[number], string | number | undefined>>;
type MessageQuery = AttributeInput & { readonly key?: string; readonly partition?: number };

/** Throws Problem 400 or 413. */
export function messagesOf(body: RecordBody, query: MessageQuery) {
  const { key = null, partition } = query;
  if (body.format === 'single') {
    const record = recordOf({ key, contentType: body.contentType, value: body.bytes });
    return [
      { ...record, partition, headers: withAttributes(record.headers, query, 'the message') },
    ];
  }
  const keyBytes = key === null ? null : Buffer.from(key);
  const messages = readMany(body.bytes, body.format, (reader, where) => {
    const message = readMessage(reader, where, query);
    return { ...message, key: message.key ?? keyBytes, partition: message.partition ?? partition };
  });
  if (messages.length === 0) throw badRequest('there is no message in the request');
  if (messages.length > 1 && query.id !== undefined) {
    throw badRequest('the id parameter would make these messages duplicates: give each its own id');
  }
  if ((keyBytes?.length ?? 0) * messages.length > HTTP_BODY_BYTES_MAX) {
    const text = `${messages.length} copies of the key exceed ${HTTP_BODY_BYTES_MAX} bytes`;
    throw new Problem(413, 'BODY_TOO_LARGE', text);
  }
  return messages;
}

function readMessage(reader: JsonReader, where: string, defaults: AttributeInput) {
  const { fields, headers } = readFields(reader, where, FIELDS);
  const hasSchedule = (fields.get('delay') ?? fields.get('deliverAt')) !== undefined;
  const attributes = { ...defaults };
  if (hasSchedule) attributes.delay = attributes.deliverAt = undefined;
  for (const name of ATTRIBUTES) {
    attributes[name] = fields.get(name)?.asBytes().toString() ?? attributes[name];
  }
  const given = fields.get('value');
  const encoding = fields.get('valueEncoding');
  const isMarkedJson = encoding?.asString() === 'json';
  const value = isMarkedJson
    ? (given?.source ?? Buffer.from('null'))
    : bytesOf(given, encoding, `the value of ${where}`);
  const isJson = isMarkedJson || value === given?.source;
  if (isJson && contentTypeOf(headers) === null) headers.push(JSON_HEADER);
  return {
    key: bytesOf(fields.get('key'), fields.get('keyEncoding'), `the key of ${where}`),
    value,
    headers: withAttributes(headers, attributes, where),
    partition: wholeNumber(fields.get('partition'), `the partition of ${where}`),
  };
}

function withAttributes(headers: readonly RecordHeader[], given: AttributeInput, where: string) {
  try {
    const all = headers.concat(
      attributeHeaders({
        id: given.id?.toString(),
        tag: given.tag?.toString(),
        priority: given.priority === undefined ? undefined : Number(given.priority),
        delayMs: durationMs('delay', given.delay),
        deliverAtMs: timeMs('deliverAt', given.deliverAt),
        ttlMs: durationMs('ttl', given.ttl),
      }),
    );
    checkPublishHeaders(all);
    return all;
  } catch (error) {
    if (!(error instanceof LograftError || error instanceof Problem)) throw error;
    throw badRequest(`${where} is invalid: ${error.message}`);
  }
}
