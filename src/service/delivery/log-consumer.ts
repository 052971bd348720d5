/**
 * Pushes the committed records of one partition from an offset on, within a prefetch. It has no
 * subscription and stores nothing: settling a message only frees its credit.
 */
import { LograftError } from '../../base/errors.js';
import type { PartitionKey } from '../../base/partition-key.js';
import type { Offset, WallMs } from '../../base/units.js';
import type { TopicImage } from '../../control/image/image.js';
import type { Extent, FetchOutcome } from '../../partition/access.js';
import type { Backend } from '../backend.js';
import type { MessageRef } from '../queues/queue-types.js';
import { resolvePosition } from '../queues/start-offsets.js';
import { recordPages, type StoredRecord } from '../record-pages.js';
import { decodeStored, validBatches } from './body-reader.js';
import type { Delivery } from './delivery-types.js';
import { BACKOFF_MS_MAX, LEASE_BYTES_MAX, LEASE_COUNT_MAX, PREFETCH_MAX } from './limits.js';
import type { PushOptions } from './push-consumer.js';
import type { SessionService } from './subscriber.js';

/** How often a waiting consumer checks its topic, its permission and the leader. */
const CHECK_MS = 1_000;

/** An offset outside the log stands for the nearest end. */
export type LogStart =
  | 'earliest'
  | 'last-batch'
  | 'latest'
  | { readonly offset: Offset }
  | { readonly timestampMs: WallMs };

export type LogConsumerOptions = Pick<PushOptions, 'isCongested' | 'onMessages' | 'onClosed'> & {
  /** A batch cannot be read. Nothing more is delivered. */
  onError(error: unknown): void;
};

export class LogConsumer {
  readonly #backend: Backend;
  readonly #service: SessionService;
  readonly #topic: TopicImage;
  readonly #key: PartitionKey;
  readonly #options: LogConsumerOptions;
  #offset: Offset = 0;
  #prefetch = 0;
  #unsettledCount = 0;
  #isPaused = false;
  #isClosed = false;
  #onCredit = (): void => {};
  #endWait = (): void => {};

  constructor(
    backend: Backend,
    service: SessionService,
    topic: TopicImage,
    options: LogConsumerOptions,
  ) {
    this.#backend = backend;
    this.#service = service;
    this.#topic = topic;
    this.#key = { topicId: topic.topicId, partition: 0 };
    this.#options = options;
  }

  /** Delivers nothing before {@link setPrefetch}. @throws LograftError TIMED_OUT */
  async open(start: LogStart): Promise<void> {
    this.#offset = await this.#resolve(start);
    this.#service.boundary.watch(this.#run().catch(this.#options.onError));
  }

  setPrefetch(prefetch: number): void {
    this.#prefetch = Math.min(prefetch, PREFETCH_MAX);
    this.#onCredit();
  }

  pause(): void {
    this.#isPaused = true;
  }

  resume(): void {
    this.#isPaused = false;
    this.#onCredit();
  }

  /** Returns false, because there is nothing to commit. */
  settle(): boolean {
    this.#unsettledCount--;
    this.#onCredit();
    return false;
  }

  cancel(): Promise<void> {
    return this.close();
  }

  close(): Promise<void> {
    this.#isClosed = true;
    this.#endWait();
    return Promise.resolve();
  }

  async #resolve(start: LogStart): Promise<Offset> {
    if (start === 'last-batch') {
      const offset = Math.max(0, (await this.#resolve('latest')) - 1);
      const extent = await new Promise<Extent>((done) => {
        this.#backend.leader(this.#key).extent({ offset, endOffset: offset + 1 }, done);
      });
      return extent.error === null ? extent.firstOffset : offset;
    }
    if (typeof start === 'object' && 'offset' in start) {
      return Math.min(start.offset, await this.#resolve('latest'));
    }
    const [first] = await resolvePosition(this.#backend, this.#topic, start);
    return (first as MessageRef).offset;
  }

  async #run(): Promise<void> {
    while (await this.#awaitCredit()) {
      const leader = this.#backend.leader(this.#key);
      const offset = this.#offset;
      const maxBytes = Math.ceil(this.#service.quota.fetchBytesMax(LEASE_BYTES_MAX));
      const request = { offset, maxBytes, isFirst: true, currentLeaderEpoch: -1 };
      const outcome = await new Promise<FetchOutcome>((done) => {
        leader.fetch({ ...request, isReadCommitted: true }, done);
      });
      if (outcome.data !== null) await this.#deliverBatches(outcome);
      else if (offset < outcome.logStartOffset) this.#offset = outcome.logStartOffset;
      else if (outcome.error !== null) await this.#wait(BACKOFF_MS_MAX);
      else await this.#wait(CHECK_MS, (wake) => leader.onAdvance(offset, wake, false, true));
      // Local reads can complete at once, and must not starve the event loop.
      await new Promise<void>((resume) => this.#backend.clock.soon(resume));
    }
  }

  async #deliverBatches(outcome: FetchOutcome): Promise<void> {
    const bytes = validBatches(outcome);
    if (bytes.length === 0) {
      throw new LograftError('CORRUPT', `the batch at offset ${this.#offset} fails its checksum`);
    }
    for await (const page of recordPages(bytes, this.#offset, LEASE_COUNT_MAX, outcome.aborted)) {
      for (const left = [...page.records]; left.length > 0; ) {
        if (!(await this.#awaitCredit())) return;
        await this.#deliver(left.splice(0, this.#prefetch - this.#unsettledCount));
      }
      this.#offset = page.nextOffset;
    }
  }

  async #deliver(records: readonly StoredRecord[]): Promise<void> {
    const deliveries: Delivery[] = [];
    let bytes = 0;
    for (const stored of records) {
      const decoded = decodeStored(stored);
      const record = decoded instanceof Promise ? await decoded : decoded;
      deliveries.push({ partition: 0, record, attempt: 1, generation: 0, deadlineMs: null });
      bytes += stored.sizeBytes;
    }
    if (this.#isClosed) return;
    this.#unsettledCount += deliveries.length;
    this.#service.sent(this.#key.topicId, bytes, deliveries.length);
    this.#options.onMessages(deliveries);
  }

  /** False once the consumer is closed. */
  async #awaitCredit(): Promise<boolean> {
    const { access, quota } = this.#service;
    while (!this.#isClosed) {
      const isDeleted = !this.#backend.image().topicsById.has(this.#key.topicId);
      if (isDeleted || !access.allows('READ', 'TOPIC', this.#topic.name)) {
        this.#isClosed = true;
        this.#options.onClosed(isDeleted ? 'deleted' : 'not-authorized');
        break;
      }
      if (this.#options.isCongested?.()) this.pause();
      const throttleMs = quota.throttleMs('fetch');
      if (throttleMs === 0 && !this.#isPaused && this.#unsettledCount < this.#prefetch) return true;
      await this.#wait(Math.min(throttleMs || CHECK_MS, CHECK_MS), (wake) => {
        this.#onCredit = wake;
        return undefined;
      });
    }
    return false;
  }

  async #wait(msMax: number, watch?: (wake: () => void) => (() => void) | undefined) {
    const cancels: ((() => void) | undefined)[] = [];
    await new Promise<void>((wake) => {
      this.#endWait = wake;
      cancels.push(this.#backend.clock.wake(msMax, wake), watch?.(wake));
    });
    for (const cancel of cancels) cancel?.();
  }
}
