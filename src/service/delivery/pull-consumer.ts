/** Takes single messages on request, without waiting. Its leases last until it closes. */
import type { Disposition, Leased, LeaseRequest } from '../../delivery/dispatcher-calls.js';
import { selectingOf, selectorFailure } from './consumer-selector.js';
import type { Delivery, DeliveryFailure, LeaseId, SettleResult } from './delivery-types.js';
import { OUTAGE_MS_MAX } from './limits.js';
import { NOTHING, PartitionLeases } from './partition-leases.js';
import type { Subscriber } from './subscriber.js';
import { dispatcherError } from './thread-delivery.js';
import { DELETED, RETURNED, unreadable } from './undelivered.js';

const REQUEST = { countMax: 1, bytesMax: Infinity, leaseMs: null, waitMs: 0 };

export class PullConsumer {
  readonly #subscriber: Subscriber;
  readonly #request: Omit<LeaseRequest, 'owner'>;
  readonly #onClosing: () => void;
  /** By partition. */
  readonly #leases = new Map<number, PartitionLeases>();

  constructor(subscriber: Subscriber, selector?: string) {
    this.#subscriber = subscriber;
    this.#onClosing = subscriber.boundary.hold(() => subscriber.boundary.watch(this.close()));
    this.#request = { ...REQUEST, ...selectingOf(selector) };
  }

  /**
   * Null if no partition has a message. One call at a time.
   * @throws AccessDenied, or LograftError NOT_FOUND, TIMED_OUT
   */
  async next(): Promise<Delivery | null> {
    const { backend, thread, quota } = this.#subscriber;
    while (quota.pauseMs('fetch') > 0) {
      await new Promise<void>((wake) => backend.clock.after(quota.pauseMs('fetch'), wake));
    }
    const count = this.#subscriber.partitionCount();
    if (count === 0) throw dispatcherError('UNKNOWN_SUBSCRIPTION');
    const first = thread.random.int(0, count);
    for (let i = 0; i < count; i++) {
      const delivery = await this.#take((first + i) % count);
      if (delivery !== null) return delivery;
    }
    return null;
  }

  /** Returns false, without calling `done`, if this consumer does not hold the lease. */
  settle(lease: LeaseId, disposition: Disposition, done?: (result: SettleResult) => void): boolean {
    const leases = this.#leases.get(lease.partition);
    if (!leases?.holds(lease.offset, lease.attempt, lease.generation)) return false;
    return leases.settle(lease.offset, 1, disposition, done);
  }

  /** For `service.atomic`. */
  leasesOf(partition: number): PartitionLeases | undefined {
    return this.#leases.get(partition);
  }

  /** Commits the earlier settlements and releases the other messages. */
  async close(): Promise<void> {
    this.#onClosing();
    const all = [...this.#leases.values()];
    await Promise.all(all.map((leases) => new Promise<void>((done) => leases.close(done))));
  }

  async #take(partition: number): Promise<Delivery | null> {
    const subscriber = this.#subscriber;
    const { clock } = subscriber.backend;
    const leases = this.#leases.get(partition) ?? new PartitionLeases(subscriber, partition);
    this.#leases.set(partition, leases);
    for (const endMs = clock.monotonicMs() + OUTAGE_MS_MAX; clock.monotonicMs() < endMs; ) {
      subscriber.requireAccess();
      const cancelTimer = clock.after(endMs - clock.monotonicMs(), () => leases.interrupt());
      const result = await new Promise<Leased | DeliveryFailure>((done) => {
        leases.lease(this.#request, done);
      });
      cancelTimer();
      if (result === 'UNKNOWN_SUBSCRIPTION') throw dispatcherError(result);
      if (typeof result === 'string' || result === NOTHING) continue;
      if (result.isSelectorFailed) throw selectorFailure();
      const [run] = result.runs;
      if (run === undefined) return null;
      const read = await subscriber.thread.bodies.readUntilError(leases.target, [run]);
      const { baseOffset, attempt, generation } = run;
      const [record] = read.records;
      if (record) {
        subscriber.sent(read.bytes, 1);
        return { partition, record, attempt, generation, deadlineMs: null };
      }
      if (read.error?.code === 'TIMED_OUT') leases.settle(baseOffset, 1, RETURNED);
      else leases.settle(baseOffset, 1, read.error === null ? DELETED : unreadable(read.error));
    }
    throw dispatcherError('UNAVAILABLE');
  }
}
