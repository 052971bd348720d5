/**
 * Enforces each route's rule by name, before the body is read or anything is looked up, so that a
 * denial does not reveal what exists. The service checks every operation again. Main thread.
 */
import type { ServerResponse } from 'node:http';
import type { FastifyInstance, FastifyRequest } from 'fastify';
import { assert } from '../../../base/assert.js';
import { CLUSTER_RESOURCE } from '../../../security/acl/acl-binding.js';
import { mustBeAllowed, mustHaveAcls } from '../handlers/permissions.js';
import { badRequest } from '../handlers/problem.js';
import { refuseCrossOriginWrite } from './cross-origin.js';
import { NO_ACL, PER_ITEM } from './route-rule.js';

/** Longer than the service takes to wake a revoked reader. Two intervals are below a second. */
const RECHECK_MS = 400;

type Names = { readonly topic?: string; readonly group?: string };

/** Must be called before the routes are added, and after the hook that sets `request.service`. */
export function authorizeRoutes(app: FastifyInstance): void {
  app.addHook('onRoute', ({ method, url, schema }) => {
    assert(schema?.access !== undefined, `${method} ${url} declares an access rule`);
  });
  app.addHook('onRequest', async (request, reply) => {
    // Only the handler for unknown routes has no rule.
    const rule = request.routeOptions.schema?.access ?? NO_ACL;
    refuseCrossOriginWrite(request);
    if (rule === NO_ACL) return;
    const { access } = request.service;
    if (access.isUnrestricted) return;
    if (rule === PER_ITEM) return mustHaveAcls(access);
    const { operation, resource } = rule;
    const { topic, group = groupInQuery(request) } = request.params as Names;
    const names = { TOPIC: topic, GROUP: group, TRANSACTIONAL_ID: group };
    const name = resource === 'CLUSTER' ? CLUSTER_RESOURCE : names[resource];
    if (name === undefined) throw badRequest('the parameter group is required, once');
    mustBeAllowed(access, operation, resource, name);
    if (operation !== 'READ') return;
    closeOnRevocation(reply.raw, () => access.allows(operation, resource, name));
  });
}

/** The query has not been validated yet. */
function groupInQuery({ query }: FastifyRequest): string | undefined {
  const { group } = query as { group?: unknown };
  return typeof group === 'string' ? group : undefined;
}

/**
 * A handler that waits for records reports a revocation itself, and gets one interval to do so. One
 * that waits for a slow client does not notice it.
 */
function closeOnRevocation(response: ServerResponse, isAllowed: () => boolean): void {
  const { socket } = response.req;
  let isRevoked = false;
  const timer = setInterval(() => {
    if (isRevoked) socket.destroy();
    // A response that is queued behind another one emits no close event.
    if (socket.destroyed) clearInterval(timer);
    else isRevoked = !isAllowed();
  }, RECHECK_MS).unref();
  response.once('close', () => clearInterval(timer));
}
