/** Routes that list, describe, create and delete topics, with REST Proxy v2 response bodies. */
import type { FastifyInstance } from 'fastify';
import Type, { type Static } from 'typebox';
import { resolveOffset } from '../handlers/read/leader-reads.js';
import { badRequest } from '../handlers/problem.js';
import {
  createTopic,
  deleteTopic,
  describePartition,
  describeTopic,
} from '../handlers/topic-admin.js';
import { partitionOf, topicNamed } from '../handlers/topics.js';
import { pathPrefixOf } from '../base-uri.js';
import { JSON_TYPE } from '../body/body.js';
import { checkedBody } from '../validation.js';
import { responses } from '../openapi.js';
import { jsonTypeFor, V2_TYPE } from '../rest-format.js';
import { COUNT_MAX, PartitionParams, TopicParams } from '../parameters.js';
import { needs, NO_ACL, PER_ITEM } from '../access/route-rule.js';
import { visibleTopics } from '../handlers/permissions.js';

const Partition = Type.Object({
  partition: Type.Integer(),
  leader: Type.Integer({ description: '-1 if there is no leader' }),
  replicas: Type.Array(
    Type.Object({ broker: Type.Integer(), leader: Type.Boolean(), in_sync: Type.Boolean() }),
  ),
});
const Configs = Type.Record(Type.String(), Type.String(), {
  description: 'topic-level config overrides, by their Kafka names; empty without DESCRIBE_CONFIGS',
});
const Topic = Type.Object({
  name: Type.String(),
  configs: Configs,
  partitions: Type.Array(Partition),
});
const NewTopic = Type.Object(
  {
    name: Type.String(),
    partitions: Type.Optional(countOr('num.partitions')),
    replicationFactor: Type.Optional(countOr('default.replication.factor')),
    configs: Type.Optional(
      Type.Record(
        Type.String(),
        Type.Unsafe<string | number | boolean>({ type: ['string', 'number', 'boolean'] }),
      ),
    ),
  },
  { additionalProperties: false },
);

/** As in CreateTopics, -1 selects the broker default. */
function countOr(setting: string) {
  const description = `defaults to ${setting} if absent or -1`;
  return Type.Integer({ minimum: -1, maximum: COUNT_MAX, description });
}

const TYPES = [JSON_TYPE, V2_TYPE];

const list = {
  summary: 'List topic names, excluding internal topics.',
  access: PER_ITEM,
  response: responses(200, 'The names.', Type.Array(Type.String()), TYPES),
};
const describe = {
  summary: 'A topic with its settings, leaders and replicas.',
  access: needs('DESCRIBE', 'TOPIC'),
  params: TopicParams,
  response: responses(200, 'The topic.', Topic, TYPES),
};
const allPartitions = {
  summary: 'The partitions of a topic.',
  access: needs('DESCRIBE', 'TOPIC'),
  params: TopicParams,
  response: responses(200, 'The partitions.', Type.Array(Partition), TYPES),
};
const onePartition = {
  summary: 'One partition of a topic.',
  access: needs('DESCRIBE', 'TOPIC'),
  params: PartitionParams,
  response: responses(200, 'The partition.', Partition, TYPES),
};
const Offsets = Type.Object({
  beginning_offset: Type.Integer({ description: 'the log start offset' }),
  end_offset: Type.Integer({ description: 'the high watermark' }),
});
const offsets = {
  summary: 'The first offset of a partition, and the offset after its last record.',
  access: needs('DESCRIBE', 'TOPIC'),
  params: PartitionParams,
  response: responses(200, 'The offsets.', Offsets, TYPES),
};
const Brokers = Type.Object({ brokers: Type.Array(Type.Integer()) });
const brokers = {
  summary: 'Ids of the live brokers.',
  access: NO_ACL,
  response: responses(200, 'The ids.', Brokers, TYPES),
};
const create = {
  summary: 'Create a topic.',
  access: PER_ITEM,
  requestBody: { [JSON_TYPE]: NewTopic },
  response: responses(201, 'The created topic.', Topic),
};
const remove = {
  summary: 'Delete a topic and its records.',
  access: needs('DELETE', 'TOPIC'),
  params: TopicParams,
  response: responses(204, 'The topic was deleted.', null),
};

export function topicRoutes(app: FastifyInstance): void {
  app.get('/topics', { schema: list }, (request, reply) => {
    const topics = visibleTopics(request.service).filter((t) => !t.isInternal);
    return reply.type(jsonTypeFor(request)).send(topics.map(({ name }) => name));
  });

  app.get<{ Params: Static<typeof TopicParams> }>(
    '/topics/:topic',
    { schema: describe },
    (request, reply) => {
      const topic = topicNamed(request.service, request.params.topic);
      return reply.type(jsonTypeFor(request)).send(describeTopic(request.service, topic));
    },
  );

  app.get<{ Params: Static<typeof TopicParams> }>(
    '/topics/:topic/partitions',
    { schema: allPartitions },
    (request, reply) => {
      const { partitions } = describeTopic(
        request.service,
        topicNamed(request.service, request.params.topic),
      );
      return reply.type(jsonTypeFor(request)).send(partitions);
    },
  );

  app.get<{ Params: Static<typeof PartitionParams> }>(
    '/topics/:topic/partitions/:partition',
    { schema: onePartition },
    (request, reply) => {
      const topic = topicNamed(request.service, request.params.topic);
      const { partition } = partitionOf(topic, request.params.partition);
      return reply
        .type(jsonTypeFor(request))
        .send(describePartition(request.service, topic, partition));
    },
  );

  app.get<{ Params: Static<typeof PartitionParams> }>(
    '/topics/:topic/partitions/:partition/offsets',
    { schema: offsets },
    async (request, reply) => {
      const { topic, partition } = request.params;
      const key = partitionOf(topicNamed(request.service, topic), partition);
      // In this order, a concurrent trim cannot put the beginning after the end.
      const start = await resolveOffset(request.service, key, 'earliest');
      const end = await resolveOffset(request.service, key, 'latest');
      return reply.type(jsonTypeFor(request)).send({ beginning_offset: start, end_offset: end });
    },
  );

  app.get('/brokers', { schema: brokers }, (request, reply) => {
    const live = [...request.service.image().brokers.values()].filter(({ isFenced }) => !isFenced);
    const ids = live.map(({ nodeId }) => nodeId).sort((a, b) => a - b);
    return reply.type(jsonTypeFor(request)).send({ brokers: ids });
  });

  app.post('/topics', { schema: create }, async (request, reply) => {
    const body = checkedBody(request, NewTopic, badRequest);
    const created = await createTopic(request.service, body);
    const location = `${pathPrefixOf(request.headers)}/topics/${created.name}`;
    return reply.code(201).header('location', location).send(created);
  });

  app.delete<{ Params: Static<typeof TopicParams> }>(
    '/topics/:topic',
    { schema: remove },
    async ({ service, params }, reply) => {
      await deleteTopic(service, params.topic);
      return reply.code(204).send();
    },
  );
}
