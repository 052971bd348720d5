/** Lists the subscriptions of all topics with their depth, and the consumers of one. */
import type { FastifyInstance } from 'fastify';
import Type, { type Static } from 'typebox';
import {
  consumersOf,
  listSubscriptions,
  withDepths,
} from '../../../../service/queues/subscription-summaries.js';
import { needs, PER_ITEM } from '../../access/route-rule.js';
import { responses } from '../../openapi.js';
import { TopicParams } from '../../parameters.js';
import { PAGING, pageOf, pageSchema } from '../admin/listing.js';
import { Member } from '../group-schemas.js';
import { closedObject, refOf, SUBSCRIPTION, type TopicRoute } from './action.js';
import { DEPTH } from './describe.js';
import { nullable, optionalText } from './message-schemas.js';

const Summary = Type.Object({
  topic: Type.String(),
  name: nullable(Type.String({ description: 'null for a queue without subscriptions' })),
  isQueue: Type.Boolean(),
  partitions: Type.Integer(),
  isPaused: Type.Boolean(),
  deadLetterTopic: nullable(Type.String()),
  consumerCount: Type.Integer({ description: 'push consumers' }),
  depth: nullable(Type.Object(DEPTH, { description: 'null unless every partition responded' })),
});

const list = {
  summary: 'List subscriptions with the number of messages in each state.',
  access: PER_ITEM,
  querystring: closedObject({
    topic: optionalText('selects the subscriptions of one topic'),
    deadLetterTopic: optionalText('selects those that send their dead letters to this topic'),
    ...PAGING,
  }),
  response: responses(200, 'One page, by topic.', pageSchema(Summary)),
};
const consumers = {
  summary: 'The AMQP, NSQ and share group consumers of a subscription.',
  access: needs('DESCRIBE', 'TOPIC'),
  params: TopicParams,
  querystring: closedObject(SUBSCRIPTION),
  response: responses(
    200,
    'HTTP consumers keep no session, so they are not listed.',
    Type.Object({
      nodes: Type.Array(Type.Object({ nodeId: Type.Integer(), count: Type.Integer() })),
      shareMembers: Type.Array(Member),
    }),
  ),
};

type List = { Querystring: Static<typeof list.querystring> };
type Consumers = TopicRoute<typeof consumers.querystring>;

export function subscriptionRoutes(app: FastifyInstance): void {
  app.get<List>('/subscriptions', { schema: list }, async ({ service, query }) => {
    const selected = listSubscriptions(service)
      .filter(({ topic }) => topic === (query.topic ?? topic))
      .filter(({ deadLetterTopic: target }) => target === (query.deadLetterTopic ?? target));
    const { total, items } = pageOf(selected, query, ({ topic, name }) => [topic, name ?? '']);
    return { total, items: await withDepths(service, items) };
  });

  app.get<Consumers>('/queues/:topic/consumers', { schema: consumers }, (request) =>
    consumersOf(request.service, refOf(request.params.topic, request.query)),
  );
}
