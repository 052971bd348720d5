/** A channel's delivery tags, and the messages that wait for an ack, a nack or a reject. */
import type { MonotonicMs, TopicId } from '../../../base/units.js';
import type { Disposition } from '../../../delivery/dispatcher-calls.js';
import { AmqpError } from '../../../protocol/amqp/amqp-error.js';
import {
  type Delivery,
  type LeaseId,
  leaseIdOf,
} from '../../../service/delivery/delivery-types.js';
import type { PullConsumer } from '../../../service/delivery/pull-consumer.js';
import { dispatcherError } from '../../../service/delivery/thread-delivery.js';
import { waitAtMost } from '../../../service/wait-at-most.js';
import type { Channel } from '../handler.js';
import { DeadLetterSources } from './dead-letter-sources.js';

export const ACK: Disposition = { kind: 'ack' };
export const REQUEUE: Disposition = { kind: 'release', delayMs: null, detail: null };
export const REJECT: Disposition = { kind: 'reject', detail: null };

/** RabbitMQ's default. */
const TIMEOUT_MS = 30 * 60_000;
/** A check visits every message, so checks are at least this far apart. */
const CHECK_MS_MIN = 100;

/** A consumer, or the gets from one queue. */
export type Holder = {
  readonly source: Pick<PullConsumer, 'settle' | 'close'>;
  readonly topicId: TopicId;
  readonly timeoutMs: number | undefined;
  unackedCount: number;
  /** The count has fallen to zero. */
  onEmpty(): void;
};

type Entry = { readonly holder: Holder; readonly lease: LeaseId; readonly dueAtMs: MonotonicMs };
type Deferred = { readonly tag: number; readonly entry: Entry; readonly disposition: Disposition };

export class Unacked {
  readonly #channel: Channel;
  /** In the order of their tags. */
  #entries = new Map<number, Entry>();
  /** Null outside tx mode. */
  #deferred: Deferred[] | null = null;
  #lastTag = 0;
  #uncommittedCount = 0;
  readonly #afterCommit: (() => void)[] = [];
  #checkAtMs = Infinity;
  #cancelCheck = (): void => {};

  constructor(channel: Channel) {
    this.#channel = channel;
  }

  /** For a message that needs no ack. */
  nextTag(): number {
    return ++this.#lastTag;
  }

  /** Returns the delivery tag. */
  add(holder: Holder, delivery: Delivery, nowMs: MonotonicMs): number {
    const dueAtMs = nowMs + (holder.timeoutMs ?? TIMEOUT_MS);
    holder.unackedCount++;
    this.#entries.set(this.nextTag(), { holder, lease: leaseIdOf(delivery), dueAtMs });
    if (dueAtMs < this.#checkAtMs) this.#checkAt(dueAtMs);
    return this.#lastTag;
  }

  /** For a get without an ack. Returns the delivery tag. */
  addAcked({ source }: Holder, delivery: Delivery): number {
    if (source.settle(leaseIdOf(delivery), ACK, this.#onCommitted)) this.#uncommittedCount++;
    return this.nextTag();
  }

  /** With `multiple`, tag 0 stands for all. Throws AmqpError. */
  settle(lastTag: number, multiple: boolean, disposition: Disposition): void {
    const last = this.#entries.get(lastTag);
    if (last === undefined && !(multiple && lastTag === 0)) {
      throw new AmqpError('PRECONDITION_FAILED', `unknown delivery tag ${lastTag}`);
    }
    if (last !== undefined && !multiple) return this.#remove(lastTag, last, disposition);
    for (const [tag, entry] of this.#entries) {
      this.#remove(tag, entry, disposition);
      if (tag === lastTag) return;
    }
  }

  /** Takes effect at once, even in a transaction. */
  requeueAll(): void {
    for (const entry of this.#entries.values()) this.#apply(entry, REQUEUE);
    this.#entries.clear();
  }

  selectTx(): void {
    this.#deferred ??= [];
  }

  commitTx(): Promise<void> {
    const deferred = this.#deferred?.splice(0) ?? [];
    for (const { entry, disposition } of deferred) this.#apply(entry, disposition);
    return this.afterSettled();
  }

  /** The messages are unacknowledged again, and are not requeued. */
  rollbackTx(): void {
    const restored = this.#deferred?.splice(0).map(({ tag, entry }) => [tag, entry] as const) ?? [];
    if (restored.length === 0) return;
    this.#entries = new Map([...restored, ...this.#entries].sort(([a], [b]) => a - b));
  }

  /** Waits for the commit of the settlements so far. @throws LograftError TIMED_OUT */
  async afterSettled(): Promise<void> {
    if (!(await this.#awaitCommits())) throw dispatcherError('INDEFINITE');
  }

  /** The holders release their messages as they close. */
  async close(): Promise<void> {
    this.#cancelCheck();
    await this.#awaitCommits();
  }

  #awaitCommits(): Promise<boolean> {
    if (this.#uncommittedCount === 0) return Promise.resolve(true);
    const committed = new Promise<void>((resolve) => this.#afterCommit.push(resolve));
    return waitAtMost(this.#channel.service.clock, committed);
  }

  #remove(tag: number, entry: Entry, disposition: Disposition): void {
    this.#entries.delete(tag);
    if (this.#deferred === null) this.#apply(entry, disposition);
    else this.#deferred.push({ tag, entry, disposition });
  }

  /** A lease that has ended is no error of the client: its queue is gone, or it is redelivered. */
  #apply({ holder, lease }: Entry, disposition: Disposition): void {
    if (holder.source.settle(lease, disposition, this.#onCommitted)) this.#uncommittedCount++;
    // A requeue may reach the delivery limit.
    if (disposition !== ACK) this.#channel.part(DeadLetterSources).add(holder.topicId);
    if (--holder.unackedCount === 0) holder.onEmpty();
  }

  readonly #onCommitted = (result: string): void => {
    if (result === 'NOT_AUTHORIZED') {
      const detail = 'the permission to read the queue has been revoked';
      this.#channel.fail(new AmqpError('ACCESS_REFUSED', detail));
    }
    if (--this.#uncommittedCount === 0) for (const done of this.#afterCommit.splice(0)) done();
  };

  #checkAt(atMs: MonotonicMs): void {
    const { clock } = this.#channel.service;
    const delayMs = Math.min(Math.max(atMs - clock.monotonicMs(), CHECK_MS_MIN), TIMEOUT_MS);
    this.#cancelCheck();
    this.#checkAtMs = atMs;
    this.#cancelCheck = clock.wake(delayMs, () => this.#checkTimeouts());
  }

  #checkTimeouts(): void {
    const channel = this.#channel;
    const all = [...this.#entries.values(), ...(this.#deferred ?? []).map(({ entry }) => entry)];
    this.#checkAtMs = Infinity;
    if (all.length === 0) return;
    const { dueAtMs, holder } = all.reduce((a, b) => (b.dueAtMs < a.dueAtMs ? b : a));
    if (dueAtMs > channel.service.clock.monotonicMs()) return this.#checkAt(dueAtMs);
    const detail =
      `delivery acknowledgement on channel ${channel.id} timed out. ` +
      `Timeout value used: ${holder.timeoutMs ?? TIMEOUT_MS} ms. ` +
      'Change it with x-consumer-timeout or a consumer-timeout policy';
    channel.fail(new AmqpError('PRECONDITION_FAILED', detail));
  }
}
