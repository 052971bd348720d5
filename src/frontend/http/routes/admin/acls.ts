/** /acls: lists, adds and deletes ACLs. */
import type { FastifyInstance } from 'fastify';
import Type, { type Static } from 'typebox';
import {
  ACL_OPERATIONS,
  type AclFilter,
  matchesFilter,
  PATTERN_TYPES,
  PERMISSION_TYPES,
  RESOURCE_TYPES,
} from '../../../../security/acl/acl-binding.js';
import { ROLE_OPERATIONS } from '../../../../security/acl/acl-roles.js';
import { expandRules } from '../../../../service/admin/acl-rules.js';
import { needs } from '../../access/route-rule.js';
import { JSON_TYPE } from '../../body/body.js';
import { badRequest } from '../../handlers/problem.js';
import { responses } from '../../openapi.js';
import { checkedBody } from '../../validation.js';
import { closed, PAGING, pageOf, pageSchema } from './listing.js';
import { FORCE } from './users.js';

const RULES_MAX = 100;

const FIELDS = {
  principal: Type.String({ description: 'is User:NAME or User:*' }),
  resourceType: keyOf(RESOURCE_TYPES),
  resourceName: Type.String({ description: 'is a name, a prefix or *' }),
  patternType: keyOf(PATTERN_TYPES),
  host: Type.String({ description: 'is an IP address or *' }),
  operation: keyOf(ACL_OPERATIONS),
  permissionType: keyOf(PERMISSION_TYPES),
};
const Acl = Type.Object(FIELDS);
const Rule = closed({
  principal: FIELDS.principal,
  resourceType: keyOf(ROLE_OPERATIONS),
  resourceName: FIELDS.resourceName,
  patternType: Type.Optional(FIELDS.patternType),
  host: Type.Optional(FIELDS.host),
  permissionType: Type.Optional(FIELDS.permissionType),
  operations: Type.Optional(Type.Array(FIELDS.operation, { uniqueItems: true })),
  roles: Type.Optional(Type.Array(Type.Enum(['producer', 'consumer']), { uniqueItems: true })),
});
const Rules = closed({ rules: Type.Array(Rule, { minItems: 1, maxItems: RULES_MAX }) });
const ListQuery = closed({
  ...PAGING,
  principal: Type.Optional(FIELDS.principal),
  resourceType: Type.Optional(FIELDS.resourceType),
  resourceName: Type.Optional(
    Type.String({ description: 'selects the ACLs that apply to this name, also by prefix or *' }),
  ),
});
const AddQuery = closed({ force: FORCE });
const DeleteQuery = closed({ ...FIELDS, force: FORCE });

const list = {
  summary: 'List the ACLs.',
  access: needs('DESCRIBE', 'CLUSTER'),
  querystring: ListQuery,
  response: responses(200, 'One page, sorted by resource name.', pageSchema(Acl)),
};
const add = {
  summary: 'Add ACLs, by operation or by the roles producer and consumer.',
  access: needs('ALTER', 'CLUSTER'),
  querystring: AddQuery,
  requestBody: { [JSON_TYPE]: Rules },
  response: responses(201, 'The ACLs of the rules.', pageSchema(Acl)),
};
const remove = {
  summary: 'Delete one ACL.',
  access: needs('ALTER', 'CLUSTER'),
  querystring: DeleteQuery,
  response: responses(204, 'The ACL is deleted.', null),
};

export function aclRoutes(app: FastifyInstance): void {
  app.get<{ Querystring: Static<typeof ListQuery> }>('/acls', { schema: list }, (request) => {
    const { principal = null, resourceType = null, resourceName = null } = request.query;
    const anyAccess = { host: null, operation: null, permissionType: null };
    const resource = { resourceType, resourceName, patternType: 'MATCH' } as const;
    const filter: AclFilter = { principal, ...resource, ...anyAccess };
    const acls = request.service.security.acls().filter((acl) => matchesFilter(filter, acl));
    return pageOf(acls, request.query, (acl) => Object.values(acl));
  });

  app.post<{ Querystring: Static<typeof AddQuery> }>(
    '/acls',
    { schema: add },
    async (request, reply) => {
      const items = expandRules(checkedBody(request, Rules, badRequest).rules);
      await request.service.security.createAcls(items, request.query.force === true);
      return reply.code(201).send({ total: items.length, items });
    },
  );

  app.delete<{ Querystring: Static<typeof DeleteQuery> }>(
    '/acls',
    { schema: remove },
    async ({ service, query: { force = false, ...acl } }, reply) => {
      await service.security.deleteAcl(acl, force);
      return reply.code(204).send();
    },
  );
}

function keyOf<K extends string>(table: Readonly<Record<K, unknown>>) {
  const names = Object.keys(table);
  return Type.Unsafe<K>(Type.Enum(names, { description: `must be one of ${names.join(', ')}` }));
}
