/**
 * Fast path for Produce. Consecutive requests on a connection usually differ only in four fields,
 * so one decoded request serves as a template for parsing the next and for building its response. A
 * request matches only if all other bytes are identical, and the response is byte for byte what the
 * general encoder would produce.
 *
 *     key, version | correlation id | client … topic | partition | length | records | tags
 *     as before    |                | as before      |           |        |         | as before
 *
 *     length | correlation id | … topic | partition | error 0 | base offset | time | log start | …
 */
import { assert } from '../../base/assert.js';
import { readUint32, writeInt64, writeUint32 } from '../../base/int64.js';
import type { Offset, WallMs } from '../../base/units.js';
import { encodeResponse } from './frame.js';
import { type ProduceRequest, produceApi } from './messages/produce.js';
import { varintBytes } from './writer.js';

/** The variable fields of a request. The batch is in [start, start + length). */
export type RepeatedBatch = {
  readonly correlationId: number;
  readonly partition: number;
  readonly start: number;
  readonly length: number;
};

/** The variable fields of a successful response. */
export type RepeatedAck = {
  readonly baseOffset: Offset;
  readonly logAppendTimeMs: WallMs | -1;
  readonly logStartOffset: Offset;
};

/** A request with a longer prefix is always decoded in full. */
const HEAD_BYTES_MAX = 512;
const TAIL_BYTES_MAX = 16;
/** Partition and length, or partition, a short length and three empty tag sections. */
const FIELDS_BYTES_MIN = 8;
const AT_CORRELATION_ID = 4;
const AT_CLIENT_ID = 8;
/** First version whose response has the log start offset. */
const LOG_START_FROM = 5;
/** Placeholder used to locate the base offset in a response. Its bytes are invalid in UTF-8. */
const PLACEHOLDER = 0x1f_fefd_fcfb_faf9;

export class RepeatedProduce {
  readonly apiVersion: number;
  readonly transactionalId: string | null;
  readonly acks: number;
  readonly timeoutMs: number;
  readonly topicName: string;
  /** The request bytes before the partition index. */
  readonly #head: Buffer;
  readonly #tail: Buffer;
  #response: Buffer | null = null;
  #atBaseOffset = 0;

  /** Builds a template from the request in [start, end). Null unless it has exactly one batch. */
  static of(
    bytes: Buffer,
    start: number,
    end: number,
    apiVersion: number,
    request: ProduceRequest,
  ): RepeatedProduce | null {
    const [topic] = request.topicData;
    const [data] = topic?.partitionData ?? [];
    const isSingle = request.topicData.length === 1 && topic?.partitionData.length === 1;
    if (!isSingle || data === undefined || data.records === null || request.acks === 0) return null;
    const { start: recordsStart, length } = data.records;
    const lengthBytes = isFlexible(apiVersion) ? varintBytes(length + 1) : 4;
    const headEnd = recordsStart - lengthBytes - 4;
    const tailStart = recordsStart + length;
    // The length varint may not be minimally encoded.
    if (headEnd < start || (readUint32(bytes, headEnd) | 0) !== data.index) return null;
    if (headEnd - start > HEAD_BYTES_MAX || end - tailStart > TAIL_BYTES_MAX) return null;
    const head = Buffer.from(bytes.subarray(start, headEnd));
    const tail = Buffer.from(bytes.subarray(tailStart, end));
    return new RepeatedProduce(apiVersion, request, topic.name, head, tail);
  }

  private constructor(
    apiVersion: number,
    { transactionalId, acks, timeoutMs }: ProduceRequest,
    topicName: string,
    head: Buffer,
    tail: Buffer,
  ) {
    this.apiVersion = apiVersion;
    this.transactionalId = transactionalId;
    this.acks = acks;
    this.timeoutMs = timeoutMs;
    this.topicName = topicName;
    this.#head = head;
    this.#tail = tail;
  }

  /** Returns the batch of the request in [start, end) if the request matches the template. */
  find(bytes: Buffer, start: number, end: number): RepeatedBatch | null {
    const head = this.#head;
    const tail = this.#tail;
    const partitionAt = start + head.length;
    if (partitionAt + FIELDS_BYTES_MIN > end) return null;
    if (readUint32(bytes, start) !== readUint32(head, 0)) return null;
    // For so few bytes, a loop is cheaper than the native call of Buffer.compare.
    for (let i = AT_CLIENT_ID; i < head.length; i++) if (bytes[start + i] !== head[i]) return null;
    const batch = this.#batchAt(bytes, start, partitionAt);
    const tailStart = batch.start + batch.length;
    if (batch.length < 0 || tailStart + tail.length !== end) return null;
    for (let i = 0; i < tail.length; i++) if (bytes[tailStart + i] !== tail[i]) return null;
    return batch;
  }

  /** Returns the success response frame. The buffer is valid until the next call. */
  acknowledge({ correlationId, partition }: RepeatedBatch, ack: RepeatedAck): Buffer {
    this.#response ??= this.#makeResponse();
    const bytes = this.#response;
    const at = this.#atBaseOffset;
    writeUint32(bytes, correlationId, AT_CORRELATION_ID);
    writeUint32(bytes, partition, at - 6);
    writeInt64(bytes, ack.baseOffset, at);
    writeInt64(bytes, ack.logAppendTimeMs, at + 8);
    if (this.apiVersion >= LOG_START_FROM) writeInt64(bytes, ack.logStartOffset, at + 16);
    return bytes;
  }

  #batchAt(bytes: Buffer, start: number, partitionAt: number): RepeatedBatch {
    const correlationId = readUint32(bytes, start + AT_CORRELATION_ID) | 0;
    const partition = readUint32(bytes, partitionAt) | 0;
    let at = partitionAt + 4;
    let length = readUint32(bytes, at) | 0;
    if (!isFlexible(this.apiVersion)) at += 4;
    else {
      // A compact length is encoded as length + 1. The caller detects a read past `end`.
      length = -1;
      for (let shift = 0; shift < 35; shift += 7) {
        const byte = bytes[at++] as number;
        length += (byte & 0x7f) * 2 ** shift;
        if (byte < 0x80) break;
      }
    }
    return { correlationId, partition, start: at, length };
  }

  #makeResponse(): Buffer {
    const outcome = { baseOffset: PLACEHOLDER, logAppendTimeMs: 0, logStartOffset: 0 };
    const partitionResponses = [{ index: 0, errorCode: 0, ...outcome }];
    const responses = [{ name: this.topicName, partitionResponses }];
    const { chunks } = encodeResponse(produceApi, this.apiVersion, 0, { responses });
    const placeholder = Buffer.alloc(8);
    writeInt64(placeholder, PLACEHOLDER, 0);
    const response = chunks[0] as Buffer;
    this.#atBaseOffset = response.indexOf(placeholder);
    assert(chunks.length === 1 && this.#atBaseOffset > 0, 'a Produce response is one buffer');
    return Buffer.from(response);
  }
}

function isFlexible(apiVersion: number): boolean {
  return apiVersion >= produceApi.flexibleFrom;
}
