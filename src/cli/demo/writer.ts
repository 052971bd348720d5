/**
 * The demo's idempotent acks=all producer. Records each acknowledgement, and the longest pause
 * between acknowledgements per partition.
 */
import type { KafkaClient } from '../../client/client.js';
import { type BatchOutcome, Producer } from '../../client/producer.js';
import { type JournalEntry, valueOf } from './journal.js';

const TICK_MS = 5;
const RECORDS_PER_TICK = 4;
/** Unacknowledged records per partition. */
const WAITING_MAX = 400;
const REQUEST_TIMEOUT_MS = 1_500;
const DELIVERY_TIMEOUT_MS = 30_000;
const BATCH_BYTES_MAX = 128 * 1024;

type PartitionProgress = {
  nextNumber: number;
  waiting: number;
  lastAckAt: number;
  /** Longest time without an acknowledgement since it was last taken. */
  longestPauseMs: number;
  lastOffset: number;
};

export class DemoWriter {
  readonly journal: JournalEntry[] = [];
  /** Records whose delivery failed. They may or may not be in the log. */
  failed = 0;
  /** Batches acknowledged out of offset order. Must stay 0. */
  reordered = 0;
  readonly #producer: Producer;
  readonly #progress: PartitionProgress[];
  #timer: NodeJS.Timeout | null = null;

  constructor(client: KafkaClient, topic: string, partitions: number) {
    this.#progress = Array.from({ length: partitions }, () => ({
      nextNumber: 0,
      waiting: 0,
      lastAckAt: performance.now(),
      longestPauseMs: 0,
      lastOffset: -1,
    }));
    this.#producer = new Producer(client, {
      topic,
      acks: -1,
      deliveryTimeoutMs: DELIVERY_TIMEOUT_MS,
      requestTimeoutMs: REQUEST_TIMEOUT_MS,
      batchBytesMax: BATCH_BYTES_MAX,
      onOutcome: (outcome) => this.#onOutcome(outcome),
    });
  }

  start(): void {
    for (const progress of this.#progress) progress.lastAckAt = performance.now();
    this.#timer = setInterval(() => this.#tick(), TICK_MS);
  }

  /** Stops writing and waits for in-flight batches. */
  async stop(): Promise<void> {
    if (this.#timer !== null) clearInterval(this.#timer);
    await this.#producer.drained();
  }

  /** The partition's longest pause since the last call, including the current one. */
  takePauseMs(partition: number): number {
    const progress = this.#progress[partition] as PartitionProgress;
    const pauseMs = Math.max(progress.longestPauseMs, performance.now() - progress.lastAckAt);
    progress.longestPauseMs = 0;
    return pauseMs;
  }

  lastAckAt(partition: number): number {
    return (this.#progress[partition] as PartitionProgress).lastAckAt;
  }

  #tick(): void {
    for (const [partition, progress] of this.#progress.entries()) {
      for (let i = 0; i < RECORDS_PER_TICK && progress.waiting < WAITING_MAX; i++) {
        const value = valueOf(partition, progress.nextNumber);
        progress.nextNumber += 1;
        progress.waiting += 1;
        this.#producer.send(partition, { value, timestamp: Date.now() });
      }
    }
  }

  #onOutcome({ partition, records, baseOffset, error }: BatchOutcome): void {
    const progress = this.#progress[partition] as PartitionProgress;
    const firstNumber = progress.nextNumber - progress.waiting;
    progress.waiting -= records.length;
    if (error !== null) {
      this.failed += records.length;
      return;
    }
    const now = performance.now();
    progress.longestPauseMs = Math.max(progress.longestPauseMs, now - progress.lastAckAt);
    progress.lastAckAt = now;
    if (baseOffset !== -1) {
      if (baseOffset <= progress.lastOffset) this.reordered += 1;
      progress.lastOffset = baseOffset + records.length - 1;
    }
    for (let i = 0; i < records.length; i++) {
      const offset = baseOffset === -1 ? -1 : baseOffset + i;
      this.journal.push({ partition, offset, number: firstNumber + i });
    }
  }
}
