/** /api/policies. */
import type { FastifyInstance } from 'fastify';
import { keyOf } from '../../../control/image/topology/topology-image.js';
import type { Policy, Queue } from '../../../control/image/topology/topology-types.js';
import { formatPolicy, parsePolicy } from '../../../service/definitions/topology-json.js';
import type { MainService } from '../../../service/service.js';
import { listing } from './listing.js';
import { type Call, entryOf, found, route } from './route.js';

const PATH = '/policies/:vhost/:name';

export function policyRoutes(app: FastifyInstance): void {
  route(app, 'GET', '/policies/:vhost?', (call) =>
    listing(call, call.service.topology.list().policies.map(formatPolicy)),
  );
  route(app, 'GET', PATH, (call) => formatPolicy(found(visiblePolicy(call))));
  route(app, 'PUT', PATH, async (call) => {
    const isNew = visiblePolicy(call) === undefined;
    await call.service.topology.putPolicy(parsePolicy(entryOf(call)));
    if (isNew) call.reply.code(201);
  });
  route(app, 'DELETE', PATH, (call) => {
    const { vhost, name } = found(visiblePolicy(call));
    return call.service.topology.deletePolicy({ vhost, name });
  });
}

/** NServiceBus polls until `effective_policy_definition` is present, even without a policy. */
export function policyOf(service: MainService, { vhost, policy }: Queue): object {
  const applied =
    policy === null ? undefined : service.image().topology.policies.get(keyOf(vhost, policy));
  return { policy, operator_policy: null, effective_policy_definition: applied?.definition ?? {} };
}

function visiblePolicy({ service, vhost, name }: Call): Policy | undefined {
  return service.topology
    .list()
    .policies.find((each) => each.vhost === vhost && each.name === name);
}
