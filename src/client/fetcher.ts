/**
 * Consumes partitions of one topic, with one long poll in flight per leader. Each record is
 * delivered once and in offset order, including across failovers.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { LograftError } from '../base/errors.js';
import { ERROR } from '../protocol/kafka/errors.js';
import { fetchApi } from '../protocol/kafka/messages/fetch.js';
import type { RecordsView } from '../protocol/kafka/schema.js';
import { BATCH_HEADER_BYTES, nextOffsetOf, readBatchHeader } from '../records/batch.js';
import { BatchFilter } from '../records/batch-filter.js';
import type { LogRecord } from '../records/records.js';
import { readBatch } from './batch-reader.js';
import type { KafkaClient } from './client.js';
import { isRetriable, throwIfError } from './errors.js';
import { listOffsets } from './offsets.js';
import { recordBytes } from './producer.js';

const POLL_MS = 500;
const RETRY_FIRST_MS = 10;
const PARTITION_BYTES_MAX = 1024 * 1024;
const RESPONSE_BYTES_MAX = 16 * 1024 * 1024;
const UNFLUSHED_BYTES_MAX = 256 * 1024;
/** The fetcher fails after this long without a successful response. */
const RETRY_TIMEOUT_MS = 30_000;

/** Returning `false` stops the fetcher and discards the rest of the response. */
export type Deliver = (partition: number, record: LogRecord) => boolean;

export type FetcherEvents = {
  readonly deliver: Deliver;
  /** Called after a bounded amount of records. Nothing is delivered until it resolves. */
  readonly flush: () => Promise<void> | void;
  /** Records were removed by retention before they were read. */
  readonly onSkip: (partition: number, from: number, to: number) => void;
};

type Round = { isOver: boolean };

export class Fetcher {
  readonly #client: KafkaClient;
  readonly #topic: string;
  readonly #events: FetcherEvents;
  readonly #isReadCommitted: boolean;
  /** Partition → next offset to read. */
  readonly positions: Map<number, number>;
  /** Partition → offset to stop at; a partition without one is read for ever. */
  readonly #ends: ReadonlyMap<number, number>;
  /** Responses from several leaders are delivered one after another. */
  #delivery: Promise<unknown> = Promise.resolve();
  #unflushedBytes = 0;
  #isStopped = false;
  #round: Round = { isOver: false };

  constructor(
    client: KafkaClient,
    topic: string,
    positions: ReadonlyMap<number, number>,
    ends: ReadonlyMap<number, number>,
    events: FetcherEvents,
    isReadCommitted = true,
  ) {
    this.#client = client;
    this.#topic = topic;
    this.positions = new Map(positions);
    this.#ends = ends;
    this.#events = events;
    this.#isReadCommitted = isReadCommitted;
  }

  /** Resolves when stopped, or when every partition has reached its end. */
  async run(): Promise<void> {
    let failures = 0;
    let lastSuccessMs = performance.now();
    while (!this.#isStopped && this.#unfinished().length > 0) {
      try {
        if (failures > 0) await this.#client.refresh([this.#topic]);
        await this.#readRound(() => {
          failures = 0;
          lastSuccessMs = performance.now();
        });
      } catch (error) {
        if (!isRetriable(error) || performance.now() - lastSuccessMs > RETRY_TIMEOUT_MS)
          throw error;
        failures += 1;
        await sleep(Math.min(RETRY_FIRST_MS * 2 ** failures, POLL_MS));
      }
    }
  }

  stop(): void {
    this.#isStopped = true;
    this.#round.isOver = true;
  }

  #unfinished(): number[] {
    return [...this.positions]
      .filter(([partition, next]) => next < (this.#ends.get(partition) ?? Infinity))
      .map(([partition]) => partition);
  }

  /** Fetches from the current leaders until one fails or all partitions reach their end. */
  async #readRound(onSuccess: () => void): Promise<void> {
    const round: Round = { isOver: this.#isStopped };
    this.#round = round;
    const byLeader = new Map<number, number[]>();
    for (const partition of this.#unfinished()) {
      const leader = await this.#client.leaderOf(this.#topic, partition);
      byLeader.set(leader, [...(byLeader.get(leader) ?? []), partition]);
    }
    const loops = [...byLeader].map(async ([leader, partitions]) => {
      try {
        await this.#readFrom(leader, partitions, round, onSuccess);
      } finally {
        // Stop the other loops after their current poll, so that metadata can be refreshed.
        if (this.#unfinished().some((partition) => partitions.includes(partition))) {
          round.isOver = true;
        }
      }
    });
    const outcomes = await Promise.allSettled(loops);
    const failed = outcomes.filter((o) => o.status === 'rejected').map((o) => o.reason as unknown);
    const final = failed.find((error) => !isRetriable(error)) ?? failed[0];
    if (final !== undefined) throw final;
  }

  async #readFrom(
    leader: number,
    partitions: readonly number[],
    round: Round,
    onSuccess: () => void,
  ): Promise<void> {
    let first = 0;
    while (!round.isOver) {
      const wanted = partitions.filter((p) => this.#unfinished().includes(p));
      if (wanted.length === 0) return;
      // Brokers fill the response in request order, so rotate to avoid starvation.
      first = (first + 1) % wanted.length;
      const rotated = [...wanted.slice(first), ...wanted.slice(0, first)];
      const { topicId } = await this.#client.topic(this.#topic);
      const body = await this.#client.toLeader(this.#topic, rotated[0] as number, (connection) =>
        connection.request(fetchApi, this.#request(topicId, rotated)),
      );
      throwIfError(body.errorCode, `fetch from node ${leader}`);
      for (const result of body.responses[0]?.partitions ?? []) {
        const partition = result.partitionIndex;
        if (result.errorCode === ERROR.OFFSET_OUT_OF_RANGE) {
          await this.#reposition(partition);
          continue;
        }
        throwIfError(result.errorCode, `${this.#topic}-${partition}`);
        onSuccess();
        const { records } = result;
        if (records === null) continue;
        const filter = new BatchFilter(result.abortedTransactions);
        const delivery = this.#delivery.then(() => this.#deliverAll(partition, records, filter));
        this.#delivery = Promise.allSettled([delivery]);
        await delivery;
      }
    }
  }

  #request(topicId: string, partitions: readonly number[]) {
    return {
      maxWaitMs: POLL_MS,
      minBytes: 1,
      isolationLevel: this.#isReadCommitted ? 1 : 0,
      maxBytes: RESPONSE_BYTES_MAX,
      topics: [
        {
          topic: this.#topic,
          topicId,
          partitions: partitions.map((partition) => ({
            partition,
            fetchOffset: this.positions.get(partition) as number,
            partitionMaxBytes: PARTITION_BYTES_MAX,
          })),
        },
      ],
    };
  }

  /** The last batch may be cut short, and is fetched again. */
  async #deliverAll(partition: number, view: RecordsView, filter: BatchFilter): Promise<void> {
    const end = view.start + view.length;
    const from = this.positions.get(partition);
    try {
      for (let at = view.start; at + BATCH_HEADER_BYTES <= end; ) {
        const header = readBatchHeader(view.bytes, at);
        if (header.sizeBytes < BATCH_HEADER_BYTES || at + header.sizeBytes > end) break;
        const batch = view.bytes.subarray(at, at + header.sizeBytes);
        if (filter.accepts(header) && !(await this.#deliverBatch(partition, batch))) break;
        const next = nextOffsetOf(header);
        if (next > (this.positions.get(partition) as number)) this.positions.set(partition, next);
        at += header.sizeBytes;
      }
    } finally {
      // Also after skipped batches alone, so that a group commits the position behind them.
      if (this.positions.get(partition) !== from) await this.#flush();
    }
  }

  /** Returns false if reading ended inside the batch. */
  async #deliverBatch(partition: number, batch: Uint8Array): Promise<boolean> {
    const endOffset = this.#ends.get(partition) ?? Infinity;
    for await (const records of readBatch(batch)) {
      for (const record of records) {
        if (this.#isStopped) return false;
        // A batch is served whole, even when the position lies in its middle.
        if (record.offset < (this.positions.get(partition) as number)) continue;
        if (record.offset >= endOffset) {
          this.positions.set(partition, record.offset);
          return false;
        }
        this.positions.set(partition, record.offset + 1);
        if (!this.#events.deliver(partition, record)) this.stop();
        this.#unflushedBytes += recordBytes(record);
        if (this.#unflushedBytes >= UNFLUSHED_BYTES_MAX) await this.#flush();
      }
    }
    return true;
  }

  async #flush(): Promise<void> {
    this.#unflushedBytes = 0;
    await this.#events.flush();
  }

  async #reposition(partition: number): Promise<void> {
    const deadline = performance.now() + RETRY_TIMEOUT_MS;
    const from = this.positions.get(partition) as number;
    const list = (at: 'earliest' | 'latest') =>
      listOffsets(this.#client, this.#topic, [partition], at, deadline);
    const start = (await list('earliest')).get(partition) as number;
    if (from < start) {
      this.#events.onSkip(partition, from, start);
      this.positions.set(partition, start);
      return;
    }
    const end = (await list('latest')).get(partition) as number;
    throw new LograftError(
      'INVALID_REQUEST',
      `${this.#topic}-${partition} has no offset ${from}: its records are [${start}, ${end})`,
    );
  }
}
