/**
 * Controller operations on the AMQP topology. Each is checked against the latest image, so the
 * first of several concurrent declarations wins and the others count as redeclarations.
 */
import type { NewExchange, TopologyChange } from '../../image/topology/changes.js';
import { checkChange } from '../../image/topology/check-change.js';
import { findExchange } from '../../image/topology/lookup.js';
import { matchPolicies } from '../../image/topology/policies.js';
import { failed } from '../../image/topology/refusals.js';
import type { Binding, Exchange } from '../../image/topology/topology-types.js';
import { TOPOLOGY_SIZE_MAX } from '../../limits.js';
import { type Refusal, SUCCESS, type TopologyOutcome } from '../../operations.js';
import type { TopicDecisionContext } from '../decide-topics.js';
import type { Draft } from '../draft.js';
import { refuseQueues } from '../queue-rules.js';
import { deletePolicy, putPolicy } from './decide-policies.js';
import {
  adoptTopic,
  declareQueue,
  deleteQueue,
  maybeDeclareDelayQueue,
  removeQueues,
} from './decide-queues.js';
import { exchangeWithPolicy } from './with-policy.js';

const GROWING: readonly TopologyChange['type'][] = [
  'putVhost',
  'putPolicy',
  'declareExchange',
  'declareQueue',
  'adoptTopic',
  'bind',
];

export function decideTopology(
  draft: Draft,
  change: TopologyChange,
  context: TopicDecisionContext,
): TopologyOutcome {
  const verdict = refuseQueues(draft.image) ?? checkChange(draft.image, change);
  if (verdict !== null) return verdict === 'unchanged' ? SUCCESS : verdict;
  if (draft.image.topology.size >= TOPOLOGY_SIZE_MAX && GROWING.includes(change.type)) {
    return failed(
      `exchanges, queues and bindings are at their limit of ${TOPOLOGY_SIZE_MAX} bytes`,
    );
  }
  return { ...(write(draft, change, context) ?? SUCCESS), isChanged: draft.values.length > 0 };
}

/** Changes that affect many queues keep their progress when the batch fills up. */
function write(
  draft: Draft,
  change: TopologyChange,
  context: TopicDecisionContext,
): Refusal | null {
  switch (change.type) {
    case 'putVhost': {
      const { name, defaultQueueType } = change;
      return draft.add({ kind: 'put-vhost', vhost: { name, defaultQueueType } });
    }
    case 'deleteVhost':
      return (
        removeQueues(draft, ({ vhost }) => vhost === change.name) ??
        draft.add({ kind: 'delete-vhost', name: change.name })
      );
    case 'putPolicy':
      return putPolicy(draft, change.policy);
    case 'deletePolicy':
      return deletePolicy(draft, change);
    case 'declareExchange':
      return draft.atomically(
        () =>
          maybeDeclareDelayQueue(draft, change.exchange, context) ??
          declareExchange(draft, change.exchange),
      );
    case 'deleteExchange':
      return draft.add({ kind: 'delete-exchange', vhost: change.vhost, name: change.name });
    case 'declareQueue':
      return draft.atomically(() => declareQueue(draft, change, context));
    case 'adoptTopic':
      return draft.atomically(() => adoptTopic(draft, change));
    case 'deleteQueue':
      return deleteQueue(draft, change);
    case 'deleteExclusiveQueues':
      return removeQueues(draft, ({ owner }) => owner?.connectionId === change.connectionId);
    case 'bind':
    case 'unbind':
      return draft.atomically(() => writeBinding(draft, change.type, change.binding));
  }
}

function declareExchange(draft: Draft, wanted: NewExchange): Refusal | null {
  const { vhost, name, isDurable, isAutoDelete, isInternal } = wanted;
  if (findExchange(draft.image, vhost, name) !== undefined) return null;
  const exchange = {
    vhost,
    name,
    type: wanted.type as Exchange['type'],
    isDurable,
    isAutoDelete,
    isInternal,
    arguments: wanted.arguments,
    policy: null,
    alternate: null,
  };
  const policies = matchPolicies(draft.image.topology, vhost, [exchange]);
  if ('error' in policies) return policies;
  return draft.add({ kind: 'put-exchange', exchange: exchangeWithPolicy(exchange, policies[0]) });
}

function writeBinding(draft: Draft, kind: 'bind' | 'unbind', wanted: Binding): Refusal | null {
  const { vhost, source, destinationType, destination, routingKey, arguments: args } = wanted;
  const binding = { vhost, source, destinationType, destination, routingKey, arguments: args };
  return (
    (destinationType === 'queue' ? adoptTopic(draft, { vhost, name: destination }) : null) ??
    draft.add({ kind, binding })
  );
}
