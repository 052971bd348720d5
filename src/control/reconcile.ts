/**
 * Plans the actions that make the local replicas match the image. Invariant M3: a replica is
 * created only if the image assigns it to this data directory, and deleted only after a committed
 * deletion or reassignment. Pure.
 *
 *     local replica                       action
 *     assigned to this node               keep
 *     reassigned to other nodes           delete, once the partition's voters exclude it too
 *     assigned elsewhere, never moved     stray: it was copied here
 *     topic has a tombstone               delete
 *     unknown topic, image not current    wait: the image may be older than the replica
 *     unknown topic, image current        stray: moved aside and shown in status, never deleted
 *
 * Creation also needs a current image. A stale one may list a topic that this node deleted before
 * it restarted, and an empty replica would have lost its votes. A re-created topic has a new id but
 * the same directory names, so deletions and strays precede creations.
 */
import type { VoterId } from '../base/partition-key.js';
import { isAmong } from '../base/partition-key.js';
import type { TopicId } from '../base/units.js';
import type { ClusterImage, TopicImage } from './image/image.js';
import { holdersOf, isNeededAt } from './image/moves.js';

/** A replica with a local directory, open or not. */
export type LocalReplica = {
  readonly topicId: TopicId;
  /** The topic name in the directory name. */
  readonly topic: string;
  readonly partition: number;
};

export type ReconcileAction = {
  readonly kind: 'create' | 'delete' | 'stray' | 'wait';
} & LocalReplica;

export type ReconcileInput = {
  readonly image: ClusterImage;
  readonly self: VoterId;
  readonly local: readonly LocalReplica[];
  /** The image contains this process's registration, so it is newer than any local replica. */
  readonly isCurrent: boolean;
  /** The topics to reconcile; null for all. */
  readonly topicIds: ReadonlySet<TopicId> | null;
};

export function reconcile(input: ReconcileInput): ReconcileAction[] {
  const { local, topicIds } = input;
  const selected = topicIds === null ? local : local.filter((r) => topicIds.has(r.topicId));
  const have = new Set<string>();
  const actions: ReconcileAction[] = [];
  for (const replica of selected) {
    const disposition = dispositionOf(replica, input);
    if (disposition === 'keep') have.add(`${replica.topicId}:${replica.partition}`);
    else actions.push({ ...replica, kind: disposition });
  }
  if (!input.isCurrent) return actions;
  for (const topic of namedTopics(input)) actions.push(...missingOf(topic, input.self, have));
  return actions;
}

type Disposition = 'keep' | 'delete' | 'stray' | 'wait';

function dispositionOf(
  replica: LocalReplica,
  { image, self, isCurrent }: ReconcileInput,
): Disposition {
  const topic = image.topicsById.get(replica.topicId);
  if (topic === undefined) {
    if (image.deletedTopics.has(replica.topicId)) return 'delete';
    return isCurrent ? 'stray' : 'wait';
  }
  const partition = topic.partitions[replica.partition];
  if (partition !== undefined && isNeededAt(partition, self)) return 'keep';
  if (!isCurrent) return 'wait';
  return (partition?.move ?? null) === null ? 'stray' : 'delete';
}

function* namedTopics({ image, topicIds }: ReconcileInput): Generator<TopicImage> {
  if (topicIds === null) {
    yield* image.topicsById.values();
    return;
  }
  for (const topicId of topicIds) {
    const topic = image.topicsById.get(topicId);
    if (topic !== undefined) yield topic;
  }
}

function* missingOf(
  { topicId, name, partitions }: TopicImage,
  self: VoterId,
  have: ReadonlySet<string>,
): Generator<ReconcileAction> {
  for (const image of partitions) {
    const { partition } = image;
    if (have.has(`${topicId}:${partition}`) || !isAmong(holdersOf(image), self)) continue;
    yield { kind: 'create', topicId, topic: name, partition };
  }
}
