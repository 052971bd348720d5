/** Routes that search a topic's records, and return one record or one of its fields. */
import { Readable } from 'node:stream';
import type { FastifyInstance, FastifyRequest } from 'fastify';
import Type, { type Static } from 'typebox';
import { HTTP_STREAM_STALL_MS_MAX } from '../../../base/limits.js';
import type { StoredRecord } from '../../../service/record-pages.js';
import { needs } from '../access/route-rule.js';
import { JSON_TYPE } from '../body/body.js';
import { fieldSlices, previewOf } from '../handlers/browse/record-preview.js';
import { SEARCH_RECORDS_MAX, searchStep } from '../handlers/browse/search.js';
import { badRequest, Problem } from '../handlers/problem.js';
import { readRecords } from '../handlers/read/read.js';
import { partitionOf, topicNamed } from '../handlers/topics.js';
import { responses } from '../openapi.js';
import { ISOLATION, PartitionParams, TopicParams } from '../parameters.js';
import { throttle } from '../throttle.js';
import { checkedBody } from '../validation.js';
import { RecordJson } from './records.js';

const BINARY_TYPE = 'application/octet-stream';
const CONDITION_CHARS_MAX = 4_096;
const FIELD_BYTES_MAX = 256 << 10;

const optionalText = (description: string, bounds = {}) =>
  Type.Optional(Type.String({ description, ...bounds }));
const condition = (description: string) =>
  optionalText(description, { maxLength: CONDITION_CHARS_MAX });
const Offset = Type.Integer({
  minimum: 0,
  maximum: Number.MAX_SAFE_INTEGER,
  description: 'must be an offset',
});

const Search = Type.Object(
  {
    partition: Type.Optional(Type.Integer({ minimum: 0, description: 'all partitions if absent' })),
    direction: Type.Optional(Type.Enum(['backward', 'forward'], { default: 'backward' })),
    offset: Type.Optional(Offset),
    time: Type.Optional(
      Type.Unsafe<number | string>({
        type: ['integer', 'string'],
        description: 'milliseconds since 1970, or ISO 8601',
      }),
    ),
    cursor: optionalText('continues a search, in either direction; overrides offset and time'),
    until: optionalText('a cursor at which the search ends'),
    key: condition('the whole key'),
    keyEncoding: Type.Optional(Type.Enum(['utf8', 'base64'])),
    contains: condition('text in the key or the value; case-sensitive'),
    filter: condition('an SQL-92 condition on headers'),
    isolation: Type.Optional(ISOLATION),
    limit: Type.Optional(Type.Integer({ minimum: 1, maximum: SEARCH_RECORDS_MAX })),
  },
  { additionalProperties: false },
);
const Preview = Type.Object({
  partition: Type.Integer(),
  ...RecordJson.properties,
  keyBytes: Type.Integer({ description: 'before truncation' }),
  valueBytes: Type.Integer({ description: 'before truncation' }),
  headerCount: Type.Integer({ description: 'before truncation' }),
  isTruncated: Type.Boolean(),
});
const Step = Type.Object({
  records: Type.Array(Preview),
  cursor: Type.String({ description: 'where this step ended' }),
  startCursor: Type.String({ description: 'where this step began' }),
  isDone: Type.Boolean(),
  scannedOffsets: Type.Integer({ description: 'in this step' }),
  remainingOffsets: Type.Integer({ description: 'excluding pending partitions' }),
  pendingPartitions: Type.Integer({ description: 'partitions that have not been read yet' }),
  unavailablePartitions: Type.Array(Type.Integer(), { description: 'skipped from this step on' }),
  unreadableBatches: Type.Integer({ description: 'skipped in this step' }),
});
const RecordParams = Type.Object({ ...PartitionParams.properties, offset: Offset });
const RecordQuery = Type.Object(
  { isolation: Type.Optional(ISOLATION) },
  { additionalProperties: false },
);

const search = {
  summary: 'One bounded step of a search through the records of one or all partitions.',
  access: needs('READ', 'TOPIC'),
  params: TopicParams,
  requestBody: { [JSON_TYPE]: Search },
  response: responses(200, 'The matches, and the cursor for the next step.', Step),
};
const ofRecord = { access: needs('READ', 'TOPIC'), params: RecordParams, querystring: RecordQuery };
const one = {
  ...ofRecord,
  summary: 'One record, with its key, value and headers truncated to 256 KiB each.',
  response: responses(200, 'The record.', Preview),
};

const RECORD = '/topics/:topic/partitions/:partition/records/:offset';

type OfRecord = { Params: Static<typeof RecordParams>; Querystring: Static<typeof RecordQuery> };

export function recordSearchRoutes(app: FastifyInstance): void {
  app.post<{ Params: Static<typeof TopicParams> }>(
    '/topics/:topic/search',
    { schema: search },
    async (request) => {
      const { service, params } = request;
      const body = checkedBody(request, Search, badRequest);
      await throttle(service.quota, 'fetch');
      return searchStep(service, topicNamed(service, params.topic), body);
    },
  );

  app.get<OfRecord>(RECORD, { schema: one }, async (request) =>
    previewOf(request.params.partition, await recordOf(request), FIELD_BYTES_MAX),
  );

  for (const field of ['key', 'value'] as const) {
    const schema = {
      ...ofRecord,
      summary: `Download the whole ${field} of a record. A null ${field} has no bytes.`,
      response: responses(200, 'The bytes.', Type.String(), [BINARY_TYPE]),
    };
    app.get<OfRecord>(`${RECORD}/${field}`, { schema }, async (request, reply) => {
      const record = await recordOf(request);
      reply.raw.setTimeout(HTTP_STREAM_STALL_MS_MAX, () => reply.raw.destroy());
      // A browser must never render a record as a page of the console's origin.
      reply.header('content-disposition', 'attachment').header('x-content-type-options', 'nosniff');
      const body = Readable.from(fieldSlices(record, field), { objectMode: false });
      return reply.type(BINARY_TYPE).send(body);
    });
  }
}

/** Throws Problem 404, or 416 for an offset outside the log. */
async function recordOf({
  service,
  params,
  query,
}: FastifyRequest<OfRecord>): Promise<StoredRecord> {
  const { offset } = params;
  const key = partitionOf(topicNamed(service, params.topic), params.partition);
  const isReadCommitted = query.isolation !== 'read_uncommitted';
  await throttle(service.quota, 'fetch');
  // The aborted signal makes the read return its first page, even an empty one.
  const read = { offset, max: 1, waitMs: 0, isReadCommitted };
  const [record] = (await readRecords(service, key, read, AbortSignal.abort())).records;
  if (record?.offset === offset) return record;
  const why = 'it is not written or committed yet, aborted, compacted, or a transaction marker';
  throw new Problem(404, 'UNKNOWN_RECORD', `there is no record at offset ${offset}: ${why}`);
}
