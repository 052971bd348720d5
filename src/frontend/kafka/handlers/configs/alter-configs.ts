/**
 * AlterConfigs, used by older clients and kafkajs: replaces all configs of a topic. The configs to
 * delete come from this broker's image. Clients send the request to the controller, whose image is
 * the most current.
 */
import type { ConfigChange } from '../../../../control/operations.js';
import type {
  AlterConfigsRequest,
  alterConfigsApi,
} from '../../../../protocol/kafka/messages/alter-configs.js';
import { type Alteration, alterTopicConfigs } from './alter-topic-configs.js';
import type { Handler } from '../../handler.js';
import type { ShardService } from '../../../../service/service.js';

type Resource = AlterConfigsRequest['resources'][number];

export const alterConfigs: Handler<typeof alterConfigsApi> = (context, request, _info, respond) => {
  const alterations = request.resources.map((resource) => alterationOf(context, resource));
  alterTopicConfigs(context, alterations, request.validateOnly, respond);
};

function alterationOf(
  context: ShardService,
  { resourceType, resourceName, configs }: Resource,
): Alteration {
  const empty = configs.find(({ value }) => value === null);
  const problem = empty === undefined ? null : `config ${empty.name} has no value`;
  const named = new Set(configs.map(({ name }) => name));
  const now = context.image().topics.get(resourceName)?.configs ?? {};
  const others = Object.keys(now).filter((name) => !named.has(name));
  const changes: readonly ConfigChange[] = [
    ...others.map((name) => ({ name, operation: 'delete' as const, value: null })),
    ...configs.map(({ name, value }) => ({ name, operation: 'set' as const, value })),
  ];
  return { resourceType, resourceName, changes, problem };
}
