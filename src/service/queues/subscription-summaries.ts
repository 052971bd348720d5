/** Lists the subscriptions of all topics, with their depth and consumers. Main thread. */
import { LograftError } from '../../base/errors.js';
import { mapInChunks } from '../../base/map-in-chunks.js';
import { attachedConsumers, consumerCount } from '../../control/image/consumers.js';
import type { Subscription } from '../../delivery/subscription.js';
import { coordinatorOf } from '../../groups/coordinator-of.js';
import { maybeDescribeGroup } from '../groups/describe-groups.js';
import type { MainService } from '../service.js';
import type { SubscriptionRef } from './queue-types.js';
import type { Depth, SubscriptionConsumers, SubscriptionSummary } from './queue-views.js';

type Listed = Omit<SubscriptionSummary, 'depth'>;

const EMPTY = { leased: 0, scheduled: 0, retrying: 0, deadLettering: 0, oldestAtMs: null };

/** By topic, with its default subscription first. Reads only the metadata. */
export function listSubscriptions(service: MainService): Listed[] {
  const image = service.image();
  return service.queues.list().flatMap(({ subscriptions, ...queue }) =>
    (subscriptions.length === 0 ? [null] : defaultFirst(queue.topic, subscriptions)).map(
      (subscription) => ({
        ...queue,
        name: subscription?.name ?? null,
        isPaused: subscription?.policy.isPaused ?? false,
        deadLetterTopic: subscription?.policy.deadLetterTopic ?? null,
        consumerCount: subscription ? consumerCount(image, subscription.id) : 0,
      }),
    ),
  );
}

/** Calls the dispatcher of every partition. */
export function withDepths(
  service: MainService,
  rows: readonly Listed[],
): Promise<SubscriptionSummary[]> {
  return mapInChunks(rows, async (row) => ({
    ...row,
    depth: await maybeDepth(service, row.topic, row.name),
  }));
}

export async function consumersOf(
  service: MainService,
  ref: SubscriptionRef,
): Promise<SubscriptionConsumers> {
  const { id } = service.queues.resolve(ref, 'DESCRIBE').subscription;
  const image = service.image();
  const nodes = [...new Set(attachedConsumers(image, id).map(({ nodeId }) => nodeId))]
    .sort((a, b) => a - b)
    .map((nodeId) => ({ nodeId, count: consumerCount(image, id, nodeId) }));
  // Describing a group would create the offsets topic.
  const mayHaveGroup =
    coordinatorOf(image.topics, ref.name) !== null &&
    service.access.allows('DESCRIBE', 'GROUP', ref.name);
  const group = mayHaveGroup ? await maybeDescribeGroup(service, ref.name) : null;
  const shareMembers = (group?.type === 'share' ? group.members : []).filter(({ assignment }) =>
    assignment.some(({ topic }) => topic === ref.topic),
  );
  return { nodes, shareMembers };
}

function defaultFirst(topic: string, subscriptions: readonly Subscription[]): Subscription[] {
  return subscriptions.toSorted((a, b) => Number(b.name === topic) - Number(a.name === topic));
}

async function maybeDepth(
  { queues }: MainService,
  topic: string,
  name: string | null,
): Promise<Depth | null> {
  try {
    if (name === null) return { ...EMPTY, available: (await queues.countMessages(topic)).backlog };
    const { total, partitions } = await queues.describe({ topic, name });
    if (partitions.includes(null)) return null;
    const { available, leased, scheduled, retrying, deadLettering, oldestAtMs } = total;
    return { available, leased, scheduled, retrying, deadLettering, oldestAtMs };
  } catch (error) {
    // One deleted or unavailable queue must not fail the listing.
    if (error instanceof LograftError) return null;
    throw error;
  }
}
