/** The management API's routes under /api/exchanges. */
import type { FastifyInstance } from 'fastify';
import { findExchange } from '../../../control/image/topology/lookup.js';
import type { Exchange } from '../../../control/image/topology/topology-types.js';
import { formatExchange, parseExchange } from '../../../service/definitions/topology-json.js';
import { listing, withColumns } from './listing.js';
import { type Call, entryOf, exchangeName, route } from './route.js';

const PATH = '/exchanges/:vhost/:name';

export function exchangeRoutes(app: FastifyInstance): void {
  route(app, 'GET', '/exchanges/:vhost?', (call) =>
    listing(call, call.service.topology.list().exchanges.map(describe)),
  );
  route(app, 'GET', PATH, (call) => withColumns(call.query, describe(exchangeOf(call))));
  route(app, 'PUT', PATH, async (call) => {
    const { service, vhost, name, reply } = call;
    const isNew = findExchange(service.image(), vhost, name) === undefined;
    await service.topology.declareExchange(parseExchange({ durable: false, ...entryOf(call) }));
    if (isNew) reply.code(201);
  });
  route(app, 'DELETE', PATH, (call) => {
    const { vhost, name } = exchangeOf(call);
    const ifUnused = call.query.get('if-unused') === 'true';
    return call.service.topology.deleteExchange({ vhost, name }, { ifUnused });
  });
}

export function exchangeOf({ service, vhost, name }: Call): Exchange {
  return service.topology.exchange({ vhost, name: exchangeName(name) }, 'DESCRIBE');
}

function describe(exchange: Exchange) {
  return { ...formatExchange(exchange), policy: exchange.policy ?? undefined };
}
