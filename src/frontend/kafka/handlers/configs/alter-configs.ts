/** AlterConfigs, used by older clients and kafkajs: replaces all dynamic configs of a resource. */
import type {
  AlterConfigsRequest,
  alterConfigsApi,
} from '../../../../protocol/kafka/messages/alter-configs.js';
import { type Alteration, alterResources } from './alter-resources.js';
import type { Handler } from '../../handler.js';

type Resource = AlterConfigsRequest['resources'][number];

export const alterConfigs: Handler<typeof alterConfigsApi> = (context, request, _info, respond) => {
  const alterations = request.resources.map(alterationOf);
  alterResources(context, alterations, request.validateOnly, respond);
};

function alterationOf({ resourceType, resourceName, configs }: Resource): Alteration {
  const empty = configs.find(({ value }) => value === null);
  const problem = empty === undefined ? null : `config ${empty.name} has no value`;
  const changes = configs.map(({ name, value }) => ({ name, operation: 'set' as const, value }));
  return { resourceType, resourceName, changes, problem, isReplacement: true };
}
