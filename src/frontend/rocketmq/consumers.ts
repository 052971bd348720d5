/** The consumer groups of one connection: memberships, subscriptions and pending offset resets. */
import { systemClock } from '../../base/clock.js';
import type { MonotonicMs, Offset } from '../../base/units.js';
import type { ErrorBoundary } from '../../observability/error-boundary.js';
import { topicNameOf } from '../../service/access/rocketmq-names.js';
import type { GroupOffset, GroupQueue } from '../../groups/client/client-calls.js';
import type { Membership } from '../../service/client-groups/client-groups.js';
import type { ShardService } from '../../service/service.js';
import { NOTICE } from './codec/codes.js';
import type { Notify } from './codec/command.js';
import { invalid } from './codec/fields.js';
import type { ConsumerDetails, Subscription } from './subscription.js';

/** Clients send a heartbeat every 30 s, and commit the offsets of their queues every 5 s. */
const SILENCE_MS_MAX = 120_000;
const EXPIRY_INTERVAL_MS = 5_000;
const GROUPS_MAX = 1_000;
const CURSORS_MAX = 65_536;

type Member = {
  readonly clientId: string;
  readonly membership: Membership;
  details: ConsumerDetails;
  heardAtMs: MonotonicMs;
  isOrderly: boolean;
};

/**
 * A queue that the client consumes. After a reset, its next pull gets the new offset, and until it
 * continues from there its commits are out of date.
 */
export class Cursor {
  usedAtMs: MonotonicMs = 0;
  /** The previous response, if it reached the end of the queue with space left. */
  atEnd: { readonly offset: Offset; readonly count: number; readonly atMs: MonotonicMs } | null =
    null;
  /** Ends the long poll. */
  wake: () => void = () => {};
  #reset: { readonly offset: Offset; isAnnounced: boolean } | null = null;

  reset(offset: Offset): void {
    this.#reset = { offset, isAnnounced: false };
    this.wake();
  }

  /** The offset that a pull must redirect the client to, if any. */
  takeReset(): Offset | null {
    if (this.#reset?.isAnnounced === false) {
      this.#reset.isAnnounced = true;
      return this.#reset.offset;
    }
    this.#reset = null;
    return null;
  }

  /** The client has read the stored offset. */
  restart(): void {
    this.#reset = null;
  }

  get mayCommit(): boolean {
    return this.#reset === null;
  }
}

export class Consumers {
  readonly #notify: Notify;
  readonly #members = new Map<string, Member>();
  readonly #cursors = new Map<string, Cursor>();
  #expireAtMs: MonotonicMs = 0;
  #isClosed = false;
  readonly #boundary: ErrorBoundary;

  constructor(notify: Notify, boundary: ErrorBoundary) {
    this.#boundary = boundary;
    this.#notify = notify;
  }

  /** Resolves when the group knows the member. Throws LograftError or RemotingError. */
  heartbeat(service: ShardService, clientId: string, details: ConsumerDetails): Promise<void> {
    if (this.#isClosed) return Promise.resolve();
    const groupId = details.groupName;
    service.access.require('READ', 'GROUP', groupId);
    const topics = (details.subscriptionDataSet ?? []).flatMap((s) => topicNameOf(s.topic) ?? []);
    const heardAtMs = systemClock.monotonicMs();
    const known = this.#members.get(groupId);
    if (known?.clientId === clientId) {
      known.membership.update(topics, JSON.stringify(details));
      Object.assign(known, { details, heardAtMs });
      return known.membership.ready;
    }
    this.#boundary.watch(this.leave(groupId));
    if (this.#members.size >= GROUPS_MAX) throw invalid(`a client may join ${GROUPS_MAX} groups`);
    const membership = service.clientGroups.join(
      { groupId, clientId, topics, details: JSON.stringify(details) },
      {
        onMembersChanged: () =>
          this.#notify({ code: NOTICE.MEMBERS_CHANGED, fields: { consumerGroup: groupId } }),
        onReset: (offsets) => this.#reset(groupId, offsets),
      },
    );
    this.#members.set(groupId, { clientId, membership, details, heardAtMs, isOrderly: false });
    return membership.ready;
  }

  async leave(groupId: string): Promise<void> {
    const member = this.#members.get(groupId);
    this.#members.delete(groupId);
    await member?.membership.leave();
  }

  subscription(groupId: string, topic: string): Subscription | undefined {
    return this.#members.get(groupId)?.details.subscriptionDataSet?.find((s) => s.topic === topic);
  }

  /** Only orderly consumers lock queues. */
  markOrderly(groupId: string): void {
    const member = this.#members.get(groupId);
    if (member !== undefined) member.isOrderly = true;
  }

  isOrderly(groupId: string): boolean {
    return this.#members.get(groupId)?.isOrderly ?? false;
  }

  cursor(groupId: string, queue: GroupQueue): Cursor {
    const cursor = this.#cursors.get(keyOf(groupId, queue)) ?? new Cursor();
    const isTracked = this.#members.has(groupId) && this.#cursors.size < CURSORS_MAX;
    if (isTracked) this.#cursors.set(keyOf(groupId, queue), cursor);
    cursor.usedAtMs = systemClock.monotonicMs();
    return cursor;
  }

  expire(nowMs: MonotonicMs): void {
    if (nowMs < this.#expireAtMs) return;
    this.#expireAtMs = nowMs + EXPIRY_INTERVAL_MS;
    for (const [groupId, { heardAtMs }] of this.#members) {
      if (nowMs - heardAtMs > SILENCE_MS_MAX) this.#boundary.watch(this.leave(groupId));
    }
    for (const [key, { usedAtMs }] of this.#cursors) {
      if (nowMs - usedAtMs > SILENCE_MS_MAX) this.#cursors.delete(key);
    }
  }

  close(): void {
    this.#isClosed = true;
    for (const groupId of [...this.#members.keys()]) this.#boundary.watch(this.leave(groupId));
  }

  #reset(groupId: string, offsets: readonly GroupOffset[]): void {
    for (const each of offsets) this.#cursors.get(keyOf(groupId, each))?.reset(each.offset);
  }
}

function keyOf(groupId: string, { topic, partition }: GroupQueue): string {
  return `${partition} ${topic} ${groupId}`;
}
