/**
 * A REST Proxy v2 consumer instance: its subscription or manual assignment, and its positions.
 *
 * Its requests run one at a time. A position advances only over delivered records. Auto commit
 * covers only records delivered before the latest request, so a client crash loses no records.
 */
import {
  HTTP_CONSUMER_PARTITIONS_MAX,
  HTTP_CONSUMER_REQUESTS_MAX,
} from '../../../../base/limits.js';
import type { MonotonicMs } from '../../../../base/units.js';
import { identityOf } from '../../../../groups/offsets/topic-identity.js';
import type { Assignment } from '../../../../protocol/kafka/consumer-protocol.js';
import type { HttpContext } from '../context.js';
import { badRequest, Problem } from '../problem.js';
import { queryLeaderOffset } from '../read/leader-reads.js';
import { partitionOf, topicNamed } from '../topics.js';
import type { BodyText } from '../read/record-text.js';
import { bytesOf, consumedText } from './consumed.js';
import {
  type Committed,
  commitOffsets,
  committedOffsets,
  NO_MEMBER,
  positionsOf,
} from './group-offsets.js';
import { Membership } from './membership.js';
import { OffsetOrigins } from './offset-origins.js';
import {
  checkPartitions,
  isSameOwned,
  type Owned,
  ownedKey,
  type OwnedMap,
  ownedOf,
  type TopicPartition,
  type TopicPartitionOffset,
} from './owned.js';
import {
  findPositions,
  findRecords,
  type Found,
  type ReadOptions,
  watchForRecords,
} from './reader.js';
import { createSubscription, type Subscription, type SubscriptionRequest } from './subscription.js';
import { mustBeAllowed } from '../permissions.js';

export type ConsumerOptions = ReadOptions & {
  readonly instanceId: string;
  readonly clientHost: string;
  readonly isAutoCommit: boolean;
  /** The default timeout of a read. */
  readonly waitMs: number;
};

const AUTO_COMMIT_MS = 5_000;
/** Delay between a wake-up and the next read attempt. */
const PAUSE_MS = 20;
/** How long a request that needs an assignment waits for the group. */
const ASSIGNMENT_MS = 15_000;
/** A waiting read notices a re-created topic within this time. */
const TOPIC_CHECK_MS = 1_000;
const NOTHING: OwnedMap = new Map();

export class Consumer {
  readonly options: ConsumerOptions;
  /** That of the latest request, because ACLs can depend on the client's address. */
  #context: HttpContext;
  readonly #closed = new AbortController();
  readonly #origins = new OffsetOrigins();
  #membership: Membership | null = null;
  #subscription: Subscription | null = null;
  #isAssigned = false;
  /** Assigned by name, including partitions that do not exist at the moment. */
  #partitions: readonly TopicPartition[] = [];
  /** Null while there is no assignment. */
  #owned: OwnedMap | null = null;
  /** The assignment before the current rebalance. */
  #former: OwnedMap = NOTHING;
  #wakers = new Set<() => void>();
  #committedAtMs: MonotonicMs;
  #queue: Promise<unknown> = Promise.resolve();
  #waiting = 0;
  usedAtMs: MonotonicMs;

  constructor(context: HttpContext, options: ConsumerOptions) {
    this.#context = context;
    this.options = options;
    this.usedAtMs = context.clock.monotonicMs();
    this.#committedAtMs = this.usedAtMs;
  }

  /** Runs `work` after all earlier requests have completed. Throws Problem 429. */
  async enqueue<T>(work: () => Promise<T>, context = this.#context): Promise<T> {
    if (this.#waiting >= HTTP_CONSUMER_REQUESTS_MAX) {
      const text = `${this.#waiting} requests are already queued for this consumer`;
      throw new Problem(429, 'TOO_MANY_REQUESTS', text);
    }
    this.#waiting += 1;
    const before = this.#queue;
    const done = (async () => {
      await before;
      this.#context = context;
      return work();
    })();
    this.#queue = done.catch(() => {
      // The error reaches the caller through `done`.
    });
    try {
      return await done;
    } finally {
      this.#waiting -= 1;
      this.usedAtMs = this.#context.clock.monotonicMs();
    }
  }

  get isBusy(): boolean {
    return this.#waiting > 0;
  }

  get subscription(): readonly string[] {
    return this.#subscription?.topics ?? [];
  }

  get assignments(): TopicPartition[] {
    return [...this.#refreshOwned().values()].map(({ topic, partition }) => ({
      topic,
      partition,
    }));
  }

  async subscribe(request: SubscriptionRequest): Promise<void> {
    if (this.#isAssigned) throw conflict('it has manually assigned partitions');
    const subscription = await createSubscription(this.#context, request);
    await this.unsubscribe();
    if (this.#closed.signal.aborted) return;
    this.#subscription = subscription;
    const { groupId, instanceId: clientId, clientHost } = this.options;
    this.#membership = new Membership({
      context: this.#context,
      groupId,
      clientId,
      clientHost,
      subscription,
      onAssigned: (assignment, isNext) => this.#onAssigned(assignment, isNext),
      onRevoked: () => this.#onRevoked(),
    });
  }

  async unsubscribe(): Promise<void> {
    await this.#maybeCommit();
    const membership = this.#membership;
    this.#membership = null;
    this.#subscription = null;
    this.#isAssigned = false;
    this.#setOwned(null);
    this.#former = NOTHING;
    await membership?.leave();
  }

  async assign(partitions: readonly TopicPartition[]): Promise<void> {
    if (this.#subscription !== null) throw conflict('it is subscribed to topics');
    if (partitions.length > HTTP_CONSUMER_PARTITIONS_MAX) {
      throw badRequest(`more than ${HTTP_CONSUMER_PARTITIONS_MAX} partitions`);
    }
    checkPartitions(this.#context, 'READ', partitions);
    this.#isAssigned = true;
    this.#partitions = partitions;
    this.#setOwned(ownedOf(this.#context, partitions, this.#owned ?? NOTHING));
  }

  /** Returns JSON array elements. `gone` signals a client disconnect. Throws Problem. */
  async records(
    limits: { waitMs: number; bytesMax: number },
    gone: AbortSignal,
  ): Promise<BodyText[]> {
    const { clock, quota } = this.#context;
    const deadlineMs = clock.monotonicMs() + limits.waitMs;
    const bytesMax = quota.fetchBytesMax(limits.bytesMax);
    this.#markProcessed();
    if (clock.monotonicMs() - this.#committedAtMs >= AUTO_COMMIT_MS) {
      await this.#maybeCommit();
    }
    for (;;) {
      this.#mustRead();
      const owned = this.#refreshOwned();
      await findPositions(this.#context, owned, this.options);
      const found = await findRecords(this.#context, owned, this.options, bytesMax, gone);
      // Discard the records if the assignment changed during the read or the client disconnected.
      const isMine = owned === this.#owned && !gone.aborted;
      const taken = isMine ? this.#take(found, bytesMax) : [];
      quota.charge('fetch', sizeOfFirst(found, taken.length));
      const isOver = gone.aborted || this.#closed.signal.aborted;
      if (taken.length > 0 || isOver || clock.monotonicMs() >= deadlineMs) return taken;
      await this.#waitForChange(owned, deadlineMs, gone);
    }
  }

  /** Commits `offsets`, or the current positions if null. Throws Problem. */
  async commit(offsets: readonly TopicPartitionOffset[] | null): Promise<void> {
    if (offsets !== null) checkPartitions(this.#context, 'READ', offsets);
    const explicit = offsets?.map((one) => ({
      ...one,
      identity: this.#origins.get(one) ?? identityOf(topicNamed(this.#context, one.topic)),
    }));
    const all = explicit ?? positionsOf(this.#refreshOwned().values(), 'position');
    await commitOffsets(this.#context, this.options.groupId, this.#identity, all);
    this.#committedAtMs = this.#context.clock.monotonicMs();
  }

  /** The committed offsets of `partitions`, or of all assigned partitions if null. */
  async committed(partitions: readonly TopicPartition[] | null): Promise<Committed[]> {
    if (partitions !== null) checkPartitions(this.#context, 'DESCRIBE', partitions);
    const wanted = partitions ?? (await this.#assigned());
    return [...(await committedOffsets(this.#context, this.options.groupId, wanted)).values()];
  }

  async seek(offsets: readonly TopicPartitionOffset[]): Promise<void> {
    const assigned = await this.#assigned();
    const places = offsets.map((one) => ({ owned: ownedAmong(assigned, one), offset: one.offset }));
    for (const { owned, offset } of places) {
      owned.position = offset;
      this.#origins.record(owned);
    }
  }

  async seekTo(kind: 'earliest' | 'latest', partitions: readonly TopicPartition[]): Promise<void> {
    const { isReadCommitted } = this.options;
    checkPartitions(this.#context, 'DESCRIBE', partitions);
    const offsets: TopicPartitionOffset[] = [];
    for (const { topic, partition } of partitions) {
      const group = partitionOf(topicNamed(this.#context, topic), partition);
      const { offset } = await queryLeaderOffset(this.#context, group, { kind, isReadCommitted });
      offsets.push({ topic, partition, offset });
    }
    await this.seek(offsets);
  }

  /** `isExplicit`: the client deleted the instance, so all delivered records count as processed. */
  async close(isExplicit: boolean): Promise<void> {
    this.#closed.abort();
    this.#wake();
    if (isExplicit) this.#markProcessed();
    await this.unsubscribe();
  }

  get #identity() {
    return this.#membership?.identity ?? NO_MEMBER;
  }

  /** The topics that the client chose. Without permission for one of them, reads fail. */
  get #chosenTopics(): ReadonlySet<string> {
    return new Set(this.#subscription?.topics ?? this.#partitions.map(({ topic }) => topic));
  }

  #mustRead(): void {
    if (this.#membership === null && !this.#isAssigned) {
      throw new Problem(409, 'NOT_SUBSCRIBED', 'subscribe to topics or assign partitions first');
    }
    const { access } = this.#context;
    mustBeAllowed(access, 'READ', 'GROUP', this.options.groupId);
    for (const topic of this.#chosenTopics) mustBeAllowed(access, 'READ', 'TOPIC', topic);
    if (this.#membership?.failure) throw this.#membership.failure;
  }

  /**
   * Advances positions over the records that fit one response. Throws only for the first record.
   */
  #take(found: readonly Found[], bytesMax: number): BodyText[] {
    const texts: BodyText[] = [];
    let bytes = 0;
    for (const { owned, records, nextOffset } of found) {
      for (const record of records) {
        try {
          bytes += bytesOf(record);
          if (texts.length > 0 && bytes > bytesMax) return texts;
          texts.push(consumedText(this.options.format, owned, record));
        } catch (error) {
          if (texts.length === 0) throw error;
          return texts;
        }
        if (record === records[0]) this.#origins.record(owned);
        owned.position = record.offset + 1;
      }
      owned.position = nextOffset;
    }
    return texts;
  }

  /** Waits for new records, an assignment or ACL change, the deadline or a client disconnect. */
  #waitForChange(owned: OwnedMap, deadlineMs: MonotonicMs, gone: AbortSignal): Promise<void> {
    return new Promise((resolve) => {
      let isWoken = false;
      const end = (): void => {
        cancelTimer();
        this.#wakers.delete(wake);
        gone.removeEventListener('abort', end);
        watch.cancel();
        cancelAclWatch();
        resolve();
      };
      const wake = (): void => {
        if (isWoken) return;
        isWoken = true;
        // Avoids a busy loop: a leader that is stepping down wakes every waiter immediately.
        this.#context.clock.after(PAUSE_MS, end);
      };
      this.#wakers.add(wake);
      gone.addEventListener('abort', end);
      const watch = watchForRecords(this.#context, owned, this.options, wake);
      const cancelAclWatch = this.#context.access.watch(wake);
      const leftMs = Math.max(0, deadlineMs - this.#context.clock.monotonicMs());
      const waitMs = Math.min(leftMs, watch.withinMs, TOPIC_CHECK_MS);
      const cancelTimer = this.#context.clock.after(waitMs, end);
    });
  }

  #onAssigned(assignment: Assignment, isNext: boolean): void {
    this.#partitions = [...assignment].flatMap(([topic, numbers]) =>
      numbers.map((partition) => ({ topic, partition })),
    );
    this.#setOwned(ownedOf(this.#context, this.#partitions, isNext ? this.#former : NOTHING));
  }

  async #onRevoked(): Promise<void> {
    await this.#maybeCommit();
    this.#former = this.#owned ?? NOTHING;
    this.#setOwned(null);
  }

  /** Drops the partitions of deleted topics. Those of a re-created topic have no position yet. */
  #refreshOwned(): OwnedMap {
    if (this.#owned === null) return NOTHING;
    // The group may have assigned a forbidden topic, such as one that has just left the pattern.
    const chosen = this.#chosenTopics;
    const partitions = this.#partitions.filter(
      ({ topic }) => chosen.has(topic) || this.#context.access.allows('READ', 'TOPIC', topic),
    );
    const owned = ownedOf(this.#context, partitions, this.#owned);
    if (!isSameOwned(owned, this.#owned)) this.#setOwned(owned);
    return this.#owned;
  }

  #setOwned(owned: OwnedMap | null): void {
    this.#owned = owned;
    this.#wake();
  }

  #wake(): void {
    for (const wake of this.#wakers) wake();
  }

  /** A new request implies that the client has processed all delivered records. */
  #markProcessed(): void {
    for (const one of (this.#owned ?? NOTHING).values()) one.processed = one.position;
  }

  async #maybeCommit(): Promise<void> {
    const offsets = positionsOf(this.#refreshOwned().values(), 'processed');
    if (!this.options.isAutoCommit || offsets.length === 0) return;
    this.#committedAtMs = this.#context.clock.monotonicMs();
    try {
      await commitOffsets(this.#context, this.options.groupId, this.#identity, offsets);
    } catch (error) {
      // Auto commit is best effort. After a failure, the records may be delivered again.
      if (!(error instanceof Problem)) throw error;
    }
  }

  /** Returns the assignment, waiting for a rebalance if necessary. Throws Problem. */
  async #assigned(): Promise<readonly Owned[]> {
    const deadlineMs = this.#context.clock.monotonicMs() + ASSIGNMENT_MS;
    const gone = this.#closed.signal;
    for (;;) {
      this.#mustRead();
      if (this.#owned !== null) return [...this.#refreshOwned().values()];
      if (gone.aborted || this.#context.clock.monotonicMs() >= deadlineMs) {
        throw new Problem(503, 'REBALANCING', 'the group has not assigned partitions yet');
      }
      await this.#waitForChange(NOTHING, deadlineMs, gone);
    }
  }
}

/** The encoded size of the first `count` records. */
function sizeOfFirst(found: readonly Found[], count: number): number {
  const first = found.flatMap(({ records }) => records).slice(0, count);
  return first.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0);
}

function ownedAmong(assigned: readonly Owned[], wanted: TopicPartition): Owned {
  const key = ownedKey(wanted);
  const found = assigned.find((one) => ownedKey(one) === key);
  if (found !== undefined) return found;
  const text = `${wanted.topic}-${wanted.partition} is not assigned to this consumer`;
  throw new Problem(409, 'NOT_ASSIGNED', text);
}

function conflict(why: string): Problem {
  return new Problem(
    409,
    'SUBSCRIPTION_CONFLICT',
    `a consumer cannot both subscribe and assign: ${why}`,
  );
}
