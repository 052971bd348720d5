/**
 * Holds a write that would open a transaction until the coordinator confirms that the partition is
 * part of it (KIP-890). Otherwise a late write would open a transaction that no marker ends. A
 * producer's writes leave in order, and each completes exactly once. Runs on the shard thread.
 */
import type { CancelTimer, Clock } from '../../base/clock.js';
import type { TransactionCheck, TransactionMarker, TransactionVerifier } from '../access.js';
import { type Rejection, retriable } from '../incoming-batch.js';
import { Waiters } from '../waiters.js';

/** Per shard. The write that crosses the limit is still taken, so any batch size fits. */
const HELD_BYTES_MAX = 64 << 20;
/** Charged for each write on top of its size, which bounds the number of tiny ones. */
const ENTRY_BYTES = 1_024;

/** Shared by the partitions of a shard. */
export class VerificationContext {
  /** Without it, no transaction can be opened. */
  readonly verify: TransactionVerifier | undefined;
  heldBytes = 0;
  readonly clock: Clock;
  /** Kept here, because a quiescent partition gets no ticks. */
  readonly #timeouts = new Waiters();

  constructor(clock: Clock, verify?: TransactionVerifier) {
    this.clock = clock;
    this.verify = verify;
  }

  after(ms: number, run: () => void): CancelTimer {
    return this.#timeouts.add(0, this.clock.monotonicMs() + ms, run);
  }

  tick(): void {
    if (this.#timeouts.size > 0) this.#timeouts.expire(this.clock.monotonicMs());
  }
}

export type HeldWrite = {
  readonly check: TransactionCheck;
  readonly sizeBytes: number;
  /** Called when the write reaches the front, because an earlier one may have opened it. */
  readonly opensTransaction: () => boolean;
  /** Without a refusal, the write may be appended during this call, and no later. */
  readonly done: (refusal: Rejection | null) => void;
};

/** The writes of one producer. The first one is being verified. */
type Pending = {
  readonly writes: HeldWrite[];
  readonly cancelTimer: CancelTimer;
  /** A marker may have ended the transaction that the coordinator's response is about. */
  isStale: boolean;
};

export class VerificationQueue {
  readonly #context: VerificationContext;
  readonly #pending = new Map<number, Pending>();

  constructor(context: VerificationContext) {
    this.#context = context;
  }

  has(producerId: number): boolean {
    return this.#pending.has(producerId);
  }

  add(write: HeldWrite): void {
    const context = this.#context;
    const { producerId, timeoutMs } = write.check;
    const earlier = this.#pending.get(producerId);
    if (earlier === undefined && !write.opensTransaction()) return write.done(null);
    if (context.heldBytes >= HELD_BYTES_MAX) {
      return write.done(
        retriable(`over ${HELD_BYTES_MAX} bytes wait for transaction coordinators`),
      );
    }
    context.heldBytes += write.sizeBytes + ENTRY_BYTES;
    if (earlier !== undefined) return void earlier.writes.push(write);
    const cancelTimer = context.after(timeoutMs, () => {
      this.#refuse(producerId, retriable('the transaction coordinator did not respond'));
    });
    const pending = { writes: [write], cancelTimer, isStale: false };
    this.#pending.set(producerId, pending);
    this.#verify(write.check, pending);
  }

  markerAppended({ producerId, producerEpoch, isEpochBumped }: TransactionMarker): void {
    const pending = this.#pending.get(producerId);
    if (pending === undefined) return;
    // A marker that bumps to the write's epoch ends the transaction before it.
    const isPrevious = isEpochBumped && producerEpoch === pending.writes[0]?.check.producerEpoch;
    if (!isPrevious) pending.isStale = true;
  }

  /** Call when leadership changes, because another leader may append markers. */
  refuseAll(): void {
    for (const producerId of [...this.#pending.keys()]) {
      this.#refuse(producerId, { error: 'NOT_LEADER', message: 'the leader has changed' });
    }
  }

  #verify(check: TransactionCheck, pending: Pending): void {
    const { producerId } = check;
    const { verify } = this.#context;
    if (verify === undefined) {
      const message = 'there is no transaction coordinator';
      return this.#refuse(producerId, { error: 'INVALID_TXN_STATE', message });
    }
    pending.isStale = false;
    verify(check, (refusal) => {
      if (this.#pending.get(producerId) !== pending) return;
      if (refusal === null && pending.isStale) return this.#verify(check, pending);
      const [first, ...rest] = this.#take(producerId);
      first?.done(refusal);
      for (const write of rest) {
        const isRefused = refusal !== null && write.check.producerEpoch === check.producerEpoch;
        if (isRefused) write.done(refusal);
        else this.add(write);
      }
    });
  }

  #refuse(producerId: number, refusal: Rejection): void {
    for (const write of this.#take(producerId)) write.done(refusal);
  }

  #take(producerId: number): readonly HeldWrite[] {
    const pending = this.#pending.get(producerId);
    if (pending === undefined) return [];
    this.#pending.delete(producerId);
    pending.cancelTimer();
    for (const { sizeBytes } of pending.writes) this.#context.heldBytes -= sizeBytes + ENTRY_BYTES;
    return pending.writes;
  }
}
