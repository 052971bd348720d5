/** Lists queues, and describes their subscriptions with settings and message counts. */
import type { FastifyInstance } from 'fastify';
import Type, { type Static, type TSchema } from 'typebox';
import { mapInChunks } from '../../../../base/map-in-chunks.js';
import type { SubscriptionRef } from '../../../../service/queues/queue-types.js';
import { needs, PER_ITEM } from '../../access/route-rule.js';
import type { HttpContext } from '../../handlers/context.js';
import { topicNamed } from '../../handlers/topics.js';
import { responses } from '../../openapi.js';
import { TopicParams } from '../../parameters.js';
import { closedObject, type TopicRoute } from './action.js';
import { nullable } from './message-schemas.js';

export const SUBSCRIPTION_PATH = '/queues/:topic/subscriptions/:name';
export const SubscriptionParams = Type.Object({
  ...TopicParams.properties,
  name: Type.String({ description: 'name of a subscription' }),
});
export type SubscriptionRoute = { Params: Static<typeof SubscriptionParams> };

export function counts(...names: string[]) {
  return Object.fromEntries(names.map((name) => [name, Type.Integer()]));
}

export const DEPTH = {
  ...counts('available', 'scheduled', 'leased', 'retrying', 'deadLettering'),
  oldestAtMs: nullable(Type.Integer({ description: 'when the oldest message became due' })),
};
const STATS = {
  ...DEPTH,
  isStateFull: Type.Boolean({ description: 'no new message is taken until others are settled' }),
  moveRefusal: nullable(Type.String({ description: 'why dead letters cannot be moved' })),
  totals: Type.Object({
    ...counts('delivered', 'redelivered', 'acked', 'deadLettered', 'discarded', 'expired'),
    ...counts('dropped', 'filtered', 'duplicates'),
  }),
};
const Subscription = Type.Object({
  name: Type.String(),
  isPaused: Type.Boolean(),
  ...STATS,
  configs: Type.Record(Type.String(), Type.String()),
  partitions: Type.Array(nullable(Type.Object({ floor: Type.Integer(), ...STATS })), {
    description: 'null for a partition that did not respond, which the sums then leave out',
  }),
});

function queueOf(subscription: TSchema) {
  return Type.Object({
    name: Type.String(),
    isQueue: Type.Boolean({ description: 'false for an ordinary topic' }),
    partitions: Type.Integer(),
    subscriptions: Type.Array(subscription),
  });
}

const list = {
  summary: 'List queues and the topics that have subscriptions.',
  access: PER_ITEM,
  response: responses(200, 'With subscription names.', Type.Array(queueOf(Type.String()))),
};
const queue = {
  summary: 'A queue or topic with all its subscriptions.',
  access: needs('DESCRIBE', 'TOPIC'),
  params: TopicParams,
  querystring: closedObject({}),
  response: responses(200, 'The queue.', queueOf(Subscription)),
};
const subscription = {
  summary: 'The settings and message counts of a subscription.',
  access: needs('DESCRIBE', 'TOPIC'),
  params: SubscriptionParams,
  response: responses(200, 'The subscription.', Subscription),
};

export function describeQueueRoutes(app: FastifyInstance): void {
  app.get('/queues', { schema: list }, ({ service }) =>
    service.queues.list().map(({ topic, isQueue, partitions, subscriptions }) => ({
      name: topic,
      isQueue,
      partitions,
      subscriptions: subscriptions.map(({ name }) => name),
    })),
  );

  app.get<TopicRoute>('/queues/:topic', { schema: queue }, async ({ service, params }) => {
    const { topic } = params;
    const partitions = topicNamed(service, topic, 'queue').partitions.length;
    const listed = service.queues.list().find((each) => each.topic === topic);
    const refs = listed?.subscriptions.map(({ name }) => ({ topic, name })) ?? [];
    const subscriptions = await mapInChunks(refs, (ref) => describe(service, ref));
    return { name: topic, isQueue: listed?.isQueue ?? false, partitions, subscriptions };
  });

  app.get<SubscriptionRoute>(SUBSCRIPTION_PATH, { schema: subscription }, ({ service, params }) =>
    describe(service, params),
  );
}

async function describe(service: HttpContext, ref: SubscriptionRef) {
  const described = await service.queues.describe(ref);
  const { name, total, configs, partitions } = described;
  return { name, isPaused: described.subscription.policy.isPaused, ...total, configs, partitions };
}
