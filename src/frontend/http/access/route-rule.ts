/** The permission that a route needs: that of the equivalent Kafka API. */
import type { AclOperation } from '../../../security/acl/acl-binding.js';

/** The path parameter `topic` or `group` names the resource. */
export type Permission = {
  readonly operation: AclOperation;
  readonly resource: 'TOPIC' | 'GROUP' | 'TRANSACTIONAL_ID' | 'CLUSTER';
};

/**
 * `no-acl`: open to every client that the listener admits, like the broker list in Metadata.
 * `per-item`: the handler filters its listing, or checks the resource that the body names.
 */
export type RouteRule = Permission | 'no-acl' | 'per-item';

declare module 'fastify' {
  interface FastifySchema {
    /** The application refuses to add a route without it. */
    access?: RouteRule;
  }
}

export const NO_ACL = 'no-acl' as const;
export const PER_ITEM = 'per-item' as const;

export function needs(operation: AclOperation, resource: Permission['resource']): Permission {
  return { operation, resource };
}
