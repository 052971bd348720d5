/** Maintains the registry of attached consumers, and deletes what they alone kept alive. Pure. */
import type { ClusterImage } from '../image/image.js';
import type { AttachedConsumers, StoredSubscription } from '../image/subscription-image.js';
import {
  type CountConsumersOp,
  invalidRequest,
  type Refusal,
  unknownSubscription,
} from '../operations.js';
import { deleteTopic } from './decide-history.js';
import type { Draft } from './draft.js';

export function countConsumers(draft: Draft, op: CountConsumersOp): Refusal | null {
  const stored = draft.image.subscriptions.get(String(op.subscriptionId));
  if (stored === undefined) return unknownSubscription(op);
  const { nodeId, incarnation, reporterId, count, isExclusive, rank } = op;
  if (!isLive(draft.image, op)) return invalidRequest(`Node ${nodeId} is fenced.`);
  const { consumers = [] } = stored;
  const at = consumers.findIndex((each) => each.reporterId === reporterId);
  if ((consumers[at]?.count ?? 0) === count) return null;
  if (count === 0) return setConsumers(draft, stored, consumers.toSpliced(at, 1));
  const role = { ...(isExclusive && { isExclusive }), ...(rank !== undefined && { rank }) };
  const entry = { nodeId, incarnation, reporterId, count, ...role };
  if (at !== -1) return setConsumers(draft, stored, consumers.with(at, entry));
  if (consumers.some((other) => isExclusive || other.isExclusive)) {
    return { error: 'DUPLICATE_RESOURCE', message: 'The subscription is in exclusive use.' };
  }
  return setConsumers(draft, stored, consumers.toSpliced(placeOf(consumers, rank), 0, entry));
}

/** The active consumer keeps its place, because it may hold messages. */
function placeOf(consumers: readonly AttachedConsumers[], rank = -Infinity): number {
  const active = consumers.findIndex((other) => other.rank !== undefined);
  const lower = consumers.findIndex((other, i) => i > active && (other.rank ?? rank) < rank);
  return lower === -1 ? consumers.length : lower;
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
    ? deleteTopic(draft, topicId)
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

export function isLive(
  { brokers }: ClusterImage,
  { nodeId, incarnation }: Pick<AttachedConsumers, 'nodeId' | 'incarnation'>,
): boolean {
  const broker = brokers.get(nodeId);
  return broker?.incarnation === incarnation && !broker.isFenced;
}
