/** What a client needs to start: where the nodes are, how to log in, and who it is logged in as. */
import type { FastifyInstance } from 'fastify';
import Type from 'typebox';
import { nodeEndpoints } from '../access/node-origins.js';
import { NO_ACL } from '../access/route-rule.js';
import { responses } from '../openapi.js';
import type { Endpoints, Identity } from './session-types.js';

const EndpointsDocument = Type.Object({
  nodeId: Type.Integer({ description: 'the node that responded' }),
  nodes: Type.Array(Type.Object({ nodeId: Type.Integer(), url: Type.String() })),
  authentication: Type.Array(Type.Enum(['basic', 'bearer', 'certificate'])),
  needsLogin: Type.Boolean({ description: 'requests need an Authorization header' }),
});
const IdentityDocument = Type.Object({
  principal: Type.String(),
  hasAuthorization: Type.Boolean(),
  isUnrestricted: Type.Boolean({ description: 'a super user, or authorization is off' }),
});
const endpoints = {
  summary: "This listener's URL on every node, and the ways to log in to it.",
  access: NO_ACL,
  security: [],
  response: responses(200, 'Nodes that are down are included.', EndpointsDocument),
};
const whoami = {
  summary: 'The principal of this request.',
  access: NO_ACL,
  response: responses(200, 'The credentials are valid.', IdentityDocument),
};

export function sessionRoutes(app: FastifyInstance): void {
  app.get('/endpoints', { schema: endpoints }, ({ service }): Endpoints => {
    const { sasl, clientAuth } = service.session.listener;
    const schemes = sasl.map((name) => (name === 'PLAIN' ? 'basic' : 'bearer'));
    return {
      nodeId: service.nodeId,
      nodes: nodeEndpoints(service),
      authentication: clientAuth === 'none' ? schemes : [...schemes, 'certificate'],
      needsLogin: service.session.principal === null,
    };
  });

  app.get('/whoami', { schema: whoami }, ({ service }): Identity => {
    return {
      principal: service.session.principal as string,
      hasAuthorization: service.settings.hasAuthorization,
      isUnrestricted: service.access.isUnrestricted,
    };
  });
}
