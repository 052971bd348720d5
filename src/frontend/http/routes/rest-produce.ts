/** REST Proxy v2 produce routes: `POST /topics/{t}` and `POST /topics/{t}/partitions/{p}`. */
import type { FastifyInstance, FastifyReply, FastifyRequest } from 'fastify';
import Type from 'typebox';
import { HTTP_RECORDS_MAX } from '../../../base/limits.js';
import { Problem } from '../handlers/problem.js';
import { type EmbeddedFormat, produceRest } from '../handlers/produce/rest-produce.js';
import { readRestRecords } from '../handlers/produce/rest-records.js';
import { partitionOf, topicNamed } from '../handlers/topics.js';
import { mediaTypeOf } from '../body/body.js';
import { toUtf8 } from '../body/charset.js';
import { restResponses } from '../openapi.js';
import { RETRY_AFTER_S } from '../problem-json.js';
import type { ProduceQueue } from '../produce-queue.js';
import { V2_BINARY_TYPE, V2_JSON_TYPE, V2_TYPE } from '../rest-format.js';
import { PartitionParams, TopicParams } from '../parameters.js';
import { needs } from '../access/route-rule.js';

const Embedded = Type.Optional(
  Type.Unknown({ description: 'any JSON, or base64 text; defaults to null' }),
);
const Header = Type.Object({
  key: Type.String(),
  value: Type.Optional(Type.Union([Type.String({ description: 'base64' }), Type.Null()])),
});
const fields = { key: Embedded, value: Embedded, headers: Type.Optional(Type.Array(Header)) };
const SchemaField = Type.Optional(Type.Null({ description: 'schemas are not supported' }));

function bodyOf<S extends typeof fields>(properties: S) {
  return Type.Object(
    {
      records: Type.Array(Type.Object(properties, { additionalProperties: false }), {
        minItems: 1,
        maxItems: HTTP_RECORDS_MAX,
      }),
      key_schema: SchemaField,
      value_schema: SchemaField,
      key_schema_id: SchemaField,
      value_schema_id: SchemaField,
    },
    { additionalProperties: false },
  );
}

const Number32 = Type.Integer({ minimum: 0, maximum: 2 ** 31 - 1 });
const TopicBody = bodyOf({
  ...fields,
  partition: Type.Optional(Type.Union([Number32, Type.Null()])),
});
const PartitionBody = bodyOf(fields);

const IntegerOrNull = Type.Union([Type.Integer(), Type.Null()]);
const Produced = Type.Object({
  offsets: Type.Array(
    Type.Object({
      partition: IntegerOrNull,
      offset: IntegerOrNull,
      error_code: Type.Union([Type.Integer(), Type.Null()], {
        description: '1: not retriable; 2: retriable, and the record may have been written',
      }),
      error: Type.Union([Type.String(), Type.Null()]),
    }),
  ),
  key_schema_id: Type.Null(),
  value_schema_id: Type.Null(),
});
const response = restResponses(200, 'The offset or error of each record.', Produced, [V2_TYPE]);

const toTopic = {
  summary: 'Write records to a topic (v2).',
  access: needs('WRITE', 'TOPIC'),
  params: TopicParams,
  requestBody: { [V2_JSON_TYPE]: TopicBody, [V2_BINARY_TYPE]: TopicBody },
  response,
};
const toPartition = {
  summary: 'Write records to one partition (v2).',
  access: needs('WRITE', 'TOPIC'),
  params: PartitionParams,
  requestBody: { [V2_JSON_TYPE]: PartitionBody, [V2_BINARY_TYPE]: PartitionBody },
  response,
};

type Produce = { Params: { topic: string; partition?: number } };

export function restProduceRoutes(app: FastifyInstance, queue: ProduceQueue): void {
  const handler = async (request: FastifyRequest<Produce>, reply: FastifyReply) => {
    const format = formatOf(request);
    const { topic: name, partition = null } = request.params;
    const { status, body } = await queue.run(request, (bytes, onSubmitted) => {
      const topic = topicNamed(request.service, name);
      if (partition !== null) partitionOf(topic, partition);
      const json = toUtf8(bytes, request.headers['content-type'] ?? '');
      return produceRest(
        request.service,
        topic,
        readRestRecords(json, format, partition),
        onSubmitted,
      );
    });
    if (status === 503) reply.header('retry-after', RETRY_AFTER_S);
    return reply.code(status).type(V2_TYPE).send(body);
  };
  app.post<Produce>('/topics/:topic', { schema: toTopic }, handler);
  app.post<Produce>('/topics/:topic/partitions/:partition', { schema: toPartition }, handler);
}

/** Selects the format by content type. Formats that need a schema registry get 415. */
function formatOf(request: FastifyRequest): EmbeddedFormat {
  const type = mediaTypeOf(request);
  if (type === V2_JSON_TYPE) return 'json';
  if (type === V2_BINARY_TYPE) return 'binary';
  const text =
    `the content type ${JSON.stringify(type)} is not supported here: use ${V2_JSON_TYPE} or ` +
    `${V2_BINARY_TYPE}, or POST to …/records`;
  throw new Problem(415, 'UNSUPPORTED_MEDIA_TYPE', text);
}
