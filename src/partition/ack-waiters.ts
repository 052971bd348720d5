/**
 * Produce requests that wait for their acknowledgement. A waiter succeeds only in the leader epoch
 * that appended its batch: a later leader may commit other records at the same offsets, and report
 * that in the very message that deposes this one. Runs on the shard thread.
 */
import type { LeaderEpoch, MonotonicMs, Offset } from '../base/units.js';
import type { Replica } from '../replication/replica.js';
import { type WaiterEnd, Waiters } from './waiters.js';

/** Waits until all below `target` is committed (-1) or locally durable (1). */
export type AwaitedAck = {
  readonly acks: -1 | 1;
  readonly target: Offset;
  readonly deadlineMs: MonotonicMs;
};

export class AckWaiters {
  readonly #replica: Pick<Replica, 'role' | 'leaderEpoch'>;
  readonly #committed = new Waiters();
  readonly #synced = new Waiters();
  /** The epoch in which all current waiters were added. */
  #leaderEpoch: LeaderEpoch = -1;

  constructor(replica: Pick<Replica, 'role' | 'leaderEpoch'>) {
    this.#replica = replica;
  }

  get size(): number {
    return this.#committed.size + this.#synced.size;
  }

  add({ acks, target, deadlineMs }: AwaitedAck, end: (how: WaiterEnd) => void): void {
    this.#failStale();
    this.#leaderEpoch = this.#replica.leaderEpoch;
    (acks === 1 ? this.#synced : this.#committed).add(target, deadlineMs, end);
  }

  committed(highWatermark: Offset): void {
    this.#failStale();
    this.#committed.advance(highWatermark);
  }

  synced(offset: Offset): void {
    this.#failStale();
    this.#synced.advance(offset);
  }

  expire(nowMs: MonotonicMs): void {
    this.#committed.expire(nowMs);
    this.#synced.expire(nowMs);
  }

  fail(): void {
    this.#committed.fail();
    this.#synced.fail();
  }

  #failStale(): void {
    const { role, leaderEpoch } = this.#replica;
    const isSame = role === 'leader' && leaderEpoch === this.#leaderEpoch;
    if (!isSame) this.fail();
  }
}
