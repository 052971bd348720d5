/** IncrementalAlterConfigs (KIP-339): changes the named configs and keeps the others. */
import type { ConfigChange } from '../../../../control/operations.js';
import type {
  IncrementalAlterConfigsRequest,
  incrementalAlterConfigsApi,
} from '../../../../protocol/kafka/messages/incremental-alter-configs.js';
import { type Alteration, alterResources } from './alter-resources.js';
import type { Handler } from '../../handler.js';

type Resource = IncrementalAlterConfigsRequest['resources'][number];

/** Indexed by wire code. */
const OPERATIONS: readonly ConfigChange['operation'][] = ['set', 'delete', 'append', 'subtract'];

export const incrementalAlterConfigs: Handler<typeof incrementalAlterConfigsApi> = (
  context,
  request,
  _info,
  respond,
) => {
  const alterations = request.resources.map(alterationOf);
  alterResources(context, alterations, request.validateOnly, respond);
};

function alterationOf({ resourceType, resourceName, configs }: Resource): Alteration {
  const unknown = configs.find(({ configOperation }) => OPERATIONS[configOperation] === undefined);
  const changes = configs.map(({ name, configOperation, value }) => ({
    name,
    operation: OPERATIONS[configOperation] as ConfigChange['operation'],
    value,
  }));
  const problem =
    unknown === undefined ? null : `unknown config operation ${unknown.configOperation}`;
  return { resourceType, resourceName, changes, problem, isReplacement: false };
}
