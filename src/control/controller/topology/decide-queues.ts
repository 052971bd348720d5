/** Creates, updates and removes AMQP queues, together with their topics and subscriptions. */
import { isDeepStrictEqual } from 'node:util';
import { isQueueTopic } from '../../image/subscriptions.js';
import type { Configs } from '../../image/topic-config.js';
import type { Changes, NewExchange } from '../../image/topology/changes.js';
import { declaredType } from '../../image/topology/check-queues.js';
import {
  DELAY_QUEUE,
  DELAY_QUEUE_ARGUMENTS,
  lacksDelayQueue,
} from '../../image/topology/delay-queue.js';
import { findQueue, queueByTopicId, queueSubscription } from '../../image/topology/lookup.js';
import { matchPolicies } from '../../image/topology/policies.js';
import { subscriptionConfigsOf, topicConfigsOf } from '../../image/topology/queue-settings.js';
import { failed } from '../../image/topology/refusals.js';
import { queueResource } from '../../image/topology/resources.js';
import type { Named, Queue } from '../../image/topology/topology-types.js';
import { SUBSCRIPTIONS_MAX } from '../../limits.js';
import type { Refusal } from '../../operations.js';
import { isLive } from '../decide-consumers.js';
import { deleteTopic } from '../decide-history.js';
import { createTopic, type TopicDecisionContext } from '../decide-topics.js';
import type { Draft } from '../draft.js';
import { queueWithPolicy } from './with-policy.js';

/** The declaration has been checked, and names a new queue or an undeclared topic. */
export function declareQueue(
  draft: Draft,
  wanted: Changes['declareQueue'],
  context: TopicDecisionContext,
): Refusal | null {
  const { image } = draft;
  const { vhost, name, owner } = wanted;
  if (owner !== null && !isLive(image, owner)) {
    return { error: 'STALE_BROKER_EPOCH', message: `node ${owner.nodeId} is fenced` };
  }
  const existing = findQueue(image, vhost, name);
  const declared: Queue = {
    vhost,
    name,
    type: declaredType(image, wanted),
    isDurable: wanted.isDurable && owner === null,
    isAutoDelete: wanted.isAutoDelete,
    arguments: wanted.arguments,
    policy: null,
    settings: {},
    topicId: existing?.topicId ?? owner?.topicId ?? context.newTopicId(),
    topic: queueResource(image, wanted),
    owner: owner && {
      nodeId: owner.nodeId,
      incarnation: owner.incarnation,
      connectionId: owner.connectionId,
    },
    isAdopted: existing !== undefined,
  };
  const policies = matchPolicies(image.topology, vhost, [declared]);
  if ('error' in policies) return policies;
  const queue = queueWithPolicy(declared, policies[0]);
  const needsTopic = owner === null && !queue.isAdopted;
  return (needsTopic ? createTopicOf(draft, queue, context) : null) ?? writeQueue(draft, queue);
}

export function maybeDeclareDelayQueue(
  draft: Draft,
  exchange: NewExchange,
  context: TopicDecisionContext,
): Refusal | null {
  const { vhost } = exchange;
  if (!lacksDelayQueue(draft.image, exchange)) return null;
  if (findQueue(draft.image, vhost, DELAY_QUEUE) !== undefined) {
    return failed(`delayed exchanges need the name '${DELAY_QUEUE}', which a topic has taken`);
  }
  const flags = { isDurable: true, isAutoDelete: false, isServerNamed: true, owner: null };
  const wanted = { vhost, name: DELAY_QUEUE, arguments: DELAY_QUEUE_ARGUMENTS, ...flags };
  return declareQueue(draft, { ...wanted, connectionId: null }, context);
}

export function adoptTopic(draft: Draft, { vhost, name }: Named): Refusal | null {
  const queue = findQueue(draft.image, vhost, name);
  return queue && !queueByTopicId(draft.image, queue.topicId) ? writeQueue(draft, queue) : null;
}

/** Stores a new or changed queue. Configs that were set through other protocols stay. */
export function writeQueue(draft: Draft, queue: Queue): Refusal | null {
  const { image } = draft;
  const { topicId, topic: name } = queue;
  const old = queueByTopicId(image, topicId);
  const update = (current: Configs, configsOf: (queue: Queue) => Configs): Configs => {
    const replaced = old === undefined ? {} : configsOf(old);
    const kept = Object.entries(current).filter(([key]) => !(key in replaced));
    return { ...Object.fromEntries(kept), ...configsOf(queue) };
  };
  const refusal = draft.add({ kind: 'put-queue', queue });
  if (refusal !== null) return refusal;
  if (queue.type === 'stream') {
    const current = image.topicsById.get(topicId)?.configs ?? {};
    const configs = update(current, topicConfigsOf);
    if (isDeepStrictEqual(configs, current)) return null;
    return draft.add({ kind: 'topic-configs', topicId, configs });
  }
  const stored = image.subscriptionsByTopic.get(topicId)?.get(name);
  const fields = { topicId, name, configs: update(stored?.configs ?? {}, subscriptionConfigsOf) };
  // Written even if the configs are the same, so that the dispatcher sees the queue's new settings.
  if (stored !== undefined) return draft.add({ kind: 'subscription-configs', ...fields });
  if (image.subscriptions.size >= SUBSCRIPTIONS_MAX) {
    return failed(`cannot declare queue '${queue.name}': the limit is ${SUBSCRIPTIONS_MAX} queues`);
  }
  return draft.add({
    kind: 'create-subscription',
    ...fields,
    startOffsets: [],
    isShareGroup: false,
  });
}

export function deleteQueue(draft: Draft, { vhost, name }: Named): Refusal | null {
  const queue = findQueue(draft.image, vhost, name);
  return queue === undefined ? null : removeQueue(draft, queue);
}

/** An adopted topic stays, unless it is a queue topic that nothing else subscribes to. */
export function removeQueue(draft: Draft, queue: Queue): Refusal | null {
  const { image } = draft;
  const { topicId } = queue;
  const topic = image.topicsById.get(topicId);
  const isSubscribed = queueSubscription(image, queue) !== undefined;
  const isSoleReader = isSubscribed && image.subscriptionsByTopic.get(topicId)?.size === 1;
  if (topic !== undefined && (!queue.isAdopted || (isQueueTopic(topic) && isSoleReader))) {
    return deleteTopic(draft, topicId);
  }
  if (isSubscribed) return draft.add({ kind: 'delete-subscription', topicId, name: queue.topic });
  return queueByTopicId(image, topicId) ? draft.add({ kind: 'delete-queue', topicId }) : null;
}

/** Stops with a refusal when the batch is full. */
export function removeQueues(draft: Draft, isRemoved: (queue: Queue) => boolean): Refusal | null {
  for (const queue of draft.image.topology.queues.values()) {
    const refusal = isRemoved(queue) ? removeQueue(draft, queue) : null;
    if (refusal !== null) return refusal;
  }
  return null;
}

/** Removes the exclusive queues of fenced and restarted nodes. False if the batch filled up. */
export function removeLostQueues(draft: Draft): boolean {
  return !removeQueues(draft, ({ owner }) => owner !== null && !isLive(draft.image, owner));
}

function createTopicOf(draft: Draft, queue: Queue, context: TopicDecisionContext): Refusal | null {
  const topic = {
    name: queue.topic,
    partitions: 1,
    replicationFactor: Math.min(queue.settings.replicaCount ?? -1, draft.image.brokers.size),
    assignments: null,
    configs: topicConfigsOf(queue),
  };
  const created = createTopic(draft, topic, { ...context, newTopicId: () => queue.topicId });
  return 'error' in created ? created : null;
}
