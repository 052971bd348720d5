/** Stores and deletes policies, and updates the exchanges and queues that they affect. */
import { isDeepStrictEqual } from 'node:util';
import { sortedEntries } from '../../image/persistent-map.js';
import { matchPolicies } from '../../image/topology/policies.js';
import { failed } from '../../image/topology/refusals.js';
import {
  applyTopologyRecord,
  keyOf,
  type TopologyRecord,
} from '../../image/topology/topology-image.js';
import type { Exchange, Named, Policy, Queue } from '../../image/topology/topology-types.js';
import { POLICIES_MAX } from '../../limits.js';
import type { Refusal } from '../../operations.js';
import type { Draft } from '../draft.js';
import { writeQueue } from './decide-queues.js';
import { exchangeWithPolicy, queueWithPolicy } from './with-policy.js';

export function putPolicy(draft: Draft, wanted: Policy): Refusal | null {
  const { vhost, name, pattern, applyTo, priority, definition } = wanted;
  const policy = { vhost, name, pattern, applyTo, priority, definition };
  const { policies } = draft.image.topology;
  const old = policies.get(keyOf(vhost, name));
  if (old === undefined && policies.size >= POLICIES_MAX) {
    return failed(`the limit is ${POLICIES_MAX} policies`);
  }
  const isSame = isDeepStrictEqual(old, policy);
  return reapply(draft, vhost, isSame ? null : { kind: 'put-policy', policy });
}

export function deletePolicy(draft: Draft, { vhost, name }: Named): Refusal | null {
  const isStored = draft.image.topology.policies.has(keyOf(vhost, name));
  return reapply(draft, vhost, isStored ? { kind: 'delete-policy', vhost, name } : null);
}

/** The record goes last, so a change of several batches is listed only when it is complete. */
function reapply(draft: Draft, vhost: string, record: TopologyRecord | null): Refusal | null {
  const { topology } = draft.image;
  const resources = [...sortedEntries(topology.exchanges), ...sortedEntries(topology.queues)]
    .map(([, resource]) => resource)
    .filter((resource) => resource.vhost === vhost && resource.name !== '');
  const changed = record === null ? topology : applyTopologyRecord(topology, record);
  const policies = matchPolicies(changed, vhost, resources);
  if ('error' in policies) return policies;
  for (const [i, resource] of resources.entries()) {
    const refusal = draft.atomically(() => update(draft, resource, policies[i]));
    if (refusal !== null) return refusal;
  }
  return record && draft.add(record);
}

function update(draft: Draft, old: Exchange | Queue, policy: Policy | undefined): Refusal | null {
  if (old.policy === null && policy === undefined) return null;
  if ('topicId' in old) {
    const queue = queueWithPolicy(old, policy);
    return isDeepStrictEqual(queue, old) ? null : writeQueue(draft, queue);
  }
  const exchange = exchangeWithPolicy(old, policy);
  return isDeepStrictEqual(exchange, old) ? null : draft.add({ kind: 'put-exchange', exchange });
}
