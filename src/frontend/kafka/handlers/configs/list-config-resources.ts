/** ListConfigResources: lists topics, brokers and the groups that have configs. */
import {
  type ListConfigResourcesResponse,
  type listConfigResourcesApi,
  RESOURCE_CLIENT_METRICS,
} from '../../../../protocol/kafka/messages/list-config-resources.js';
import { CLUSTER_DENIED, kafkaCode } from '../error-code.js';
import { RESOURCE_BROKER, RESOURCE_GROUP, RESOURCE_TOPIC } from './config-codes.js';
import type { Handler } from '../../handler.js';
import type { ShardService } from '../../../../service/service.js';

type Resource = ListConfigResourcesResponse['configResources'][number];

const RESOURCE_BROKER_LOGGER = 8;
/** Kafka's resource types, in its order. An empty filter selects all of them. */
const KNOWN_TYPES: readonly number[] = [
  RESOURCE_TOPIC,
  RESOURCE_BROKER,
  RESOURCE_BROKER_LOGGER,
  RESOURCE_CLIENT_METRICS,
  RESOURCE_GROUP,
];

export const listConfigResources: Handler<typeof listConfigResourcesApi> = (
  context,
  { resourceTypes },
  { apiVersion },
  respond,
) => {
  if (!context.access.authorize('DESCRIBE_CONFIGS', 'CLUSTER')) {
    return respond({ ...CLUSTER_DENIED, configResources: [] });
  }
  const requested = apiVersion === 0 ? [RESOURCE_CLIENT_METRICS] : resourceTypes;
  if (requested.some((type) => !KNOWN_TYPES.includes(type))) {
    respond({ errorCode: kafkaCode('UNSUPPORTED_VERSION'), configResources: [] });
    return;
  }
  const types = requested.length === 0 ? KNOWN_TYPES : [...new Set(requested)];
  const configResources = types.flatMap((resourceType): Resource[] =>
    namesOf(context, resourceType).map((resourceName) => ({ resourceName, resourceType })),
  );
  respond({ errorCode: kafkaCode('NONE'), configResources });
};

function namesOf(context: ShardService, resourceType: number): string[] {
  const { topics, brokers, groupConfigs } = context.image();
  switch (resourceType) {
    case RESOURCE_TOPIC:
      return [...topics.keys()];
    case RESOURCE_BROKER:
      return Array.from(brokers.keys(), String);
    case RESOURCE_GROUP:
      return [...groupConfigs.keys()];
    default:
      return [];
  }
}
