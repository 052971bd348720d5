/**
 * The idempotent producer through which a shard writes to partition leaders. It holds the producer
 * id, the memory budget and the retry timer; write-queue.ts has the rules for one partition. The
 * id is allocated on the first forwarded write. Shard thread.
 */
import type { TimerClock, CancelTimer } from '../../base/clock.js';
import { type PartitionKey, formatPartitionKey } from '../../base/partition-key.js';
import type { MonotonicMs } from '../../base/units.js';
import { type ProduceOptions, type ProduceOutcome, produceFailure } from '../access.js';
import { NO_PRODUCER_ID, WriteQueue, type WriteTransport } from './write-queue.js';

const RETRY_MS = 25;
/** Writes then proceed without idempotence, so that they do not depend on the controller. */
const PRODUCER_ID_WAIT_MS = 500;
const BUFFER_BYTES_MAX = 128 * 1024 * 1024;
/** Keeps one unavailable partition from using the whole buffer. */
const PARTITION_BYTES_MAX = BUFFER_BYTES_MAX / 2;
/** Charged per write, which also bounds their number. */
const WRITE_OVERHEAD_BYTES = 1024;

export type ForwardingProducerOptions = WriteTransport & {
  readonly clock: TimerClock;
  /** Yields null if the controller is unavailable. */
  readonly allocateProducerId: (done: (producerId: number | null) => void) => void;
};

type Entry = { readonly queue: WriteQueue; bytes: number };

export class ForwardingProducer {
  readonly #options: ForwardingProducerOptions;
  /** An idle entry stays, because its sequence numbers must not be reused. */
  readonly #partitions = new Map<string, Entry>();
  readonly #active = new Set<WriteQueue>();
  #bytes = 0;
  #producerId = NO_PRODUCER_ID;
  #isAllocating = false;
  #waitUntilMs: MonotonicMs | null = null;
  #cancelTimer: CancelTimer | null = null;
  #isClosed = false;

  constructor(options: ForwardingProducerOptions) {
    this.#options = options;
  }

  /**
   * Takes ownership of `batch`, a valid batch that this broker encoded without a producer id.
   * Retries until `timeoutMs` has passed. Only TIMED_OUT and LEADER_LOST are indefinite.
   */
  produce(
    key: PartitionKey,
    batch: Uint8Array,
    options: ProduceOptions,
    done: (outcome: ProduceOutcome) => void,
  ): void {
    if (this.#isClosed) return done(produceFailure('NOT_LEADER', 'the node is stopping'));
    const entry = this.#entryOf(key);
    if (this.#bytes >= BUFFER_BYTES_MAX || entry.bytes >= PARTITION_BYTES_MAX) {
      return done(produceFailure('NOT_LEADER', 'too many writes are waiting for the leader'));
    }
    const bytes = batch.length + WRITE_OVERHEAD_BYTES;
    this.#bytes += bytes;
    entry.bytes += bytes;
    this.#active.add(entry.queue);
    entry.queue.add(batch, options, (outcome) => {
      this.#bytes -= bytes;
      entry.bytes -= bytes;
      if (entry.bytes === 0) this.#active.delete(entry.queue);
      done(outcome);
    });
    this.#scheduleRetry();
  }

  /** Drops the state of deleted topics. Their pending writes still complete. */
  retain(exists: (key: PartitionKey) => boolean): void {
    for (const [name, { queue }] of this.#partitions) {
      if (!exists(queue.key)) this.#partitions.delete(name);
    }
  }

  close(): void {
    this.#isClosed = true;
    this.#cancelTimer?.();
  }

  #entryOf(key: PartitionKey): Entry {
    const name = formatPartitionKey(key);
    let entry = this.#partitions.get(name);
    if (entry === undefined) {
      const queue = new WriteQueue(key, this.#options, (exhausted) => this.#idOtherThan(exhausted));
      entry = { queue, bytes: 0 };
      this.#partitions.set(name, entry);
    }
    return entry;
  }

  #idOtherThan(exhausted: number): number | null {
    if (this.#producerId !== exhausted) return this.#producerId;
    const nowMs = this.#options.clock.monotonicMs();
    this.#waitUntilMs ??= nowMs + PRODUCER_ID_WAIT_MS;
    const isOverdue = nowMs >= this.#waitUntilMs;
    if (!this.#isAllocating) this.#allocate();
    return isOverdue ? NO_PRODUCER_ID : null;
  }

  #allocate(): void {
    this.#isAllocating = true;
    this.#options.allocateProducerId((producerId) => {
      this.#isAllocating = false;
      if (producerId === null || this.#isClosed) return;
      this.#producerId = producerId;
      this.#waitUntilMs = null;
      for (const queue of [...this.#active]) queue.retry();
    });
  }

  #scheduleRetry(): void {
    if (this.#active.size === 0) return;
    this.#cancelTimer ??= this.#options.clock.after(RETRY_MS, () => {
      this.#cancelTimer = null;
      for (const queue of [...this.#active]) queue.retry();
      this.#scheduleRetry();
    });
  }
}
