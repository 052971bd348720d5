/** Validates the creation and deletion of ACL bindings. Pure. */
import { isIP } from 'node:net';
import {
  type AclBinding,
  type AclFilter,
  aclKey,
  CLUSTER_RESOURCE,
  matchesFilter,
} from '../../../security/acl/acl-binding.js';
import { ACL_COMPARISONS_MAX, ACLS_MAX } from '../../limits.js';
import {
  type ControlResults,
  invalidRequest,
  type Outcome,
  type Refusal,
  SUCCESS,
} from '../../operations.js';
import type { Draft } from '../draft.js';
import { refuseGrowth, refuseName } from './refusals.js';

/**
 * An existing binding is written again. That stores the request's result, so a delayed retry cannot
 * undo a later deletion.
 */
export function decideCreateAcls(draft: Draft, bindings: readonly AclBinding[]): Outcome[] {
  return bindings.map(
    (binding) =>
      refuseBinding(binding) ??
      refuseGrowth(draft.image.acls, aclKey(binding), ACLS_MAX, 'ACLs') ??
      draft.add({ kind: 'create-acl', binding }) ??
      SUCCESS,
  );
}

/** A filter deletes all its matches or none. As in Kafka, two filters may report one binding. */
export function decideDeleteAcls(
  draft: Draft,
  filters: readonly AclFilter[],
): ControlResults['deleteAcls'] {
  const bindings = [...draft.image.acls.values()];
  let isFull = filters.length * bindings.length > ACL_COMPARISONS_MAX;
  return filters.map((filter) => {
    const deleted = isFull ? [] : bindings.filter((binding) => matchesFilter(filter, binding));
    if (deleted.length > 0) isFull = draft.add({ kind: 'delete-acls', bindings: deleted }) !== null;
    if (!isFull) return { ...SUCCESS, deleted };
    const message = 'Too many deletions in one request; use fewer or narrower filters.';
    return { error: 'POLICY_VIOLATION', message, deleted: [] };
  });
}

function refuseBinding({
  resourceType,
  resourceName,
  principal,
  host,
}: AclBinding): Refusal | null {
  if (resourceType === 'CLUSTER' && resourceName !== CLUSTER_RESOURCE)
    return invalidRequest(`The cluster resource must be named ${CLUSTER_RESOURCE}.`);
  if (!principal.includes(':')) return invalidRequest('The principal must look like User:NAME.');
  // Kafka stores a host name and never matches it, which silently disables a DENY.
  if (host !== '*' && isIP(host) === 0)
    return invalidRequest('The host must be an IP address or *.');
  return (
    refuseName('resource name', resourceName) ??
    refuseName('principal', principal) ??
    refuseName('host', host)
  );
}
