/** Creates, alters and deletes queues and subscriptions. */
import type { FastifyInstance, FastifyReply, FastifyRequest } from 'fastify';
import Type from 'typebox';
import { needs, PER_ITEM } from '../../access/route-rule.js';
import { pathPrefixOf } from '../../base-uri.js';
import { JSON_TYPE } from '../../body/body.js';
import { badRequest } from '../../handlers/problem.js';
import { positionOf } from '../../handlers/queue/time-input.js';
import { responses } from '../../openapi.js';
import { COUNT_MAX, TopicParams } from '../../parameters.js';
import { checkedBody } from '../../validation.js';
import { closedObject, type TopicRoute } from './action.js';
import { SUBSCRIPTION_PATH, SubscriptionParams, type SubscriptionRoute } from './describe.js';
import { optionalInteger, optionalText } from './message-schemas.js';

type Scalar = string | number | boolean;
type AlterRoute = { Params: { topic: string; name?: string } };

const SCALARS = ['string', 'number', 'boolean'];
const CREATION = {
  name: Type.String(),
  configs: Type.Optional(Type.Record(Type.String(), Type.Unsafe<Scalar>({ type: SCALARS }))),
  ifNotExists: Type.Optional(Type.Boolean({ description: 'leave an existing one as it is' })),
};
const NewQueue = closedObject({
  ...CREATION,
  partitions: optionalInteger('a number of partitions, 1 by default', 1, COUNT_MAX),
  replicationFactor: optionalInteger('a number of replicas', 1, COUNT_MAX),
  hasSubscription: Type.Optional(Type.Boolean({ description: 'false creates only the topic' })),
});
const NewSubscription = closedObject({
  ...CREATION,
  start: optionalText('earliest (the default), latest or a time in ISO 8601 with a zone'),
});
const Changes = closedObject({
  configs: Type.Record(Type.String(), Type.Unsafe<Scalar | null>({ type: [...SCALARS, 'null'] })),
});
const Created = Type.Object({ name: Type.String(), isCreated: Type.Boolean() });

/** Otherwise `DELETE /queues/jobs?subscription=audit` would delete the whole queue. */
const querystring = closedObject({});
const done = { querystring, response: responses(204, 'Done.', null) };
const created = {
  querystring,
  response: { ...responses(200, 'It exists.', Created), ...responses(201, 'Created.', Created) },
};

const create = {
  ...created,
  summary: 'Create a queue with its default subscription.',
  access: PER_ITEM,
  requestBody: { [JSON_TYPE]: NewQueue },
};
const subscribe = {
  ...created,
  summary: 'Add a subscription to a queue or an ordinary topic.',
  access: needs('READ', 'TOPIC'),
  params: TopicParams,
  requestBody: { [JSON_TYPE]: NewSubscription },
};
const remove = {
  ...done,
  summary: 'Delete a queue with its messages and subscriptions.',
  access: needs('DELETE', 'TOPIC'),
  params: TopicParams,
};
// For these two the service checks ALTER_CONFIGS and DELETE, on the topic or on the group.
const alter = {
  ...done,
  summary: 'Change settings. Null restores the default.',
  access: needs('DESCRIBE', 'TOPIC'),
  params: SubscriptionParams,
  requestBody: { [JSON_TYPE]: Changes },
};
const unsubscribe = {
  ...done,
  summary: 'Delete a subscription.',
  access: needs('DESCRIBE', 'TOPIC'),
  params: SubscriptionParams,
};

export function manageRoutes(app: FastifyInstance): void {
  app.post('/queues', { schema: create }, async (request, reply) => {
    const { configs = {}, ifNotExists, ...rest } = checkedBody(request, NewQueue, badRequest);
    const queue = { ...rest, configs: textsOf(configs), mayExist: ifNotExists };
    const { isCreated } = await request.service.queues.create(queue);
    return sendCreated(reply, '/queues', queue.name, isCreated);
  });

  const subscriptions = '/queues/:topic/subscriptions';
  app.post<TopicRoute>(subscriptions, { schema: subscribe }, async (request, reply) => {
    const { topic } = request.params;
    const body = checkedBody(request, NewSubscription, badRequest);
    // It would be stored under another name, with U+FFFD.
    if (/\p{Surrogate}/u.test(body.name)) throw badRequest('the name has an unpaired surrogate');
    const { isCreated } = await request.service.queues.subscribe({
      topic,
      name: body.name,
      start: positionOf('start', body.start ?? 'earliest'),
      configs: textsOf(body.configs ?? {}),
      mayExist: body.ifNotExists,
    });
    return sendCreated(reply, `/queues/${topic}/subscriptions`, body.name, isCreated);
  });

  app.patch('/queues/:topic', { schema: { ...alter, params: TopicParams } }, alterConfigs);
  app.patch(SUBSCRIPTION_PATH, { schema: alter }, alterConfigs);

  app.delete<TopicRoute>('/queues/:topic', { schema: remove }, async (request, reply) => {
    await request.service.queues.delete(request.params.topic);
    return reply.code(204).send();
  });

  app.delete<SubscriptionRoute>(
    SUBSCRIPTION_PATH,
    { schema: unsubscribe },
    async ({ service, params }, reply) => {
      await service.queues.unsubscribe(params);
      return reply.code(204).send();
    },
  );
}

async function alterConfigs(request: FastifyRequest<AlterRoute>, reply: FastifyReply) {
  const { topic, name = topic } = request.params;
  const { configs } = checkedBody(request, Changes, badRequest);
  await request.service.queues.alter({ topic, name }, textsOf(configs));
  return reply.code(204).send();
}

function textsOf<V extends Scalar | null>(configs: Readonly<Record<string, V>>) {
  const entries = Object.entries(configs).map(([name, value]) => [name, value?.toString() ?? null]);
  return Object.fromEntries(entries) as Record<string, string | Extract<V, null>>;
}

function sendCreated(reply: FastifyReply, parent: string, name: string, isCreated: boolean) {
  const location = `${pathPrefixOf(reply.request.headers)}${parent}/${encodeURIComponent(name)}`;
  if (isCreated) reply.code(201).header('location', location);
  return reply.send({ name, isCreated });
}
