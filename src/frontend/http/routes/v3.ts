/** REST Proxy v3 routes for the cluster, its topics and its consumer groups. */
import type { IncomingHttpHeaders } from 'node:http';
import type { FastifyInstance } from 'fastify';
import type { Static } from 'typebox';
import type { HttpContext } from '../handlers/context.js';
import { Problem } from '../handlers/problem.js';
import { createTopic, deleteTopic } from '../handlers/topic-admin.js';
import { partitionOf, topicNamed } from '../handlers/topics.js';
import { describeGroupV3, lagsOf, listGroupsV3 } from '../handlers/v3/groups.js';
import * as V3 from '../handlers/v3/resources.js';
import { baseUriOf } from '../base-uri.js';
import { JSON_TYPE } from '../body/body.js';
import { checkedBody } from '../validation.js';
import { restResponses } from '../openapi.js';
import * as Shape from './v3-schemas.js';
import { needs, NO_ACL, PER_ITEM } from '../access/route-rule.js';
import { visibleTopics } from '../handlers/permissions.js';

const CLUSTER = '/v3/clusters/:cluster';
const TOPIC = `${CLUSTER}/topics/:topic`;
const GROUP = `${CLUSTER}/consumer-groups/:group`;

type InCluster = { Params: Static<typeof Shape.ClusterParams> };
type OfBroker = { Params: Static<typeof Shape.BrokerParams> };
type OfTopic = { Params: Static<typeof Shape.TopicParams> };
type OfPartition = { Params: Static<typeof Shape.PartitionParams> };
type OfConfig = { Params: Static<typeof Shape.ConfigParams> };
type OfLag = { Params: Static<typeof Shape.LagParams> };
type OfGroup = { Params: Static<typeof Shape.GroupParams> };

export function v3Routes(app: FastifyInstance): void {
  clusterRoutes(app);
  topicRoutes(app);
  configRoutes(app);
  changeRoutes(app);
  groupRoutes(app);
}

function clusterRoutes(app: FastifyInstance): void {
  const inCluster = { params: Shape.ClusterParams };
  const clusters = {
    summary: 'List clusters; there is only one (v3).',
    access: NO_ACL,
    response: restResponses(200, 'The cluster.', Shape.listOf('KafkaClusterList', Shape.Cluster)),
  };
  app.get('/v3/clusters', { schema: clusters }, ({ service, headers }) => {
    const context = contextFor(service, headers);
    const id = context.image().clusterId;
    const all = id === null ? [] : [V3.describeCluster(context, id)];
    return V3.listOf('KafkaClusterList', `${context.baseUri}/v3/clusters`, all);
  });

  const cluster = {
    ...inCluster,
    summary: 'The cluster (v3).',
    access: NO_ACL,
    response: restResponses(200, 'The cluster.', Shape.Cluster),
  };
  app.get<InCluster>(CLUSTER, { schema: cluster }, ({ service, params, headers }) => {
    const context = contextFor(service, headers);
    return V3.describeCluster(context, V3.mustMatchCluster(context, params.cluster));
  });

  const brokers = {
    ...inCluster,
    summary: 'The brokers (v3).',
    access: NO_ACL,
    response: restResponses(200, 'The brokers.', Shape.listOf('KafkaBrokerList', Shape.Broker)),
  };
  app.get<InCluster>(`${CLUSTER}/brokers`, { schema: brokers }, ({ service, params, headers }) => {
    const context = contextFor(service, headers);
    const id = V3.mustMatchCluster(context, params.cluster);
    const all = [...context.image().brokers.values()];
    const data = all.map((broker) => V3.describeBroker(context, id, broker));
    return V3.listOf('KafkaBrokerList', V3.urlOf(context, id, ['brokers']), data);
  });

  const broker = {
    params: Shape.BrokerParams,
    summary: 'One broker (v3).',
    access: NO_ACL,
    response: restResponses(200, 'The broker.', Shape.Broker),
  };
  app.get<OfBroker>(
    `${CLUSTER}/brokers/:broker`,
    { schema: broker },
    ({ service, params, headers }) => {
      const context = contextFor(service, headers);
      const id = V3.mustMatchCluster(context, params.cluster);
      return V3.describeBroker(context, id, V3.brokerOf(context, params.broker));
    },
  );
}

function topicRoutes(app: FastifyInstance): void {
  const topics = {
    params: Shape.ClusterParams,
    summary: 'List all topics, including internal ones (v3).',
    access: PER_ITEM,
    response: restResponses(200, 'The topics.', Shape.listOf('KafkaTopicList', Shape.Topic)),
  };
  app.get<InCluster>(`${CLUSTER}/topics`, { schema: topics }, ({ service, params, headers }) => {
    const context = contextFor(service, headers);
    const id = V3.mustMatchCluster(context, params.cluster);
    const all = visibleTopics(context);
    const data = all.map((topic) => V3.describeTopicV3(context, id, topic));
    return V3.listOf('KafkaTopicList', V3.urlOf(context, id, ['topics']), data);
  });

  const ofTopic = { params: Shape.TopicParams };
  const topic = {
    ...ofTopic,
    summary: 'One topic (v3).',
    access: needs('DESCRIBE', 'TOPIC'),
    response: restResponses(200, 'The topic.', Shape.Topic),
  };
  app.get<OfTopic>(TOPIC, { schema: topic }, ({ service, params, headers }) => {
    const context = contextFor(service, headers);
    const id = V3.mustMatchCluster(context, params.cluster);
    return V3.describeTopicV3(context, id, topicNamed(context, params.topic));
  });

  const partitions = {
    ...ofTopic,
    summary: 'The partitions of a topic (v3).',
    access: needs('DESCRIBE', 'TOPIC'),
    response: restResponses(
      200,
      'The partitions.',
      Shape.listOf('KafkaPartitionList', Shape.Partition),
    ),
  };
  app.get<OfTopic>(
    `${TOPIC}/partitions`,
    { schema: partitions },
    ({ service, params, headers }) => {
      const context = contextFor(service, headers);
      const id = V3.mustMatchCluster(context, params.cluster);
      const image = topicNamed(context, params.topic);
      const data = image.partitions.map(({ partition }) =>
        V3.describePartitionV3(context, id, image, partition),
      );
      const self = V3.urlOf(context, id, ['topics', image.name, 'partitions']);
      return V3.listOf('KafkaPartitionList', self, data);
    },
  );

  const partition = {
    params: Shape.PartitionParams,
    summary: 'One partition of a topic (v3).',
    access: needs('DESCRIBE', 'TOPIC'),
    response: restResponses(200, 'The partition.', Shape.Partition),
  };
  const path = `${TOPIC}/partitions/:partition`;
  app.get<OfPartition>(path, { schema: partition }, ({ service, params, headers }) => {
    const context = contextFor(service, headers);
    const id = V3.mustMatchCluster(context, params.cluster);
    const image = topicNamed(context, params.topic);
    const { partition: number } = partitionOf(image, params.partition);
    return V3.describePartitionV3(context, id, image, number);
  });
}

function configRoutes(app: FastifyInstance): void {
  const configs = {
    params: Shape.TopicParams,
    summary: 'The effective configs of a topic, with their sources (v3).',
    access: needs('DESCRIBE_CONFIGS', 'TOPIC'),
    response: restResponses(
      200,
      'The configs.',
      Shape.listOf('KafkaTopicConfigList', Shape.TopicConfig),
    ),
  };
  app.get<OfTopic>(`${TOPIC}/configs`, { schema: configs }, ({ service, params, headers }) => {
    const context = contextFor(service, headers);
    const id = V3.mustMatchCluster(context, params.cluster);
    const image = topicNamed(context, params.topic);
    const self = V3.urlOf(context, id, ['topics', image.name, 'configs']);
    const data = V3.describeConfigsV3(context, id, image);
    return V3.listOf('KafkaTopicConfigList', self, data);
  });

  const config = {
    params: Shape.ConfigParams,
    summary: 'One setting of a topic (v3).',
    access: needs('DESCRIBE_CONFIGS', 'TOPIC'),
    response: restResponses(200, 'The setting.', Shape.TopicConfig),
  };
  app.get<OfConfig>(
    `${TOPIC}/configs/:name`,
    { schema: config },
    ({ service, params, headers }) => {
      const context = contextFor(service, headers);
      const id = V3.mustMatchCluster(context, params.cluster);
      const all = V3.describeConfigsV3(context, id, topicNamed(context, params.topic));
      const found = all.find(({ name }) => name === params.name);
      return mustFind(found, 'topic setting', params.name);
    },
  );
}

function changeRoutes(app: FastifyInstance): void {
  const create = {
    params: Shape.ClusterParams,
    summary: 'Create a topic (v3).',
    access: PER_ITEM,
    requestBody: { [JSON_TYPE]: Shape.NewTopic },
    response: restResponses(201, 'The topic.', Shape.Topic),
  };
  app.post<InCluster>(`${CLUSTER}/topics`, { schema: create }, async (request, reply) => {
    const context = contextFor(request.service, request.headers);
    const id = V3.mustMatchCluster(context, request.params.cluster);
    const { topic_name: name, configs = [], ...counts } = checkedBody(request, Shape.NewTopic);
    await createTopic(context, {
      name,
      partitions: counts.partitions_count,
      replicationFactor: counts.replication_factor,
      configs: Object.fromEntries(
        configs.flatMap(({ name: config, value }) => (value === null ? [] : [[config, value]])),
      ),
    });
    const topic = V3.describeTopicV3(context, id, topicNamed(context, name));
    return reply.code(201).header('location', topic.metadata.self).send(topic);
  });

  const remove = {
    params: Shape.TopicParams,
    summary: 'Delete a topic and its records (v3).',
    access: needs('DELETE', 'TOPIC'),
    response: restResponses(204, 'The topic was deleted.', null),
  };
  app.delete<OfTopic>(TOPIC, { schema: remove }, async ({ service, params }, reply) => {
    V3.mustMatchCluster(service, params.cluster);
    await deleteTopic(service, params.topic);
    return reply.code(204).send();
  });
}

function groupRoutes(app: FastifyInstance): void {
  const groups = {
    params: Shape.ClusterParams,
    summary: 'The consumer groups of all coordinators (v3).',
    access: PER_ITEM,
    response: restResponses(
      200,
      'The groups.',
      Shape.listOf('KafkaConsumerGroupList', Shape.Group),
    ),
  };
  app.get<InCluster>(
    `${CLUSTER}/consumer-groups`,
    { schema: groups },
    async ({ service, params, headers }) => {
      const context = contextFor(service, headers);
      const id = V3.mustMatchCluster(context, params.cluster);
      const self = V3.urlOf(context, id, ['consumer-groups']);
      return V3.listOf('KafkaConsumerGroupList', self, await listGroupsV3(context, id));
    },
  );

  const group = {
    params: Shape.GroupParams,
    summary: 'One consumer group (v3).',
    access: needs('DESCRIBE', 'GROUP'),
    response: restResponses(200, 'The group.', Shape.Group),
  };
  app.get<OfGroup>(GROUP, { schema: group }, ({ service, params, headers }) => {
    const context = contextFor(service, headers);
    return describeGroupV3(context, V3.mustMatchCluster(context, params.cluster), params.group);
  });

  const lags = {
    params: Shape.GroupParams,
    summary: 'The lag of a group in each partition with a committed offset (v3).',
    access: needs('DESCRIBE', 'GROUP'),
    response: restResponses(200, 'The lags.', Shape.listOf('KafkaConsumerLagList', Shape.Lag)),
  };
  app.get<OfGroup>(`${GROUP}/lags`, { schema: lags }, async ({ service, params, headers }) => {
    const context = contextFor(service, headers);
    const id = V3.mustMatchCluster(context, params.cluster);
    const self = V3.urlOf(context, id, ['consumer-groups', params.group, 'lags']);
    return V3.listOf('KafkaConsumerLagList', self, await lagsOf(context, id, params.group));
  });

  const lag = {
    params: Shape.LagParams,
    summary: 'The lag of a group in one partition (v3).',
    access: needs('DESCRIBE', 'GROUP'),
    response: restResponses(200, 'The lag.', Shape.Lag),
  };
  app.get<OfLag>(`${GROUP}/lags/:name`, { schema: lag }, async ({ service, params, headers }) => {
    const context = contextFor(service, headers);
    const all = await lagsOf(context, V3.mustMatchCluster(context, params.cluster), params.group);
    const found = all.find((one) => `${one.topic_name}-${one.partition_id}` === params.name);
    return mustFind(found, 'committed offset for', params.name);
  });
}

/** The context whose links work for the client that sent these headers. */
function contextFor(service: HttpContext, headers: IncomingHttpHeaders): HttpContext {
  return Object.assign(service, { baseUri: baseUriOf(headers, service.baseUri) });
}

/** Throws Problem 404. */
function mustFind<T>(resource: T | undefined, what: string, name: string): T {
  if (resource !== undefined) return resource;
  throw new Problem(404, 'NOT_FOUND', `there is no ${what} ${JSON.stringify(name)}`);
}
