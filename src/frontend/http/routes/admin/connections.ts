/** /connections: lists and closes the client connections of all protocols and nodes. */
import type { FastifyInstance } from 'fastify';
import Type, { type Static } from 'typebox';
import { needs } from '../../access/route-rule.js';
import { responses } from '../../openapi.js';
import { closed, LIMIT_DEFAULT, pageSchema, SEARCH_AND_LIMIT, TEXT_OR_NULL } from './listing.js';

const Query = closed({
  ...SEARCH_AND_LIMIT,
  protocol: Type.Optional(
    Type.String({ maxLength: 64, description: 'must be a protocol, such as kafka' }),
  ),
  node: Type.Optional(Type.Integer({ minimum: 0, description: 'must be a node id' })),
  after: Type.Optional(
    Type.String({ maxLength: 64, description: 'must be the `next` of the previous page' }),
  ),
});
const Params = Type.Object({
  id: Type.String({ maxLength: 64, description: 'must be the id of a connection' }),
});
const Connection = Type.Object({
  id: Type.String(),
  nodeId: Type.Integer(),
  protocol: Type.String(),
  listener: Type.String(),
  peer: Type.String(),
  principal: TEXT_OR_NULL,
  clientName: TEXT_OR_NULL,
  hasTls: Type.Boolean(),
  openedAtMs: Type.Integer(),
  ageMs: Type.Integer(),
});
const Connections = pageSchema(Connection, {
  counts: Type.Object({}, { additionalProperties: Type.Integer(), description: 'by protocol' }),
  next: TEXT_OR_NULL,
  missingNodes: Type.Array(Type.Integer(), { description: 'live nodes that did not respond' }),
});
const list = {
  summary: 'List the client connections of the cluster, oldest first.',
  access: needs('DESCRIBE', 'CLUSTER'),
  querystring: Query,
  response: responses(200, 'One page, and the counts by protocol.', Connections),
};
const close = {
  summary: 'Close a client connection.',
  access: needs('ALTER', 'CLUSTER'),
  params: Params,
  response: responses(204, 'The connection is closing.', null),
};

export function connectionRoutes(app: FastifyInstance): void {
  app.get<{ Querystring: Static<typeof Query> }>('/connections', { schema: list }, (request) => {
    const { after = '', limit = LIMIT_DEFAULT, protocol = null, search = '', node } = request.query;
    const query = { after, limit, protocol, search: search.toLowerCase() };
    return request.service.connections.page(query, node);
  });

  app.delete<{ Params: Static<typeof Params> }>(
    '/connections/:id',
    { schema: close },
    async ({ service, params }, reply) => {
      await service.connections.disconnect(params.id);
      return reply.code(204).send();
    },
  );
}
