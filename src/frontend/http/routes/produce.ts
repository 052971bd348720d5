/** `POST /topics/{topic}/records`: writes one record of any bytes, or many given as JSON. */
import type { FastifyInstance, FastifyReply, FastifyRequest } from 'fastify';
import Type, { type Static } from 'typebox';
import { HTTP_BODY_BYTES_MAX, HTTP_WAIT_MS_MAX } from '../../../base/limits.js';
import type { HttpContext } from '../handlers/context.js';
import { PRODUCE_MS_DEFAULT, recordOf } from '../handlers/produce/choose-partition.js';
import { Problem } from '../handlers/problem.js';
import {
  anyPartition,
  mainProblem,
  produceBatches,
  produceRecords,
  type ProduceResult,
} from '../handlers/produce/produce.js';
import type { RecordDraft } from '../handlers/produce/record-input.js';
import { topicRules } from '../../../service/topic-rules.js';
import { topicNamed } from '../handlers/topics.js';
import { JSON_TYPE, NDJSON_TYPE } from '../body/body.js';
import { batchesOf, parseBodyNatively } from '../fast-path/native-body.js';
import { responses } from '../openapi.js';
import { checkPercentEncoding, TopicParams } from '../parameters.js';
import { PROBLEM_TYPE, problemText, RETRY_AFTER_S } from '../problem-json.js';
import type { ProduceQueue } from '../produce-queue.js';
import { decodeRecordBody, draftsOfMany, type RecordBody } from '../body/record-bodies.js';
import { needs } from '../access/route-rule.js';

const ACKS = { '0': 0, '1': 1, all: -1, '-1': -1 } as const;

const ProduceQuery = Type.Object(
  {
    partition: Type.Optional(
      Type.Integer({ minimum: 0, description: 'must be a partition number' }),
    ),
    key: Type.Optional(
      Type.String({ description: 'is the key of records that have none of their own' }),
    ),
    acks: Type.Optional(
      Type.Enum(['0', '1', 'all', '-1'], {
        description: 'must be 0 (none), 1 (the leader) or all (a majority, the default)',
      }),
    ),
    timeout: Type.Optional(
      Type.Integer({
        minimum: 1,
        maximum: HTTP_WAIT_MS_MAX,
        description: `must be milliseconds from 1 to ${HTTP_WAIT_MS_MAX}`,
      }),
    ),
  },
  { additionalProperties: false },
);

const Encoding = Type.Optional(Type.Union([Type.Enum(['utf8', 'base64']), Type.Null()]));
const WholeOrNull = Type.Union([Type.Integer({ minimum: 0 }), Type.Null()]);
const NewRecord = Type.Object({
  key: Type.Optional(Type.Unknown()),
  value: Type.Optional(Type.Unknown({ description: 'a string, or other JSON stored verbatim' })),
  keyEncoding: Encoding,
  valueEncoding: Encoding,
  headers: Type.Optional(Type.Unknown({ description: 'an object, or a list as reads return' })),
  partition: Type.Optional(WholeOrNull),
  timestamp: Type.Optional(WholeOrNull),
});
const Placed = Type.Object({
  partition: Type.Integer(),
  offset: Type.Integer({ description: '-1 with acks=0' }),
});

const produceSchema = {
  summary: 'Write one record of raw bytes, or many as NDJSON or a JSON array.',
  access: needs('WRITE', 'TOPIC'),
  params: TopicParams,
  querystring: ProduceQuery,
  requestBody: {
    [NDJSON_TYPE]: NewRecord,
    [JSON_TYPE]: Type.Array(NewRecord),
    '*/*': Type.String({ description: 'one record; its content type is stored as a header' }),
  },
  response: responses(
    200,
    'The partition and offset of each record.',
    Type.Union([Placed, Type.Object({ records: Type.Array(Placed) })]),
  ),
};

type Produce = { Params: Static<typeof TopicParams>; Querystring: Static<typeof ProduceQuery> };

export function produceRoutes(app: FastifyInstance, queue: ProduceQueue): void {
  app.post<Produce>('/topics/:topic/records', { schema: produceSchema }, async (request, reply) => {
    checkPercentEncoding(request.url);
    const { result, isMany } = await queue.run(request, async (bytes, onSubmitted) => {
      const body = decodeRecordBody(request.headers['content-type'] ?? null, bytes);
      const isMany = body.format !== 'single';
      return { result: await produce(request.service, request, body, onSubmitted), isMany };
    });
    return sendResult(reply, result, isMany);
  });
}

function produce(
  context: HttpContext,
  request: FastifyRequest<Produce>,
  body: RecordBody,
  onSubmitted: () => void,
): Promise<ProduceResult> {
  const topic = topicNamed(context, request.params.topic);
  const {
    key = null,
    partition = null,
    acks = 'all',
    timeout = PRODUCE_MS_DEFAULT,
  } = request.query;
  const query = { partition, acks: ACKS[acks], timeoutMs: timeout, onSubmitted };
  const { format, bytes } = body;
  if (format === 'single') {
    const input = recordOf({ key, contentType: body.contentType, value: bytes });
    return produceRecords(context, topic, [{ input, partition: null }], query);
  }
  if (key !== null) {
    return produceRecords(context, topic, withDefaultKey(draftsOfMany(bytes, format), key), query);
  }
  const parsed = parseBodyNatively(bytes, {
    format,
    partition,
    partitions: topic.partitions.length,
    batchBytesMax: topicRules(context, topic).batchBytesMax,
    anyPartition: anyPartition(context, topic),
    nowMs: context.clock.wallMs(),
  });
  return parsed === null
    ? produceRecords(context, topic, draftsOfMany(bytes, format), query)
    : produceBatches(context, topic, batchesOf(parsed), query);
}

function withDefaultKey(drafts: readonly RecordDraft[], text: string): RecordDraft[] {
  const key = Buffer.from(text);
  if (key.length * drafts.length > HTTP_BODY_BYTES_MAX) {
    const message = `${drafts.length} copies of the key exceed ${HTTP_BODY_BYTES_MAX} bytes`;
    throw new Problem(413, 'BODY_TOO_LARGE', message);
  }
  return drafts.map(({ input, partition }) => {
    return { input: { ...input, key: input.key ?? key }, partition };
  });
}

function sendResult(reply: FastifyReply, result: ProduceResult, isMany: boolean): FastifyReply {
  const problem = mainProblem(result);
  if (problem === null) return reply.send(isMany ? { records: result } : result[0]);
  if (!isMany) throw problem;
  const { status, code, message, details } = problem;
  if (status === 503) reply.header('retry-after', RETRY_AFTER_S);
  const records = result.map((outcome) => (outcome instanceof Problem ? null : outcome));
  const text = problemText(status, code, message, { ...details, records });
  return reply.code(status).type(PROBLEM_TYPE).send(text);
}
