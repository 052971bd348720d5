/** DescribeConfigs: the effective configs of topics, groups and this broker, with sources. */
import { CLUSTER_DEFAULT } from '../../../../control/image/dynamic-configs.js';
import type { ConfigEntry } from '../../../../control/image/topic-config.js';
import type {
  DescribeConfigsRequest,
  DescribeConfigsResponse,
  describeConfigsApi,
} from '../../../../protocol/kafka/messages/describe-configs.js';
import {
  CONFIG_SOURCES,
  CONFIG_TYPES,
  RESOURCE_BROKER,
  RESOURCE_GROUP,
  RESOURCE_TOPIC,
} from './config-codes.js';
import { kafkaCode } from '../error-code.js';
import { unknownTopic } from '../topic-lookup.js';
import type { Handler } from '../../handler.js';
import type { ShardService } from '../../../../service/service.js';

type Resource = DescribeConfigsRequest['resources'][number];
type Result = DescribeConfigsResponse['results'][number];

/** The configs of all other types belong to the cluster. */
const NAMED_RESOURCES = new Map<number, 'TOPIC' | 'GROUP'>([
  [RESOURCE_TOPIC, 'TOPIC'],
  [RESOURCE_GROUP, 'GROUP'],
]);

export const describeConfigs: Handler<typeof describeConfigsApi> = (
  context,
  request,
  _info,
  respond,
) => {
  const results = distinct(request.resources).map((resource): Result => {
    const { resourceType, resourceName } = resource;
    const found = denialOf(context, resource) ?? entriesOf(context, resource);
    if ('error' in found) {
      const { error: errorMessage, code } = found;
      return { errorCode: code, errorMessage, resourceType, resourceName, configs: [] };
    }
    const configs = found.entries.map((entry) => ({
      name: entry.name,
      value: entry.value,
      readOnly: entry.isReadOnly,
      configSource: CONFIG_SOURCES[entry.source],
      isSensitive: entry.isSensitive,
      synonyms: request.includeSynonyms
        ? entry.synonyms.map(({ name, value, source }) => ({
            name,
            value,
            source: CONFIG_SOURCES[source],
          }))
        : [],
      configType: CONFIG_TYPES[entry.type],
      documentation: request.includeDocumentation ? entry.documentation : null,
    }));
    return {
      errorCode: kafkaCode('NONE'),
      errorMessage: null,
      resourceType,
      resourceName,
      configs,
    };
  });
  respond({ results });
};

/** A repeated resource is described once, with all of its configs. */
function distinct(resources: readonly Resource[]): Resource[] {
  const found = new Map<string, Resource>();
  for (const resource of resources) {
    const key = `${resource.resourceType} ${resource.resourceName}`;
    found.set(key, found.has(key) ? { ...resource, configurationKeys: null } : resource);
  }
  return [...found.values()];
}

type Found = { entries: readonly ConfigEntry[] } | { error: string | null; code: number };

function denialOf(
  { access }: ShardService,
  { resourceType, resourceName }: Resource,
): Found | null {
  const type = NAMED_RESOURCES.get(resourceType);
  const isAllowed =
    type === undefined
      ? access.authorize('DESCRIBE_CONFIGS', 'CLUSTER')
      : access.authorize('DESCRIBE_CONFIGS', type, resourceName);
  if (isAllowed) return null;
  return { error: null, code: kafkaCode(`${type ?? 'CLUSTER'}_AUTHORIZATION_FAILED`) };
}

function entriesOf(context: ShardService, resource: Resource): Found {
  const { resourceType, resourceName, configurationKeys } = resource;
  // As in Kafka, an empty list also selects all configs.
  const names = configurationKeys?.length === 0 ? null : configurationKeys;
  if (resourceType === RESOURCE_TOPIC) {
    const topic = context.image().topics.get(resourceName);
    if (topic === undefined) return { error: null, code: unknownTopic(context, resourceName) };
    return { entries: context.configs.topic(topic.configs, names) };
  }
  if (resourceType === RESOURCE_GROUP) {
    if (resourceName !== '') return { entries: context.configs.group(resourceName, names) };
    return { error: 'the group id is empty', code: kafkaCode('INVALID_REQUEST') };
  }
  if (resourceType !== RESOURCE_BROKER) {
    const error = `resource type ${resourceType} is not supported`;
    return { error, code: kafkaCode('INVALID_REQUEST') };
  }
  if (resourceName === CLUSTER_DEFAULT) return { entries: context.configs.clusterDefaults(names) };
  if (resourceName !== String(context.nodeId)) {
    const error = `Unexpected broker id, expected ${context.nodeId} or empty, got ${resourceName}`;
    return { error, code: kafkaCode('INVALID_REQUEST') };
  }
  return { entries: context.configs.broker(names) };
}
