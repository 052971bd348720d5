/** Reports to the consumer registry in a control plan, and the registry's invariants. */
import { attachedConsumers } from '#src/control/image/consumers.js';
import type { ClusterImage } from '#src/control/image/image.js';
import type { MetadataRecord } from '#src/control/image/records.js';
import type { AttachedConsumers } from '#src/control/image/subscription-image.js';
import { findSubscription } from '#src/control/image/subscriptions.js';
import type { CountConsumersOp, Outcome } from '#src/control/operations.js';
import { Violation } from '../world.js';

const ROLES = [{}, { isExclusive: true }, { rank: 0 }, { rank: 1 }];

/** `choice` is a random number that selects the reporter and its count. */
export function consumerOpOf(
  image: ClusterImage,
  { topic, name }: Pick<CountConsumersOp, 'topic' | 'name'>,
  nodeId: number,
  choice: number,
): CountConsumersOp {
  const subscription = findSubscription(image, image.topics.get(topic)?.topicId ?? '', name);
  const incarnation = image.brokers.get(nodeId)?.incarnation ?? '';
  const role = choice % ROLES.length;
  const reporter = { nodeId, incarnation, reporterId: `${incarnation}:${role}`, ...ROLES[role] };
  const subscriptionId = subscription?.id ?? 0;
  const count = Math.min(1, choice % 3);
  return { kind: 'countConsumers', topic, name, subscriptionId, count, ...reporter };
}

export function isConsumerResultTrue(
  image: ClusterImage,
  op: CountConsumersOp,
  error: Outcome['error'],
): boolean {
  const all = attachedConsumers(image, op.subscriptionId);
  const own = all.find(({ reporterId }) => reporterId === op.reporterId);
  if (error === null) return (own?.count ?? 0) === op.count;
  if (error === 'INVALID_REQUEST') return !isLive(image, op);
  if (error === 'RESOURCE_NOT_FOUND') return !image.subscriptions.has(String(op.subscriptionId));
  return own === undefined && all.length > 0 && [op, ...all].some((each) => each.isExclusive);
}

export function checkConsumerRecord(image: ClusterImage, record: MetadataRecord): void {
  if (record.kind !== 'subscription-consumers') return;
  const { topicId, name, consumers } = record;
  if (consumers.length > 1 && consumers.some(({ isExclusive }) => isExclusive)) {
    throw new Violation('M1', `an exclusive consumer shares ${name}`);
  }
  const ranked = (all: readonly AttachedConsumers[] = []) =>
    all.filter(({ rank }) => rank !== undefined).map(({ reporterId }) => reporterId);
  const [active = ''] = ranked(image.subscriptionsByTopic.get(topicId)?.get(name)?.consumers);
  if (ranked(consumers).indexOf(active) > 0) {
    throw new Violation('M1', `the active consumer of ${name} is displaced`);
  }
}

/** Describes a consumer that has outlived its process, if there is one. */
export function orphanedConsumer(image: ClusterImage): string | null {
  for (const { name, consumers = [] } of image.subscriptions.values()) {
    const orphan = consumers.find((each) => !isLive(image, each));
    if (orphan !== undefined) return `${name} keeps a consumer of node ${orphan.nodeId}`;
  }
  return null;
}

function isLive(image: ClusterImage, { nodeId, incarnation }: AttachedConsumers): boolean {
  const broker = image.brokers.get(nodeId);
  return broker?.incarnation === incarnation && !broker.isFenced;
}
