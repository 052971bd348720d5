/**
 * Pre-encoded requests, so that the load measures the broker and not the encoder. Only the
 * correlation id and partition are patched between sends. Values are random and incompressible.
 */
import { randomBytes } from 'node:crypto';
import { recordChecksum } from '../native/checksum.js';
import { decodeResponse, encodeRequestFrame } from '../protocol/kafka/frame.js';
import { fetchApi } from '../protocol/kafka/messages/fetch.js';
import { produceApi } from '../protocol/kafka/messages/produce.js';
import { CodecError } from '../protocol/kafka/reader.js';
import type { Api, DecodedFields, Fields } from '../protocol/kafka/schema.js';
import { BATCH_HEADER_BYTES, encodeBatch } from '../records/batch.js';
import { measureRecord, recordBytes } from '../records/record-writer.js';

/** The last versions without tagged fields. Both lograft and Apache Kafka support them. */
export const PRODUCE_VERSION = 8;
export const FETCH_VERSION = 11;

export const CLIENT_ID = 'lograft-bench';
/** Follows the length (4), API key (2) and version (2). */
const AT_CORRELATION_ID = 8;
/** Sentinel that locates the partition field. No earlier field can contain these bytes. */
const PARTITION_SENTINEL = 0x7ffefdfc;
const FETCH_WAIT_MS = 500;

/** An uncompressed batch of `count` records without keys. */
export function recordBatch(count: number, valueBytes: number): Buffer {
  const timestamp = Date.now();
  const records = Array.from({ length: count }, () => ({
    value: randomBytes(valueBytes),
    timestamp,
  }));
  return encodeBatch({ records }, recordChecksum);
}

/** Size of the batch that {@link recordBatch} would build. */
export function batchBytesOf(count: number, valueBytes: number): number {
  const value = Buffer.allocUnsafe(valueBytes);
  let bytes = BATCH_HEADER_BYTES;
  for (let i = 0; i < count; i++) bytes += recordBytes(measureRecord({ value }, i, -1));
  return bytes;
}

/** How many records make a batch of at most `batchBytes`; one, if none fits. */
export function recordsThatFit(batchBytes: number, valueBytes: number): number {
  const value = Buffer.allocUnsafe(valueBytes);
  let left = batchBytes - BATCH_HEADER_BYTES;
  let count = 0;
  for (;;) {
    left -= recordBytes(measureRecord({ value }, count, -1));
    if (left < 0) return Math.max(1, count);
    count += 1;
  }
}

/** A reusable Produce request for one partition. */
export class PreparedProduce {
  readonly #bytes: Buffer;
  readonly #atPartition: number;

  constructor(topic: string, batch: Buffer, timeoutMs: number, acks = -1) {
    const records = { bytes: batch, start: 0, length: batch.length };
    const topicData = [{ name: topic, partitionData: [{ index: PARTITION_SENTINEL, records }] }];
    this.#bytes = encodeRequestFrame(produceApi, {
      apiVersion: PRODUCE_VERSION,
      correlationId: 0,
      clientId: CLIENT_ID,
      body: { transactionalId: null, acks, timeoutMs, topicData },
    });
    const sentinel = Buffer.alloc(4);
    sentinel.writeInt32BE(PARTITION_SENTINEL);
    this.#atPartition = this.#bytes.indexOf(sentinel);
  }

  /** Patches the request in place. Do not call again until the response has arrived. */
  stamp(correlationId: number, partition: number): Buffer {
    this.#bytes.writeInt32BE(correlationId, AT_CORRELATION_ID);
    this.#bytes.writeInt32BE(partition, this.#atPartition);
    return this.#bytes;
  }
}

export function fetchFrame(
  topic: string,
  partition: number,
  fetchOffset: number,
  maxBytes: number,
  correlationId: number,
  isReadCommitted = false,
): Buffer {
  const partitions = [{ partition, fetchOffset, partitionMaxBytes: maxBytes }];
  return encodeRequestFrame(fetchApi, {
    apiVersion: FETCH_VERSION,
    correlationId,
    clientId: CLIENT_ID,
    body: {
      maxWaitMs: FETCH_WAIT_MS,
      minBytes: 1,
      isolationLevel: isReadCommitted ? 1 : 0,
      maxBytes,
      topics: [{ topic, partitions }],
      forgottenTopicsData: [],
    },
  });
}

export type Response<S extends Fields> = {
  readonly correlationId: number;
  readonly body: DecodedFields<S>;
};

/** Returns null if the response is malformed. */
export function readResponse<Q extends Fields, S extends Fields>(
  api: Api<Q, S>,
  apiVersion: number,
  bytes: Buffer,
  start: number,
  end: number,
): Response<S> | null {
  try {
    return decodeResponse(api, apiVersion, bytes, start, end);
  } catch (error) {
    if (error instanceof CodecError) return null;
    throw error;
  }
}
