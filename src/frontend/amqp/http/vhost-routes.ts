/** The management API's routes under /api/vhosts. */
import type { FastifyInstance } from 'fastify';
import { hasVhost } from '../../../control/image/topology/lookup.js';
import { formatVhost, parseVhost } from '../../../service/definitions/topology-json.js';
import { badRequest } from '../../http/handlers/problem.js';
import { listing } from './listing.js';
import { entryOf, route } from './route.js';

export function vhostRoutes(app: FastifyInstance): void {
  route(app, 'GET', '/vhosts', (call) =>
    listing(
      call,
      call.service.topology.list().vhosts.map((name) => formatVhost(call.service.image(), name)),
    ),
  );
  route(app, 'GET', '/vhosts/:vhost', ({ service, vhost }) => formatVhost(service.image(), vhost));
  route(app, 'PUT', '/vhosts/:name', async (call) => {
    const { service, name, reply } = call;
    const { queueType, options } = parseVhost(entryOf(call));
    if (options.length > 0) throw badRequest(`${options[0]} is not supported`);
    const isNew = !hasVhost(service.image(), name);
    await service.topology.putVhost(name, queueType);
    if (isNew) reply.code(201);
  });
  route(app, 'DELETE', '/vhosts/:vhost', ({ service, vhost }) =>
    service.topology.deleteVhost(vhost),
  );
}
