/** /security and /users. Names travel in queries and bodies, because a path cannot hold `..`. */
import type { FastifyInstance, FastifyRequest } from 'fastify';
import Type, { type Static, type TSchema } from 'typebox';
import {
  SCRAM_ITERATIONS_MAX,
  SCRAM_ITERATIONS_MIN,
  SCRAM_MECHANISMS,
} from '../../../../security/sasl/scram.js';
import { newSecretKey } from '../../../../security/sasl/secret-key.js';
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
const SECRET_KEY_FIELDS = {
  name: PASSWORD_FIELDS.name,
  secretKey: Type.Optional(Type.String(LOGIN_TEXT)),
  generateSecretKey: Type.Optional(Type.Boolean()),
};
const NewSecretKey = closed(SECRET_KEY_FIELDS);
const NewUser = closed({
  ...PASSWORD_FIELDS,
  ...SECRET_KEY_FIELDS,
  password: Type.Optional(PASSWORD_FIELDS.password),
  mechanisms: Type.Optional(
    Type.Array(Type.Enum([...SCRAM_MECHANISMS]), { minItems: 1, uniqueItems: true }),
  ),
});
const ListQuery = closed(PAGING);
const NameQuery = closed({ name: Type.String({ description: 'names a user' }) });
const DeleteQuery = closed({ ...NameQuery.properties, force: FORCE });
const User = Type.Object({
  name: Type.String(),
  credentials: Type.Array(Type.Object({ mechanism: Type.String(), iterations: Type.Integer() })),
  hasSecretKey: Type.Boolean(),
  isSuperUser: Type.Boolean(),
});
const UserWithKey = Type.Object({
  ...User.properties,
  secretKey: Type.Optional(Type.String({ description: 'only if this request generated it' })),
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
  summary: 'Create a user with a password, a secret key for RocketMQ clients, or both.',
  access: needs('ALTER', 'CLUSTER'),
  requestBody: { [JSON_TYPE]: NewUser },
  response: responses(201, 'The new user.', UserWithKey),
};
const changePassword = {
  summary: "Change a user's password for all of its mechanisms.",
  access: needs('ALTER', 'CLUSTER'),
  requestBody: { [JSON_TYPE]: NewPassword },
  response: responses(200, 'The user.', User),
};
const setSecretKey = {
  summary: "Set or generate a user's secret key for RocketMQ clients.",
  access: needs('ALTER', 'CLUSTER'),
  requestBody: { [JSON_TYPE]: NewSecretKey },
  response: responses(200, 'The user.', UserWithKey),
};
const removeSecretKey = {
  summary: "Delete a user's secret key, and the user too if it has no password.",
  access: needs('ALTER', 'CLUSTER'),
  querystring: NameQuery,
  response: responses(204, 'The key is deleted.', null),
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
    const { secretKey, shown } = secretKeyOf(user);
    if (user.password === undefined) {
      if (secretKey === undefined) throw badRequest('expected a password, a secret key, or both');
      if (mechanisms || user.iterations)
        throw badRequest('mechanisms and iterations need a password');
    }
    const created = await request.service.security.createUser({ ...user, secretKey }, mechanisms);
    return reply.code(201).send({ ...created, ...shown });
  });

  app.post('/users/password', { schema: changePassword }, (request) =>
    request.service.security.changePassword(secretBody(request, NewPassword)),
  );

  app.post('/users/secret-key', { schema: setSecretKey }, async (request) => {
    const body = secretBody(request, NewSecretKey);
    const { secretKey, shown } = secretKeyOf(body);
    if (secretKey === undefined) throw badRequest('expected secretKey or generateSecretKey');
    return { ...(await request.service.security.setSecretKey(body.name, secretKey)), ...shown };
  });

  app.delete<{ Querystring: Static<typeof NameQuery> }>(
    '/users/secret-key',
    { schema: removeSecretKey },
    async ({ service, query }, reply) => {
      await service.security.deleteSecretKey(query.name);
      return reply.code(204).send();
    },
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

/** `shown` is for the response, which holds a key only if it was generated. */
function secretKeyOf({ secretKey, generateSecretKey }: Static<typeof NewSecretKey>) {
  if (!generateSecretKey) return { secretKey, shown: {} };
  if (secretKey !== undefined)
    throw badRequest('secretKey and generateSecretKey exclude each other');
  const shown = { secretKey: newSecretKey() };
  return { ...shown, shown };
}

/** An error must not quote the invalid value, which may be a password or a key. */
function secretBody<S extends TSchema>(request: FastifyRequest, schema: S): Static<S> {
  return checkedBody(request, schema, (message) =>
    badRequest(
      message
        .replace(/ \(it is .*/s, '')
        .replace(/must match pattern.*/s, 'must be valid Unicode without NUL'),
    ),
  );
}
