/** A share session (KIP-932): the partitions that one member fetches from this node. */
import type { PartitionKey } from '../../../../base/partition-key.js';
import type { TopicId } from '../../../../base/units.js';
import type { TopicImage } from '../../../../control/image/image.js';
import { findSubscription } from '../../../../control/image/subscriptions.js';
import type { ShardService } from '../../../../service/service.js';
import { SharePartition } from './share-partition.js';
import { isTransient, OK, type Status, status, statusOf } from './share-status.js';
import { ensureSubscription } from './share-subscription.js';

export const NOT_LEADER = status('NOT_LEADER_OR_FOLLOWER');
/** Reported while no partition has a subscription. */
const DEFAULT_LOCK_MS = 30_000;

export class ShareSession {
  readonly groupId: string;
  /** The epoch of the next request. */
  sessionEpoch = 1;
  isClosed = false;
  /** Set by the pending ShareFetch. */
  onChange: (() => void) | null = null;
  readonly #context: ShardService;
  /** The least recently served comes first. */
  readonly #partitions = new Map<string, SharePartition>();
  /** Subscriptions that are being created (null), or whose failure has not been reported. */
  readonly #creations = new Map<TopicId, Status | null>();

  constructor(context: ShardService, groupId: string) {
    this.#context = context;
    this.groupId = groupId;
  }

  get size(): number {
    return this.#partitions.size;
  }

  /** The protocol has one value for all partitions, so this is the shortest. */
  get lockMs(): number {
    let shortest = Infinity;
    for (const { leases, leaseMs } of this.#partitions.values()) {
      if (leases !== null) shortest = Math.min(shortest, leaseMs);
    }
    return shortest === Infinity ? DEFAULT_LOCK_MS : shortest;
  }

  readonly wake = (): void => this.onChange?.();

  find(key: PartitionKey): SharePartition | undefined {
    return this.#partitions.get(nameOf(key));
  }

  add(key: PartitionKey): void {
    const known = this.find(key);
    if (known === undefined) this.#partitions.set(nameOf(key), new SharePartition(key));
    else known.isForgotten = false;
  }

  forget(key: PartitionKey): void {
    const known = this.find(key);
    if (known === undefined) return;
    known.isForgotten = true;
    known.releaseUnsent();
  }

  moveToEnd(partition: SharePartition): void {
    const name = nameOf(partition.key);
    this.#partitions.delete(name);
    this.#partitions.set(name, partition);
  }

  /** Returns the partitions that can be fetched, and reports those with an error. */
  resolve(onError: (key: PartitionKey, error: Status) => void): SharePartition[] {
    const usable: SharePartition[] = [];
    for (const [name, partition] of this.#partitions) {
      if (partition.isForgotten) {
        if ((partition.leases?.size ?? 0) > 0) continue;
        partition.leases?.close();
        this.#partitions.delete(name);
        continue;
      }
      const result = this.#bind(partition);
      if (result === OK) usable.push(partition);
      else partition.releaseUnsent();
      if (result !== OK && result !== null) onError(partition.key, result);
    }
    for (const [topicId, failure] of this.#creations) {
      if (failure !== null) this.#creations.delete(topicId);
    }
    return usable;
  }

  /** The partition's topic, if the partition exists and the client may read it. */
  topicOf({ topicId, partition }: PartitionKey): TopicImage | Status {
    const context = this.#context;
    const topic = context.image().topicsById.get(topicId);
    if (topic !== undefined && !context.access.authorize('READ', 'TOPIC', topic.name))
      return status('TOPIC_AUTHORIZATION_FAILED');
    if (topic?.partitions[partition] !== undefined) return topic;
    if (!context.isCurrent()) return NOT_LEADER;
    return status(topic === undefined ? 'UNKNOWN_TOPIC_ID' : 'UNKNOWN_TOPIC_OR_PARTITION');
  }

  /** Commits the pending acknowledgements, and releases all other records. */
  close(): void {
    this.isClosed = true;
    for (const partition of this.#partitions.values()) {
      partition.releaseUnsent();
      partition.leases?.close();
    }
    this.#partitions.clear();
    this.wake();
  }

  /** Null while the subscription is being created. */
  #bind(partition: SharePartition): Status | null {
    const context = this.#context;
    const { key } = partition;
    const topic = this.topicOf(key);
    if ('errorCode' in topic) return topic;
    if (context.leaders().leaderOf(key.topicId, key.partition) !== context.nodeId)
      return NOT_LEADER;
    const subscription = findSubscription(context.image(), key.topicId, this.groupId);
    if (subscription === undefined) return this.#subscribe(topic);
    partition.bind(context, subscription);
    return OK;
  }

  #subscribe({ topicId, name }: TopicImage): Status | null {
    const known = this.#creations.get(topicId);
    if (known !== undefined) return known !== null && isTransient(known) ? null : known;
    this.#creations.set(topicId, null);
    this.#context.boundary.watch(
      ensureSubscription(this.#context, this.groupId, name)
        .then(
          () => this.#creations.delete(topicId),
          (error) => this.#creations.set(topicId, statusOf(error)),
        )
        .then(this.wake),
    );
    return null;
  }
}

function nameOf({ topicId, partition }: PartitionKey): string {
  return `${topicId}:${partition}`;
}
