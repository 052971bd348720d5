/**
 * Controller operations on subscriptions. Each is atomic, together with the queue and the
 * dead-letter queue that it creates. Pure.
 */
import { hasCleanupPolicy } from '../../base/cleanup-policy.js';
import { isInternalTopic } from '../../base/partition-key.js';
import { printable } from '../../base/printable.js';
import { subscriptionConfigByName } from '../../config/subscription-configs.js';
import type { Subscription } from '../../delivery/subscription.js';
import { withDynamicConfigs } from '../image/dynamic-configs.js';
import type { ClusterImage, TopicImage } from '../image/image.js';
import { findSubscription, subscriptionsNamed } from '../image/subscriptions.js';
import { changeConfigs, effectiveConfigs } from '../image/topic-config.js';
import {
  SUBSCRIPTION_NAME_LENGTH_MAX,
  SUBSCRIPTIONS_MAX,
  TOPIC_SUBSCRIPTION_PARTITIONS_MAX,
} from '../limits.js';
import {
  type AlterSubscriptionOp,
  type ConfigChange,
  type CreateSubscriptionOp,
  changesOf,
  deadLetterTopicIn,
  invalidConfig,
  invalidRequest,
  type Outcome,
  type Refusal,
  SUCCESS,
  type SubscriptionOp,
  unknownSubscription,
} from '../operations.js';
import {
  alterTopic,
  createTopic,
  noSuchTopic,
  type TopicDecisionContext,
} from './decide-topics.js';
import { countConsumers, deleteSubscription } from './decide-consumers.js';
import type { Draft } from './draft.js';
import {
  refuseDeadLetterCycle,
  refuseFilters,
  refuseQueues,
  refuseSharedLogLimit,
} from './queue-rules.js';

const REGISTRY = { type: 'subscription', find: subscriptionConfigByName } as const;

/** A message of the maximum size must still fit with the headers of a dead letter. */
const DEAD_LETTER_HEADROOM_BYTES = 16 * 1024;
const INT32_MAX = 2 ** 31 - 1;
const LIMIT_CONFIGS = ['max.length', 'max.length.bytes', 'overflow'];

export function decideSubscription(
  draft: Draft,
  op: SubscriptionOp,
  context: TopicDecisionContext,
): Outcome {
  const apply = (): Refusal | null => {
    if (op.kind === 'createSubscription') return create(draft, op, context);
    if (op.kind === 'countConsumers') return countConsumers(draft, op);
    const { name } = op;
    const topic = draft.image.topics.get(op.topic);
    if (topic === undefined) return noSuchTopic(op.topic);
    if (op.kind === 'alterSubscription') return alter(draft, topic, op, context);
    if (!findSubscription(draft.image, topic.topicId, name)) return unknownSubscription(op);
    return deleteSubscription(draft, { topicId: topic.topicId, name });
  };
  return refuseQueues(draft.image) ?? draft.atomically(apply) ?? SUCCESS;
}

/** Completes a change of group configs that the draft already has. */
export function decideInheritedConfigs(
  draft: Draft,
  { name, changes }: { readonly name: string; readonly changes: readonly ConfigChange[] },
  context: TopicDecisionContext,
): Refusal | null {
  return (
    refuseFilters(draft.image.groupConfigs.get(name) ?? {}) ??
    decidePolicies(draft, subscriptionsNamed(draft.image, name), changes, context)
  );
}

function create(
  draft: Draft,
  op: Omit<CreateSubscriptionOp, 'kind'>,
  context: TopicDecisionContext,
): Refusal | null {
  const { name, newTopic, startOffsets, isShareGroup } = op;
  if (isInternalTopic(op.topic)) return invalidRequest(`Topic '${op.topic}' is internal.`);
  const changes = changesOf(op.configs);
  const changed = changeConfigs({}, changes, context.topicDefaults, REGISTRY);
  if ('error' in changed) return changed;
  if (newTopic !== null) {
    const configs = { ...newTopic.configs, 'queue.enable': 'true' };
    const queue = { ...newTopic, name: op.topic, assignments: null, configs };
    const created = createTopic(draft, queue, context);
    if ('error' in created) return created;
  }
  const topic = draft.image.topics.get(op.topic);
  if (topic === undefined) return noSuchTopic(op.topic);
  const { topicId } = topic;
  if ((op.topicId ?? topicId) !== topicId || startOffsets.length > topic.partitions.length) {
    return { error: 'UNKNOWN_TOPIC_ID', message: `Topic '${op.topic}' has been recreated.` };
  }
  const { configs } = changed;
  return (
    refuseNew(draft.image, topic, name) ??
    refuseFilters(configs) ??
    draft.add({
      kind: 'create-subscription',
      topicId,
      name,
      startOffsets,
      configs,
      isShareGroup,
    }) ??
    decidePolicies(draft, [current(draft, topic, name)], changes, context)
  );
}

function refuseNew(image: ClusterImage, topic: TopicImage, name: string): Refusal | null {
  if (name === '' || name.length > SUBSCRIPTION_NAME_LENGTH_MAX || /[\p{Cc}\p{Cs}]/u.test(name)) {
    return invalidRequest(
      `A subscription name must have 1 to ${SUBSCRIPTION_NAME_LENGTH_MAX} printable characters.`,
    );
  }
  const siblings = image.subscriptionsByTopic.get(topic.topicId);
  if (siblings?.has(name)) {
    const message = `Topic '${topic.name}' already has the subscription '${printable(name)}'.`;
    return { error: 'DUPLICATE_RESOURCE', message };
  }
  const countMax = Math.floor(TOPIC_SUBSCRIPTION_PARTITIONS_MAX / topic.partitions.length);
  if (image.subscriptions.size < SUBSCRIPTIONS_MAX && (siblings?.size ?? 0) < countMax) return null;
  const message = `The limit is ${SUBSCRIPTIONS_MAX} subscriptions, ${countMax} on this topic.`;
  return { error: 'POLICY_VIOLATION', message };
}

function alter(
  draft: Draft,
  topic: TopicImage,
  op: AlterSubscriptionOp,
  context: TopicDecisionContext,
): Refusal | null {
  const { name, changes, topicChanges } = op;
  if (topic.isInternal) return invalidRequest(`Topic '${topic.name}' is internal.`);
  const { topicId } = topic;
  const stored = draft.image.subscriptionsByTopic.get(topicId)?.get(name);
  if (stored === undefined) return unknownSubscription(op);
  const changed = changeConfigs(stored.configs, changes, context.topicDefaults, REGISTRY);
  if ('error' in changed) return changed;
  return (
    refuseFilters(changed.configs) ??
    (topicChanges.length === 0 ? null : alterTopic(draft, topic, topicChanges, context)) ??
    draft.add({ kind: 'subscription-configs', topicId, name, configs: changed.configs }) ??
    decidePolicies(draft, [current(draft, topic, name)], changes, context)
  );
}

function current(draft: Draft, { topicId }: TopicImage, name: string): Subscription {
  return findSubscription(draft.image, topicId, name) as Subscription;
}

/**
 * Checks the resulting policies, and creates their dead-letter queue. Only a target that the
 * request names is created, because only that one has been authorized.
 */
function decidePolicies(
  draft: Draft,
  affected: readonly Subscription[],
  changes: readonly ConfigChange[],
  context: TopicDecisionContext,
): Refusal | null {
  const changesLimit = changes.some(({ name }) => LIMIT_CONFIGS.includes(name));
  for (const subscription of affected) {
    const refusal =
      refuseDeadLetterCycle(draft.image, subscription) ??
      (changesLimit ? refuseSharedLogLimit(draft.image, subscription) : null);
    if (refusal !== null) return refusal;
  }
  const target = deadLetterTopicIn(changes);
  if (target === null) return null;
  const source = affected[0] && draft.image.topicsById.get(affected[0].topicId);
  const refusal = ensureDeadLetterTopic(draft, target, source, context);
  return refusal && invalidConfig(`Invalid dead.letter.topic: ${refusal.message}`);
}

function ensureDeadLetterTopic(
  draft: Draft,
  name: string,
  source: TopicImage | undefined,
  context: TopicDecisionContext,
): Refusal | null {
  const defaults = withDynamicConfigs(context.topicDefaults, draft.image);
  const existing = draft.image.topics.get(name);
  if (existing !== undefined && !existing.isInternal) {
    const isCompacted = hasCleanupPolicy(effectiveConfigs(existing.configs, defaults), 'compact');
    return isCompacted ? invalidConfig(`Compaction of '${name}' would delete dead letters.`) : null;
  }
  const sourceBytes = Number(
    effectiveConfigs(source?.configs ?? {}, defaults)['max.message.bytes'],
  );
  const bytesMax = Math.min(sourceBytes + DEAD_LETTER_HEADROOM_BYTES, INT32_MAX);
  const newTopic = {
    partitions: 1,
    replicationFactor: source?.partitions[0]?.replicas.length ?? -1,
    configs: { 'max.message.bytes': String(bytesMax) },
  };
  const blank = { topicId: null, startOffsets: [], configs: {}, isShareGroup: false };
  return create(draft, { ...blank, topic: name, name, newTopic }, context);
}
