/** Routes for paged topic summaries, effective configs and adding partitions. */
import type { FastifyInstance } from 'fastify';
import Type, { type Static } from 'typebox';
import { needs, PER_ITEM } from '../access/route-rule.js';
import { JSON_TYPE } from '../body/body.js';
import { addPartitions, changeConfigs, describeConfigs } from '../handlers/browse/topic-configs.js';
import {
  describeTopicPage,
  listTopics,
  PAGE_ITEMS_MAX,
} from '../handlers/browse/topic-summaries.js';
import { badRequest } from '../handlers/problem.js';
import { mustBeCurrent, topicNamed } from '../handlers/topics.js';
import { responses } from '../openapi.js';
import { COUNT_MAX, TopicParams } from '../parameters.js';
import { checkedBody } from '../validation.js';

const CLOSED = { additionalProperties: false };
const IntegerOrNull = Type.Union([Type.Integer(), Type.Null()]);

const paging = {
  offset: Type.Optional(
    Type.Integer({ minimum: 0, description: 'must be the number of items to skip' }),
  ),
  limit: Type.Optional(
    Type.Integer({
      minimum: 0,
      maximum: PAGE_ITEMS_MAX,
      description: `must be a number of items up to ${PAGE_ITEMS_MAX}`,
    }),
  ),
  unhealthy: Type.Optional(
    Type.Boolean({ description: 'must be true to list only what is offline or under-replicated' }),
  ),
};
const PageQuery = Type.Object(paging, CLOSED);
const ListQuery = Type.Object(
  {
    ...paging,
    search: Type.Optional(Type.String({ description: 'is part of a name, in any letter case' })),
    internal: Type.Optional(Type.Boolean({ description: 'must be true to list internal topics' })),
  },
  CLOSED,
);

const TopicSummary = Type.Object({
  name: Type.String(),
  isInternal: Type.Boolean(),
  isQueue: Type.Boolean(),
  partitions: Type.Integer(),
  replicationFactor: Type.Integer(),
  offlinePartitions: Type.Integer(),
  underReplicatedPartitions: Type.Integer(),
  records: IntegerOrNull,
});
const PartitionSummary = Type.Object({
  partition: Type.Integer(),
  leader: Type.Integer({ description: '-1 if there is no leader' }),
  replicas: Type.Array(Type.Integer()),
  inSync: Type.Array(Type.Integer()),
  logStartOffset: IntegerOrNull,
  highWatermark: IntegerOrNull,
});
const Config = Type.Object({
  name: Type.String(),
  value: Type.String(),
  type: Type.String(),
  source: Type.String({ description: "Kafka's name, such as DYNAMIC_TOPIC_CONFIG" }),
  defaultValue: Type.String({ description: "the value without the topic's own setting" }),
  choices: Type.Union([Type.Array(Type.String()), Type.Null()]),
  description: Type.String(),
});
const ConfigValue = Type.Unsafe<string | number | boolean | null>({
  type: ['string', 'number', 'boolean', 'null'],
});
const ConfigChanges = Type.Object({ configs: Type.Record(Type.String(), ConfigValue) }, CLOSED);
const PartitionCount = Type.Object(
  { partitions: Type.Integer({ minimum: 1, maximum: COUNT_MAX, description: 'the new total' }) },
  CLOSED,
);

const list = {
  summary: 'A page of topics, by name, with their health and record counts.',
  access: PER_ITEM,
  querystring: ListQuery,
  response: responses(
    200,
    'The page.',
    Type.Object({ total: Type.Integer(), topics: Type.Array(TopicSummary) }),
  ),
};
const summary = {
  summary: 'The health of a topic, and a page of its partitions with their offsets.',
  access: needs('DESCRIBE', 'TOPIC'),
  params: TopicParams,
  querystring: PageQuery,
  response: responses(
    200,
    'The topic and the page.',
    Type.Object({
      topic: TopicSummary,
      total: Type.Integer(),
      partitions: Type.Array(PartitionSummary),
    }),
  ),
};
const configs = {
  summary: 'The effective configs of a topic, with defaults, sources and descriptions.',
  access: needs('DESCRIBE_CONFIGS', 'TOPIC'),
  params: TopicParams,
  response: responses(200, 'The configs.', Type.Object({ configs: Type.Array(Config) })),
};
const change = {
  summary: 'Change configs of a topic. Null resets one to its default.',
  access: needs('ALTER_CONFIGS', 'TOPIC'),
  params: TopicParams,
  requestBody: { [JSON_TYPE]: ConfigChanges },
  response: responses(204, 'The configs were changed.', null),
};
const grow = {
  summary: 'Increase the number of partitions of a topic.',
  access: needs('ALTER', 'TOPIC'),
  params: TopicParams,
  requestBody: { [JSON_TYPE]: PartitionCount },
  response: responses(204, 'The partitions were added.', null),
};

type OfTopic = { Params: Static<typeof TopicParams> };

export function topicSettingRoutes(app: FastifyInstance): void {
  app.get<{ Querystring: Static<typeof ListQuery> }>(
    '/topic-summaries',
    { schema: list },
    ({ service, query }) => {
      mustBeCurrent(service);
      return listTopics(service, query);
    },
  );

  app.get<OfTopic & { Querystring: Static<typeof PageQuery> }>(
    '/topics/:topic/summary',
    { schema: summary },
    ({ service, params, query }) =>
      describeTopicPage(service, topicNamed(service, params.topic), query),
  );

  app.get<OfTopic>('/topics/:topic/configs', { schema: configs }, ({ service, params }) =>
    describeConfigs(service, topicNamed(service, params.topic)),
  );

  app.patch<OfTopic>('/topics/:topic/configs', { schema: change }, async (request, reply) => {
    const { service, params } = request;
    const body = checkedBody(request, ConfigChanges, badRequest);
    await changeConfigs(service, topicNamed(service, params.topic), body.configs);
    return reply.code(204).send();
  });

  app.patch<OfTopic>('/topics/:topic/partitions', { schema: grow }, async (request, reply) => {
    const { service, params } = request;
    const body = checkedBody(request, PartitionCount, badRequest);
    await addPartitions(service, topicNamed(service, params.topic), body.partitions);
    return reply.code(204).send();
  });
}
