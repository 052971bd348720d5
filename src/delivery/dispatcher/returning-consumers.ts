/**
 * The push consumers that have credit left, but are between two lease requests. The others wait for
 * them briefly, because priorities and round robin would otherwise depend on timing.
 */
import type { Deadline } from '../../base/deadlines.js';
import type { LeaseRequest, Turn } from '../dispatcher-calls.js';
import type { SubscriptionHost } from './subscription-host.js';

/** How long consumers of a lower and of the same priority wait. */
const LOWER_WAIT_MS = 500;
const EQUAL_WAIT_MS = 50;

export type ReadyConsumer = Turn & { readonly credit: number };

export class ReturningConsumers {
  readonly #host: SubscriptionHost;
  readonly #timer: Deadline;
  /** By consumer id, oldest first. */
  readonly #consumers = new Map<string, ReadyConsumer & { readonly leftAt: number }>();

  constructor(host: SubscriptionHost) {
    this.#host = host;
    this.#timer = host.deadlines.create(host.wake);
  }

  add({ owner, turn, countMax, selector }: LeaseRequest, leasedCount: number): void {
    // A consumer with a selector may not want what the others would wait to leave to it.
    if (turn === undefined || selector !== undefined || leasedCount >= countMax) return;
    this.#prune();
    const consumer = { ...turn, credit: countMax - leasedCount, leftAt: this.#host.now() };
    this.#consumers.set(owner.consumerId, consumer);
  }

  delete(consumerId: string): void {
    this.#consumers.delete(consumerId);
  }

  values(): Iterable<ReadyConsumer> {
    this.#prune();
    return this.#consumers.values();
  }

  /** Whether consumers of this priority have to wait. If so, the host is woken in time. */
  holdsBack(priority: number, isShareUneven: boolean): boolean {
    for (const other of this.#consumers.values()) {
      if (other.priority < priority || (other.priority === priority && !isShareUneven)) continue;
      const until = other.leftAt + (other.priority > priority ? LOWER_WAIT_MS : EQUAL_WAIT_MS);
      if (until <= this.#host.now()) continue;
      this.#host.deadlines.set(this.#timer, Math.min(until, this.#timer.at));
      return true;
    }
    return false;
  }

  close(): void {
    this.#host.deadlines.cancel(this.#timer);
  }

  #prune(): void {
    for (const [consumerId, { leftAt }] of this.#consumers) {
      if (this.#host.now() < leftAt + LOWER_WAIT_MS) return;
      this.#consumers.delete(consumerId);
    }
  }
}
