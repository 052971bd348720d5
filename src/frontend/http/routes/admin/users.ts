/** /security and /users. Names travel in queries and bodies, because a path cannot hold `..`. */
import type { FastifyInstance, FastifyRequest } from 'fastify';
import Type, { type Static, type TSchema } from 'typebox';
import {
  SCRAM_ITERATIONS_MAX,
  SCRAM_ITERATIONS_MIN,
  SCRAM_MECHANISMS,
} from '../../../../security/sasl/scram.js';
import { needs } from '../../access/route-rule.js';
import { JSON_TYPE } from '../../body/body.js';
import { badRequest } from '../../handlers/problem.js';
import { responses } from '../../openapi.js';
import { checkedBody } from '../../validation.js';
import { closed, PAGING, pageOf, pageSchema } from './listing.js';

export const FORCE = Type.Optional(
  Type.Boolean({ description: 'is true to go ahead even if that locks the caller out' }),
);

/** PLAIN separates its fields with NUL, and a lone surrogate has no UTF-8. */
const LOGIN_TEXT = { minLength: 1, pattern: '^[^\\u0000\\p{Cs}]*$' };
const PASSWORD_FIELDS = {
  name: Type.String(LOGIN_TEXT),
  password: Type.String({ ...LOGIN_TEXT, maxLength: 1024 }),
  iterations: Type.Optional(
    Type.Integer({ minimum: SCRAM_ITERATIONS_MIN, maximum: SCRAM_ITERATIONS_MAX }),
  ),
};
const NewPassword = closed(PASSWORD_FIELDS);
const NewUser = closed({
  ...PASSWORD_FIELDS,
  mechanisms: Type.Optional(
    Type.Array(Type.Enum([...SCRAM_MECHANISMS]), { minItems: 1, uniqueItems: true }),
  ),
});
const ListQuery = closed(PAGING);
const DeleteQuery = closed({ name: Type.String({ description: 'names a user' }), force: FORCE });
const User = Type.Object({
  name: Type.String(),
  credentials: Type.Array(Type.Object({ mechanism: Type.String(), iterations: Type.Integer() })),
  isSuperUser: Type.Boolean(),
});
const Summary = Type.Object({
  principal: Type.String(),
  mayAlter: Type.Boolean(),
  hasSasl: Type.Boolean(),
  openListeners: Type.Array(Type.String()),
  hasAuthorization: Type.Boolean(),
  allowIfNoAcl: Type.Boolean(),
  superUsers: Type.Array(Type.String()),
  operations: Type.Object({}, { description: 'the operations of each resource type' }),
});

const summary = {
  summary: 'How the cluster authenticates and authorizes its clients.',
  access: needs('DESCRIBE', 'CLUSTER'),
  response: responses(200, "This node's settings, and the caller's principal.", Summary),
};
const list = {
  summary: 'List the users.',
  access: needs('DESCRIBE', 'CLUSTER'),
  querystring: ListQuery,
  response: responses(200, 'One page, sorted by name.', pageSchema(User)),
};
const create = {
  summary: 'Create a user.',
  access: needs('ALTER', 'CLUSTER'),
  requestBody: { [JSON_TYPE]: NewUser },
  response: responses(201, 'The new user.', User),
};
const changePassword = {
  summary: "Change a user's password for all of its mechanisms.",
  access: needs('ALTER', 'CLUSTER'),
  requestBody: { [JSON_TYPE]: NewPassword },
  response: responses(200, 'The user.', User),
};
const remove = {
  summary: 'Delete a user. Its ACLs and quotas remain.',
  access: needs('ALTER', 'CLUSTER'),
  querystring: DeleteQuery,
  response: responses(204, 'The user is deleted.', null),
};

export function userRoutes(app: FastifyInstance): void {
  app.get('/security', { schema: summary }, ({ service }) => service.security.summary());

  app.get<{ Querystring: Static<typeof ListQuery> }>('/users', { schema: list }, (request) =>
    pageOf(request.service.security.users(), request.query, ({ name }) => [name]),
  );

  app.post('/users', { schema: create }, async (request, reply) => {
    const { mechanisms, ...user } = secretBody(request, NewUser);
    return reply.code(201).send(await request.service.security.createUser(user, mechanisms));
  });

  app.post('/users/password', { schema: changePassword }, (request) =>
    request.service.security.changePassword(secretBody(request, NewPassword)),
  );

  app.delete<{ Querystring: Static<typeof DeleteQuery> }>(
    '/users',
    { schema: remove },
    async ({ service, query }, reply) => {
      await service.security.deleteUser(query.name, query.force === true);
      return reply.code(204).send();
    },
  );
}

/** An error must not quote the invalid value, which may be the password. */
function secretBody<S extends TSchema>(request: FastifyRequest, schema: S): Static<S> {
  return checkedBody(request, schema, (message) =>
    badRequest(
      message
        .replace(/ \(it is .*/s, '')
        .replace(/must match pattern.*/s, 'must be valid Unicode without NUL'),
    ),
  );
}
