/**
 * Produces to one topic. Each partition has a queue (a lane) with one batch in flight, so retries
 * preserve order. With acks=all each lane is a separate idempotent producer, so retries do not
 * duplicate. Every record is reported in exactly one outcome.
 */
import { recordChecksum } from '../native/checksum.js';
import { ERROR } from '../protocol/kafka/errors.js';
import { initProducerIdApi } from '../protocol/kafka/messages/init-producer-id.js';
import { produceApi } from '../protocol/kafka/messages/produce.js';
import {
  BATCH_HEADER_BYTES,
  encodeBatch,
  type RecordInput,
  replaceBatchPayload,
} from '../records/batch.js';
import { type KafkaClient, retrying } from './client.js';
import { KafkaError, throwIfError } from './errors.js';

/** Estimated size of a record without its key and value. */
const RECORD_OVERHEAD_BYTES = 32;
const HEADER_OVERHEAD_BYTES = 4;

export type Acks = 0 | 1 | -1;

export type ProducerOptions = {
  readonly topic: string;
  readonly acks: Acks;
  /** A batch that is not acknowledged this long after its first attempt has failed. */
  readonly deliveryTimeoutMs: number;
  /** The broker's replication timeout. The client waits twice as long for the response. */
  readonly requestTimeoutMs: number;
  readonly batchBytesMax: number;
  /** Compression, numbered as in a batch's attributes. Default: none. */
  readonly codec?: number;
  /** Called once for every batch, in order for each partition. */
  readonly onOutcome: (outcome: BatchOutcome) => void;
};

export type BatchOutcome = {
  readonly partition: number;
  readonly records: readonly RecordInput[];
  /** Offset of the first record; -1 when it failed, or with acks=0. */
  readonly baseOffset: number;
  /** Null when acknowledged. */
  readonly error: Error | null;
  /** Whether a failed batch may be in the log nevertheless. */
  readonly isIndefinite: boolean;
};

type Lane = {
  readonly partition: number;
  readonly queue: RecordInput[];
  isSending: boolean;
  /** Null before first use, and after a failed batch has left the sequence number uncertain. */
  identity: { readonly producerId: number; readonly producerEpoch: number } | null;
  nextSequence: number;
};

export class Producer {
  readonly #client: KafkaClient;
  readonly #options: ProducerOptions;
  readonly #lanes = new Map<number, Lane>();
  #pendingBytes = 0;
  #waiting: { readonly belowBytes: number; readonly resolve: () => void }[] = [];

  constructor(client: KafkaClient, options: ProducerOptions) {
    this.#client = client;
    this.#options = options;
  }

  /** Queues a record. It is sent once its partition has no batch in flight. */
  send(partition: number, record: RecordInput): void {
    const lane = this.#lane(partition);
    lane.queue.push(record);
    this.#pendingBytes += recordBytes(record);
    if (!lane.isSending) this.#run(lane);
  }

  /** Resolves once fewer than `belowBytes` are queued or in flight. */
  async drained(belowBytes = 1): Promise<void> {
    if (this.#pendingBytes < belowBytes) return;
    await new Promise<void>((resolve) => this.#waiting.push({ belowBytes, resolve }));
  }

  #lane(partition: number): Lane {
    let lane = this.#lanes.get(partition);
    if (lane === undefined) {
      lane = { partition, queue: [], isSending: false, identity: null, nextSequence: 0 };
      this.#lanes.set(partition, lane);
    }
    return lane;
  }

  #run(lane: Lane): void {
    lane.isSending = true;
    // Deferred so that records queued synchronously share a batch.
    queueMicrotask(() => {
      this.#sendNext(lane).catch((error: unknown) => {
        // Delivery errors go to `onOutcome`, so this one was thrown by the callback itself.
        queueMicrotask(() => {
          throw error;
        });
      });
    });
  }

  async #sendNext(lane: Lane): Promise<void> {
    while (lane.queue.length > 0) {
      const records = takeBatch(lane.queue, this.#options.batchBytesMax);
      await this.#deliver(lane, records);
      this.#settle(records);
    }
    lane.isSending = false;
  }

  async #deliver(lane: Lane, records: readonly RecordInput[]): Promise<void> {
    const { partition } = lane;
    const deadline = performance.now() + this.#options.deliveryTimeoutMs;
    try {
      const baseOffset = await retrying(deadline, (n) => this.#attempt(lane, records, n > 0));
      lane.nextSequence += records.length;
      const outcome = { partition, records, baseOffset, error: null, isIndefinite: false };
      this.#options.onOutcome(outcome);
    } catch (error) {
      if (isTooLarge(error) && records.length > 1) {
        const half = records.length >> 1;
        await this.#deliver(lane, records.slice(0, half));
        return this.#deliver(lane, records.slice(half));
      }
      lane.identity = null;
      this.#options.onOutcome({
        partition,
        records,
        baseOffset: -1,
        error: error as Error,
        isIndefinite: !(error instanceof KafkaError) || error.info.outcome !== 'definite',
      });
    }
  }

  /** Sends the batch once and returns its base offset. */
  async #attempt(lane: Lane, records: readonly RecordInput[], isRetry: boolean): Promise<number> {
    const { topic, acks, requestTimeoutMs } = this.#options;
    if (isRetry) await this.#client.refresh([topic]);
    const isIdempotent = acks === -1;
    if (isIdempotent && lane.identity === null) await this.#identify(lane);
    const { producerId, producerEpoch } = lane.identity ?? { producerId: -1, producerEpoch: -1 };
    const baseSequence = isIdempotent ? lane.nextSequence : -1;
    const plain = encodeBatch({ records, producerId, producerEpoch, baseSequence }, recordChecksum);
    const batch = await compressBatch(plain, this.#options.codec ?? 0);
    const body = {
      acks,
      timeoutMs: requestTimeoutMs,
      topicData: [
        {
          name: topic,
          partitionData: [
            { index: lane.partition, records: { bytes: batch, start: 0, length: batch.length } },
          ],
        },
      ],
    };
    if (acks === 0) {
      await this.#client.toLeader(topic, lane.partition, (c) => c.post(produceApi, body));
      return -1;
    }
    const response = await this.#client.toLeader(topic, lane.partition, (connection) =>
      connection.request(produceApi, body, 2 * requestTimeoutMs),
    );
    const result = response.responses[0]?.partitionResponses[0];
    const errorCode = result?.errorCode ?? ERROR.UNKNOWN_SERVER_ERROR;
    if (isIdempotent && errorCode === ERROR.DUPLICATE_SEQUENCE_NUMBER) return -1;
    throwIfError(errorCode, `${topic}-${lane.partition}`, result?.errorMessage);
    return result?.baseOffset ?? -1;
  }

  async #identify(lane: Lane): Promise<void> {
    const body = await this.#client.any(initProducerIdApi, {
      transactionalId: null,
      transactionTimeoutMs: 0,
    });
    throwIfError(body.errorCode, 'producer id');
    lane.identity = { producerId: body.producerId, producerEpoch: body.producerEpoch };
    lane.nextSequence = 0;
  }

  #settle(records: readonly RecordInput[]): void {
    for (const record of records) this.#pendingBytes -= recordBytes(record);
    const ready = this.#waiting.filter((w) => this.#pendingBytes < w.belowBytes);
    this.#waiting = this.#waiting.filter((w) => this.#pendingBytes >= w.belowBytes);
    for (const { resolve } of ready) resolve();
  }
}

/** Estimated record size, used for batch and buffer limits. */
export function recordBytes(record: RecordInput): number {
  let bytes = RECORD_OVERHEAD_BYTES + (record.key?.length ?? 0) + (record.value?.length ?? 0);
  for (const { key, value } of record.headers ?? []) {
    bytes += HEADER_OVERHEAD_BYTES + key.length + (value?.length ?? 0);
  }
  return bytes;
}

async function compressBatch(batch: Buffer, codec: number): Promise<Buffer> {
  if (codec === 0) return batch;
  // The codecs load native addons, which most runs do not need.
  const { compress } = await import('../pool/compressors.js');
  const payload = await compress(codec, batch.subarray(BATCH_HEADER_BYTES));
  return replaceBatchPayload(batch, codec, payload, recordChecksum);
}

function takeBatch(queue: RecordInput[], bytesMax: number): RecordInput[] {
  let bytes = 0;
  let count = 0;
  while (count < queue.length) {
    bytes += recordBytes(queue[count] as RecordInput);
    if (count > 0 && bytes > bytesMax) break;
    count += 1;
  }
  return queue.splice(0, count);
}

function isTooLarge(error: unknown): boolean {
  return error instanceof KafkaError && error.info.name === 'MESSAGE_TOO_LARGE';
}
