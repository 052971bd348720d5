/** Reads the records of a partition as JSON or NDJSON, with an optional long poll. */
import type { FastifyInstance } from 'fastify';
import Type, { type Static } from 'typebox';
import { HTTP_RECORDS_MAX, HTTP_WAIT_MS_MAX } from '../../../base/limits.js';
import { READ_RECORDS_DEFAULT, readRecords } from '../handlers/read/read.js';
import { partitionOf, topicNamed } from '../handlers/topics.js';
import { JSON_TYPE, NDJSON_TYPE } from '../body/body.js';
import { responses } from '../openapi.js';
import { ISOLATION, OFFSET, PartitionParams, offsetOf } from '../parameters.js';
import { sendRecords } from '../records-response.js';
import { needs } from '../access/route-rule.js';
import { throttle } from '../throttle.js';

const ReadQuery = Type.Object(
  {
    offset: Type.Optional(OFFSET),
    isolation: Type.Optional(ISOLATION),
    max: Type.Optional(
      Type.Integer({
        minimum: 1,
        maximum: HTTP_RECORDS_MAX,
        description: `must be a number of records from 1 to ${HTTP_RECORDS_MAX}`,
      }),
    ),
    wait: Type.Optional(
      Type.Integer({
        minimum: 0,
        maximum: HTTP_WAIT_MS_MAX,
        description: `must be milliseconds from 0 to ${HTTP_WAIT_MS_MAX}`,
      }),
    ),
  },
  { additionalProperties: false },
);

const Text = Type.Union([Type.String(), Type.Null()]);
const Encoding = Type.Optional(Type.Literal('base64', { description: 'set if not valid UTF-8' }));
export const RecordJson = Type.Object({
  offset: Type.Integer(),
  timestamp: Type.Integer({ description: 'milliseconds since 1970' }),
  key: Text,
  keyEncoding: Encoding,
  value: Text,
  valueEncoding: Encoding,
  headers: Type.Array(Type.Object({ key: Type.String(), value: Text, encoding: Encoding })),
});
const Records = Type.Object({
  records: Type.Array(RecordJson),
  nextOffset: Type.Integer({ description: 'the offset for the next request' }),
  highWatermark: Type.Integer(),
  logStartOffset: Type.Integer(),
});

const readSchema = {
  summary: 'Read records from an offset, with an optional long poll at the log end.',
  access: needs('READ', 'TOPIC'),
  params: PartitionParams,
  querystring: ReadQuery,
  response: responses(200, 'The records, one per line for NDJSON.', Records, [
    JSON_TYPE,
    NDJSON_TYPE,
  ]),
};

type Read = { Params: Static<typeof PartitionParams>; Querystring: Static<typeof ReadQuery> };

export function recordRoutes(app: FastifyInstance): void {
  app.get<Read>(
    '/topics/:topic/partitions/:partition/records',
    { schema: readSchema },
    async (request, reply) => {
      const { params, query } = request;
      const group = partitionOf(topicNamed(request.service, params.topic), params.partition);
      const { offset = 'earliest', max = READ_RECORDS_DEFAULT, wait = 0 } = query;
      const gone = new AbortController();
      reply.raw.once('close', () => gone.abort());
      const isReadCommitted = query.isolation !== 'read_uncommitted';
      const readQuery = { offset: offsetOf(offset), max, waitMs: wait, isReadCommitted };
      await throttle(request.service.quota, 'fetch');
      const found = await readRecords(request.service, group, readQuery, gone.signal);
      return sendRecords(request, reply, found);
    },
  );
}
