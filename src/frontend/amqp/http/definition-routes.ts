/** /api/definitions. Exports have no users or permissions, which lack a RabbitMQ form. */
import type { FastifyInstance } from 'fastify';
import { findQueue } from '../../../control/image/topology/lookup.js';
import { importDefinitions } from '../../../service/definitions/import-definitions.js';
import {
  formatBinding,
  formatExchange,
  formatPolicy,
  formatQueue,
  formatVhost,
} from '../../../service/definitions/topology-json.js';
import { badRequest } from '../../http/handlers/problem.js';
import { definitionsIn } from '../../http/routes/import.js';
import { RABBITMQ_VERSION } from '../server-properties.js';
import { type Call, route } from './route.js';

export function definitionRoutes(app: FastifyInstance): void {
  route(app, 'GET', '/definitions/:vhost?', exportDefinitions);
  route(app, 'POST', '/definitions/:vhost?', async ({ service, request, vhost }) => {
    service.access.require('ALTER', 'CLUSTER');
    const options = { vhost: vhost || undefined, isDryRun: false };
    const report = await importDefinitions(service, definitionsIn(request), options);
    const failed = report.items.find(({ status }) => status === 'failed');
    if (failed) throw badRequest(`${failed.section} '${failed.name}': ${failed.notes.join('; ')}`);
    return report.isComplete ? undefined : report;
  });
}

function exportDefinitions({ service, vhost: only }: Call): object {
  const { vhosts, policies, exchanges, queues, bindings } = service.topology.list();
  const scoped = <T extends { readonly vhost: string }>(items: T[]): object[] =>
    only === '' ? items : items.flatMap(({ vhost, ...rest }) => (vhost === only ? [rest] : []));
  const declared = exchanges.filter(({ name }) => name !== '' && !name.startsWith('amq.'));
  const lasting = bindings.filter(
    ({ vhost, destinationType, destination }) =>
      destinationType === 'exchange' || !findQueue(service.image(), vhost, destination)?.owner,
  );
  return {
    rabbit_version: RABBITMQ_VERSION,
    rabbitmq_version: RABBITMQ_VERSION,
    product_name: 'lograft',
    ...(only === ''
      ? { vhosts: vhosts.map((name) => formatVhost(service.image(), name)) }
      : { original_vhost_name: only, metadata: formatVhost(service.image(), only).metadata }),
    parameters: [],
    policies: scoped(policies.map(formatPolicy)),
    queues: scoped(queues.filter(({ owner }) => owner === null).map(formatQueue)),
    exchanges: scoped(declared.map(formatExchange)),
    bindings: scoped(lasting.map(formatBinding)),
  };
}
