/** Routes for messages without a lease: peek, find and cancel. */
import type { FastifyInstance } from 'fastify';
import Type, { type Static } from 'typebox';
import type { MessageStatus } from '../../../../delivery/dispatcher-calls.js';
import { needs } from '../../access/route-rule.js';
import { badRequest } from '../../handlers/problem.js';
import { JsonValue } from '../../handlers/produce/json-reader.js';
import { base64Bytes } from '../../handlers/produce/record-input.js';
import { sendMessages } from '../../handlers/queue/message-json.js';
import { responses } from '../../openapi.js';
import { checkPercentEncoding, PartitionParams, TopicParams } from '../../parameters.js';
import { throttle } from '../../throttle.js';
import { closedObject, refOf, SUBSCRIPTION, type TopicRoute } from './action.js';
import { messageList, nullable, optionalText } from './message-schemas.js';
import { READ_OPTIONS, STORED_FIELDS, storedMessage } from './stored-message.js';

const COUNT_DEFAULT = 10;
const UNSETTLED = ['available', 'scheduled', 'leased', 'retrying', 'dead-lettering'] as const;

const STATUS = {
  state: Type.Enum([...UNSETTLED, 'settled', 'skipped', 'unknown']),
  attempts: Type.Integer(),
  untilMs: nullable(Type.Integer({ description: 'the due time, retry time or end of the lease' })),
};

const peek = {
  summary: 'List the messages in one state, without leasing them.',
  access: needs('READ', 'TOPIC'),
  params: TopicParams,
  querystring: closedObject({
    ...SUBSCRIPTION,
    ...READ_OPTIONS,
    state: Type.Optional(
      Type.Enum([...UNSETTLED], { description: `must be one of ${UNSETTLED.join(', ')}` }),
    ),
  }),
  response: responses(200, 'The messages.', messageList({ ...STORED_FIELDS, ...STATUS })),
};

export const Group = Type.Object({
  groupId: Type.String(),
  committedOffset: Type.Integer(),
  isConsumed: Type.Boolean(),
});
export const LOOKUP = {
  key: optionalText('is the key to look for'),
  keyEncoding: Type.Optional(
    Type.Enum(['utf8', 'base64'], { description: 'must be utf8 or base64' }),
  ),
  id: optionalText('is the message id to look for'),
};
const find = {
  summary: 'Find messages by key or id, with their state in each subscription and group.',
  access: needs('READ', 'TOPIC'),
  params: TopicParams,
  querystring: closedObject({
    ...LOOKUP,
    ...READ_OPTIONS,
  }),
  response: responses(
    200,
    'The messages that are still in the log.',
    messageList({
      ...STORED_FIELDS,
      subscriptions: Type.Array(Type.Object({ name: Type.String(), ...STATUS })),
      groups: Type.Array(Group),
    }),
  ),
};

const cancel = {
  summary: 'Cancel a message that is not leased, in one subscription.',
  access: needs('READ', 'TOPIC'),
  params: Type.Object({
    ...PartitionParams.properties,
    offset: Type.Integer({
      minimum: 0,
      maximum: Number.MAX_SAFE_INTEGER,
      description: 'must be an offset',
    }),
  }),
  querystring: closedObject(SUBSCRIPTION),
  response: responses(200, 'The state that the message had.', Type.Object(STATUS)),
};

type Peek = TopicRoute<typeof peek.querystring>;
type Find = TopicRoute<typeof find.querystring>;
type Cancel = TopicRoute<typeof cancel.querystring> & { Params: Static<typeof cancel.params> };

export function browseRoutes(app: FastifyInstance): void {
  app.get<Peek>('/queues/:topic/messages', { schema: peek }, async (request, reply) => {
    const { service, params, query } = request;
    const { state = 'available', max: countMax = COUNT_DEFAULT } = query;
    await throttle(service.quota, 'fetch');
    const found = await service.queues.peek(refOf(params.topic, query), { state, countMax });
    const messages = found.map((each) => storedMessage(each.partition, each, stateOf(each.status)));
    return sendMessages(reply, messages, query.raw);
  });

  app.get<Find>('/queues/:topic/find', { schema: find }, async (request, reply) => {
    const { service, params, query } = request;
    const { max = COUNT_DEFAULT } = query;
    checkPercentEncoding(request.url);
    await throttle(service.quota, 'fetch');
    const messages = (await service.queues.find(params.topic, lookupOf(query), max)).map((each) =>
      storedMessage(each.partition, each, {
        subscriptions: each.subscriptions.map(({ name, status }) => ({ name, ...stateOf(status) })),
        groups: each.groups,
      }),
    );
    return sendMessages(reply, messages, query.raw);
  });

  app.delete<Cancel>(
    '/queues/:topic/messages/:partition/:offset',
    { schema: cancel },
    async ({ service, params: { topic, ...message }, query }) =>
      stateOf(await service.queues.cancel(refOf(topic, query), message)),
  );
}

/** The status is null if the dispatcher did not respond. */
function stateOf(status: MessageStatus | null) {
  const { state = 'unknown', attempts = 0, untilMs = null } = status ?? {};
  return { state, attempts, untilMs };
}

export function lookupOf({ key, keyEncoding, id }: Find['Querystring']) {
  if (id !== undefined && key === undefined) return { id };
  if (id !== undefined || key === undefined) throw badRequest('give either key or id');
  if (keyEncoding !== 'base64') return { key: Buffer.from(key) };
  return { key: base64Bytes(new JsonValue(Buffer.from(JSON.stringify(key))), 'the key') as Buffer };
}
