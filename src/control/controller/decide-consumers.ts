/** Maintains the registry of attached consumers, and deletes what they alone kept alive. Pure. */
import type { ClusterImage } from '../image/image.js';
import type { AttachedConsumers, StoredSubscription } from '../image/subscription-image.js';
import {
  type CountConsumersOp,
  invalidRequest,
  type Refusal,
  unknownSubscription,
} from '../operations.js';
import type { Draft } from './draft.js';

export function countConsumers(draft: Draft, op: CountConsumersOp): Refusal | null {
  const stored = draft.image.subscriptions.get(String(op.subscriptionId));
  if (stored === undefined) return unknownSubscription(op);
  const { nodeId, incarnation, reporterId, count } = op;
  if (!isLive(draft.image, op)) return invalidRequest(`Node ${nodeId} is fenced.`);
  const byReporter = new Map(stored.consumers?.map((entry) => [entry.reporterId, entry]));
  if ((byReporter.get(reporterId)?.count ?? 0) === count) return null;
  if (count === 0) byReporter.delete(reporterId);
  else byReporter.set(reporterId, { nodeId, incarnation, reporterId, count });
  return setConsumers(draft, stored, [...byReporter.values()]);
}

/** Removes the consumers of fenced and restarted nodes. Returns false if the batch filled up. */
export function removeLostConsumers(draft: Draft): boolean {
  for (const stored of draft.image.subscriptions.values()) {
    const { consumers = [] } = stored;
    const live = consumers.filter((entry) => isLive(draft.image, entry));
    if (live.length < consumers.length && setConsumers(draft, stored, live) !== null) return false;
  }
  return true;
}

/** A topic with `queue.auto.delete` goes with its last subscription. */
export function deleteSubscription(
  draft: Draft,
  { topicId, name }: Pick<StoredSubscription, 'topicId' | 'name'>,
): Refusal | null {
  const { topicsById, subscriptionsByTopic } = draft.image;
  const isLast = subscriptionsByTopic.get(topicId)?.size === 1;
  return isLast && topicsById.get(topicId)?.configs['queue.auto.delete'] === 'true'
    ? draft.add({ kind: 'delete-topic', topicId })
    : draft.add({ kind: 'delete-subscription', topicId, name });
}

function setConsumers(
  draft: Draft,
  stored: StoredSubscription,
  consumers: readonly AttachedConsumers[],
): Refusal | null {
  const { topicId, name, configs } = stored;
  return consumers.length === 0 && configs['auto.delete'] === 'true'
    ? deleteSubscription(draft, stored)
    : draft.add({ kind: 'subscription-consumers', topicId, name, consumers });
}

function isLive({ brokers }: ClusterImage, { nodeId, incarnation }: AttachedConsumers): boolean {
  const broker = brokers.get(nodeId);
  return broker?.incarnation === incarnation && !broker.isFenced;
}
