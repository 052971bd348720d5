/** /api/bindings, and the bindings of one queue or exchange. */
import { createHash } from 'node:crypto';
import type { FastifyInstance } from 'fastify';
import type { Binding } from '../../../control/image/topology/topology-types.js';
import { formatBinding, parseBinding } from '../../../service/definitions/topology-json.js';
import { implicitBinding } from '../../../service/topology/topology.js';
import { exchangeOf } from './exchange-routes.js';
import { listing } from './listing.js';
import { queueOf } from './queue-routes.js';
import { type Call, entryOf, exchangeName, found, route } from './route.js';

type Filter = Partial<Pick<Binding, 'vhost' | 'source' | 'destination' | 'destinationType'>>;

export function bindingRoutes(app: FastifyInstance): void {
  route(app, 'GET', '/bindings/:vhost?', (call) => list(call, {}));
  route(app, 'GET', '/queues/:vhost/:name/bindings', (call) =>
    list(call, { destinationType: 'queue', destination: queueOf(call).name }),
  );
  route(app, 'GET', '/exchanges/:vhost/:name/bindings/source', (call) =>
    list(call, { source: exchangeOf(call).name }),
  );
  route(app, 'GET', '/exchanges/:vhost/:name/bindings/destination', (call) =>
    list(call, { destinationType: 'exchange', destination: exchangeOf(call).name }),
  );
  pairRoutes(app, 'queue');
  pairRoutes(app, 'exchange');
}

/** The bindings between one source and one destination. */
function pairRoutes(app: FastifyInstance, destinationType: Binding['destinationType']): void {
  const path = `/bindings/:vhost/e/:source/${destinationType[0]}/:name`;
  const pairOf = ({ vhost, source, name }: Call) => ({
    vhost,
    source: exchangeName(source),
    destinationType,
    destination: name,
  });
  const bindingOf = (call: Call) =>
    found(select(call, pairOf(call)).find((binding) => propertiesKey(binding) === call.key));
  route(app, 'GET', path, (call) => list(call, pairOf(call)));
  route(app, 'POST', path, async (call) => {
    const entry = { ...entryOf(call), ...pairOf(call), destination_type: destinationType };
    const binding = parseBinding(entry);
    await call.service.topology.bind(binding, null);
    const location = [call.name, propertiesKey(binding)].map(encodeURIComponent).join('/');
    call.reply.code(201).header('location', location);
  });
  route(app, 'GET', `${path}/:key`, (call) => describe(bindingOf(call)));
  route(app, 'DELETE', `${path}/:key`, (call) =>
    call.service.topology.unbind(bindingOf(call), null),
  );
}

function list(call: Call, filter: Filter): Promise<object> {
  return listing(call, select(call, filter), (bindings) => bindings.map(describe));
}

/** Includes each queue's implicit binding to the default exchange. */
function select({ service }: Call, filter: Filter): Binding[] {
  const { queues, bindings } = service.topology.list();
  const fields = Object.keys(filter) as (keyof Filter)[];
  return [...queues.map(implicitBinding), ...bindings].filter((binding) =>
    fields.every((field) => binding[field] === filter[field]),
  );
}

function describe(binding: Binding): object {
  return { ...formatBinding(binding), properties_key: propertiesKey(binding) };
}

/** Names a binding in URLs: the routing key and, after a tilde, a hash of any arguments. */
function propertiesKey(binding: Binding): string {
  const key = encodeURIComponent(binding.routingKey).replace(
    /[~*!'()]/g,
    (character) => `%${character.charCodeAt(0).toString(16).toUpperCase()}`,
  );
  const entries = Object.entries(binding.arguments).map((entry) => JSON.stringify(entry));
  if (entries.length === 0) return key || '~';
  const hash = createHash('sha256').update(entries.sort().join()).digest('base64url');
  return `${key}~${hash.slice(0, 12)}`;
}
