/** /vhosts, /exchanges and /bindings. Names may be any text, so no path holds them. */
import type { FastifyInstance, FastifyRequest } from 'fastify';
import Type, { type Static } from 'typebox';
import {
  type Arguments,
  type Binding,
  DEFAULT_VHOST,
} from '../../../../control/image/topology/topology-types.js';
import type { Topology } from '../../../../service/topology/topology.js';
import { PER_ITEM } from '../../access/route-rule.js';
import { JSON_TYPE } from '../../body/body.js';
import { badRequest } from '../../handlers/problem.js';
import { mustBeCurrent } from '../../handlers/topics.js';
import { responses } from '../../openapi.js';
import { checkedBody } from '../../validation.js';
import { closed, PAGING, pageOf, pageSchema, TEXT_OR_NULL } from './listing.js';

const VHOST = Type.Optional(Type.String({ description: 'names a virtual host; the default is /' }));
const NAME = Type.String({ description: 'names an exchange; the default exchange is empty' });
const ARGUMENTS = Type.Optional(Type.Unsafe<Arguments>(Type.Object({})));

const EXCHANGE_FIELDS = {
  vhost: VHOST,
  name: Type.String(),
  type: Type.String(),
  isDurable: Type.Optional(Type.Boolean()),
  isAutoDelete: Type.Optional(Type.Boolean()),
  isInternal: Type.Optional(Type.Boolean()),
  arguments: ARGUMENTS,
};
const BINDING_FIELDS = {
  vhost: VHOST,
  source: Type.String(),
  destinationType: Type.Enum(['queue', 'exchange']),
  destination: Type.String({ minLength: 1 }),
  routingKey: Type.Optional(Type.String()),
  arguments: ARGUMENTS,
};
const NewExchange = closed(EXCHANGE_FIELDS);
const NewBinding = closed(BINDING_FIELDS);
const Exchange = Type.Object({
  ...EXCHANGE_FIELDS,
  policy: TEXT_OR_NULL,
  alternate: TEXT_OR_NULL,
  bindingCount: Type.Integer({ description: 'the bindings of which it is the source' }),
});
const ListedBinding = Type.Object({
  ...BINDING_FIELDS,
  topic: TEXT_OR_NULL,
  isStream: Type.Boolean(),
});

const VhostsQuery = closed(PAGING);
const ExchangesQuery = closed({ ...PAGING, vhost: VHOST });
const ExchangeQuery = closed({ vhost: VHOST, name: NAME });
const BindingsQuery = closed({
  ...PAGING,
  vhost: VHOST,
  exchange: Type.Optional(NAME),
  direction: Type.Optional(
    Type.Enum(['from', 'to'], { description: 'must be from (the default) or to the exchange' }),
  ),
});

const SCHEMAS = {
  vhosts: {
    summary: 'List the AMQP virtual hosts.',
    querystring: VhostsQuery,
    response: responses(200, 'One page of names.', pageSchema(Type.String())),
  },
  exchanges: {
    summary: 'List the exchanges of a virtual host.',
    querystring: ExchangesQuery,
    response: responses(200, 'One page, sorted by name.', pageSchema(Exchange)),
  },
  declare: {
    summary: 'Declare an exchange. It is durable by default.',
    requestBody: { [JSON_TYPE]: NewExchange },
    response: responses(204, 'The exchange exists.', null),
  },
  remove: {
    summary: 'Delete an exchange and its bindings.',
    querystring: ExchangeQuery,
    response: responses(204, 'The exchange does not exist.', null),
  },
  bindings: {
    summary: 'List the bindings of an exchange.',
    querystring: BindingsQuery,
    response: responses(
      200,
      'One page, and the exchange.',
      pageSchema(ListedBinding, { exchange: Exchange }),
    ),
  },
  bind: {
    summary: 'Bind a queue or an exchange to an exchange.',
    requestBody: { [JSON_TYPE]: NewBinding },
    response: responses(204, 'The binding exists.', null),
  },
  unbind: {
    summary: 'Delete the binding with these fields.',
    requestBody: { [JSON_TYPE]: NewBinding },
    response: responses(204, 'The binding does not exist.', null),
  },
};

export function exchangeRoutes(app: FastifyInstance): void {
  const options = (name: keyof typeof SCHEMAS) => ({
    schema: { ...SCHEMAS[name], access: PER_ITEM },
  });

  app.get<{ Querystring: Static<typeof VhostsQuery> }>('/vhosts', options('vhosts'), (request) =>
    pageOf(topologyOf(request, DEFAULT_VHOST).vhosts(), request.query, (name) => [name]),
  );

  app.get<{ Querystring: Static<typeof ExchangesQuery> }>(
    '/exchanges',
    options('exchanges'),
    (request) => {
      const { vhost = DEFAULT_VHOST } = request.query;
      const topology = topologyOf(request, vhost);
      const page = pageOf(topology.exchanges(vhost), request.query, (it) => [it.name, it.type]);
      const items = page.items.map((it) => ({ ...it, bindingCount: topology.bindings(it).length }));
      return { ...page, items };
    },
  );

  app.post('/exchanges', options('declare'), async (request, reply) => {
    const flags = { isDurable: true, isAutoDelete: false, isInternal: false };
    const body = checkedBody(request, NewExchange, badRequest);
    const exchange = { vhost: DEFAULT_VHOST, ...flags, arguments: {}, ...body };
    await topologyOf(request, exchange.vhost).declareExchange(exchange);
    return reply.code(204).send();
  });

  app.delete<{ Querystring: Static<typeof ExchangeQuery> }>(
    '/exchanges',
    options('remove'),
    async (request, reply) => {
      const { vhost = DEFAULT_VHOST, name } = request.query;
      await topologyOf(request, vhost).deleteExchange({ vhost, name });
      return reply.code(204).send();
    },
  );

  app.get<{ Querystring: Static<typeof BindingsQuery> }>(
    '/bindings',
    options('bindings'),
    (request) => listBindings(request, request.query),
  );

  for (const [path, change] of [
    ['/bindings', 'bind'],
    ['/bindings/delete', 'unbind'],
  ] as const) {
    app.post(path, options(change), async (request, reply) => {
      const body = checkedBody(request, NewBinding, badRequest);
      const binding: Binding = { vhost: DEFAULT_VHOST, routingKey: '', arguments: {}, ...body };
      await topologyOf(request, binding.vhost)[change](binding, null);
      return reply.code(204).send();
    });
  }
}

function listBindings(request: FastifyRequest, query: Static<typeof BindingsQuery>) {
  const { vhost = DEFAULT_VHOST, exchange: name = '', direction } = query;
  const topology = topologyOf(request, vhost);
  const exchange = topology.exchange({ vhost, name }, 'DESCRIBE');
  const from = topology.bindings(exchange);
  const all = direction === 'to' ? topology.bindings(exchange, 'to') : from;
  const { total, items } = pageOf(all, query, (it) => [
    direction === 'to' ? it.source : it.destination,
    it.routingKey,
  ]);
  return {
    total,
    items: items.map((binding) => ({ ...binding, ...topology.destination(binding) })),
    exchange: { ...exchange, bindingCount: from.length },
  };
}

function topologyOf({ service }: FastifyRequest, vhost: string): Topology {
  const { topology } = service;
  mustBeCurrent(service);
  topology.requireVhost(vhost);
  return topology;
}
