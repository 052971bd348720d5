/** The route that traces messages. */
import type { FastifyInstance } from 'fastify';
import Type from 'typebox';
import type { TraceQuery } from '../../../../service/trace/trace-lookup.js';
import { needs } from '../../access/route-rule.js';
import { badRequest } from '../../handlers/problem.js';
import { responses } from '../../openapi.js';
import { checkPercentEncoding, TopicParams } from '../../parameters.js';
import { throttle } from '../../throttle.js';
import { closedObject, type TopicRoute } from './action.js';
import { Group, LOOKUP, lookupOf } from './browse.js';
import { nullable, optionalInteger, optionalText } from './message-schemas.js';

const COUNT_DEFAULT = 10;
const COUNT_MAX = 100;

const Event = Type.Object({
  kind: Type.String({ description: 'such as delivered, released, acked or dead-lettered' }),
  timestamp: Type.Number(),
  attempt: Type.Integer({ description: 'the number of deliveries so far' }),
  consumer: Type.Optional(
    Type.Object({
      protocol: Type.String(),
      principal: Type.String(),
      address: Type.String(),
      name: nullable(Type.String({ description: 'the client id, consumer tag or user agent' })),
    }),
  ),
  reason: optionalText('why the broker dropped or dead-lettered the message'),
  detail: optionalText('the text that came with a release or a rejection'),
  untilMs: Type.Optional(Type.Number({ description: 'the end of the lease, or the retry time' })),
  targets: Type.Optional(Type.Array(Type.String({ description: 'a topic that it was moved to' }))),
});

const Message = Type.Object({
  partition: Type.Integer(),
  offset: Type.Integer(),
  timestamp: nullable(Type.Number()),
  dueAtMs: nullable(Type.Number()),
  id: nullable(Type.String()),
  key: nullable(Type.String({ description: 'at most its first 256 bytes' })),
  keyEncoding: Type.Enum(['utf8', 'base64']),
  isKeyTruncated: Type.Boolean(),
  isInLog: Type.Boolean(),
  origin: nullable(
    Type.Object({
      topic: Type.String(),
      partition: nullable(Type.Integer()),
      offset: nullable(Type.Integer()),
      isDeadLetter: Type.Boolean({ description: 'false for a redriven message' }),
    }),
  ),
  subscriptions: Type.Array(
    Type.Object({ name: Type.String(), state: nullable(Type.String()), events: Type.Array(Event) }),
  ),
  groups: Type.Array(Group),
});

const schema = {
  summary: 'Trace the messages with a key or an id, or the message at an offset.',
  access: needs('READ', 'TOPIC'),
  params: TopicParams,
  querystring: closedObject({
    ...LOOKUP,
    partition: optionalInteger('the partition of offset', 0, 2 ** 31 - 1),
    offset: optionalInteger('an offset', 0, Number.MAX_SAFE_INTEGER),
    max: optionalInteger('a number of messages', 1, COUNT_MAX),
  }),
  response: responses(
    200,
    'The newest matching messages, oldest first.',
    Type.Object({
      isEnabled: Type.Boolean({ description: 'whether the topic has trace.enable=true' }),
      isComplete: Type.Boolean({ description: 'false if a limit left out older results' }),
      messages: Type.Array(Message),
    }),
  ),
};

type Route = TopicRoute<typeof schema.querystring>;

export function traceRoutes(app: FastifyInstance): void {
  app.get<Route>('/queues/:topic/trace', { schema }, async ({ service, params, query, url }) => {
    checkPercentEncoding(url);
    await throttle(service.quota, 'fetch');
    return service.trace(params.topic, queryOf(query), query.max ?? COUNT_DEFAULT);
  });
}

function queryOf(query: Route['Querystring']): TraceQuery {
  const { key, id, partition, offset } = query;
  if ([key, id, offset].filter((given) => given !== undefined).length !== 1) {
    throw badRequest('give one of key, id and offset');
  }
  if (offset !== undefined) return { partition: partition ?? 0, offset };
  if (partition !== undefined) throw badRequest('partition applies only to offset');
  return lookupOf(query);
}
