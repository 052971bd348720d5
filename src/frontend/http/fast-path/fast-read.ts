/**
 * Fast path for reading records as JSON from a partition that this shard leads. Native code encodes
 * the batches, so no record objects are created. A read at the log end long-polls. Compressed
 * batches, lost leadership and out-of-range offsets fall back to Fastify. Shard thread.
 */
import { HTTP_FAST_PATH_READ_BYTES_MAX } from '../../../base/limits.js';
import type { PartitionKey } from '../../../base/partition-key.js';
import type { MonotonicMs, Offset } from '../../../base/units.js';
import { onNewRecords, visibleEnd } from '../handlers/read/leader-reads.js';
import { SKIP_MS_MAX } from '../handlers/read/read.js';
import { filterBatches } from '../../../records/batch-filter.js';
import type { BatchRange, FetchOutcome } from '../handlers/read/stream.js';
import type { ShardHost } from '../../front-end.js';
import {
  takeText,
  encodeRecordsAsJson,
  type EncodedJson,
} from '../../../native/json-record-encoder.js';
import { HTTP_KINDS, type ShardCounters } from '../../../observability/shard-counters.js';
import { NDJSON_TYPE } from '../body/body.js';
import type { RequestHead } from './request-head.js';
import type { FastConnection } from './fast-connection.js';
import type { FastReadRequest } from './fast-request.js';
import type { ShardService } from '../../../service/service.js';

export type FastReadOptions = {
  readonly context: ShardService;
  readonly counters: ShardCounters;
  readonly connection: FastConnection;
  readonly group: PartitionKey;
  readonly head: RequestHead;
  readonly request: FastReadRequest;
  /** Called when the response is ready. */
  readonly onEnd: () => void;
  /** Called to fall back to Fastify, never before {@link FastRead.start} returns. */
  readonly onFallback: () => void;
  readonly readAt: ShardHost['readAt'];
};

/** The encoded records and the fetch that they came from. */
type Found = { readonly encoded: EncodedJson; readonly outcome: FetchOutcome };

const RECORDS = HTTP_KINDS.indexOf('records');
/** Enough for most requests. A larger read follows if it yields too few records. */
const FIRST_READ_BYTES = 64 << 10;
const JSON_CONTENT = 'application/json; charset=utf-8';
const NDJSON_CONTENT = `${NDJSON_TYPE}; charset=utf-8`;

/** Scratch buffers. All reads on the thread share them, because each use is synchronous. */
let batches: Buffer = Buffer.allocUnsafeSlow(FIRST_READ_BYTES);
let responseBuffer: Buffer = Buffer.allocUnsafeSlow(FIRST_READ_BYTES);

export class FastRead {
  readonly #options: FastReadOptions;
  readonly #startMs: MonotonicMs;
  readonly #deadlineMs: MonotonicMs;
  #from: Offset = 0;
  #isOver = false;
  #cancelWait: (() => void) | null = null;

  constructor(options: FastReadOptions) {
    this.#options = options;
    this.#startMs = options.connection.activeMs;
    this.#deadlineMs = this.#startMs + options.request.waitMs;
  }

  /** Returns false if Fastify must handle the request. */
  start(): boolean {
    const { offset, isReadCommitted } = this.#options.request;
    if (typeof offset === 'number') return this.#pollFrom(offset);
    let isStarted = false;
    let isTaken = true;
    // The callback is asynchronous if the leader must first confirm its leadership.
    this.#partition().offsetFor({ kind: offset, isReadCommitted }, -1, (found) => {
      if (this.#isOver) return;
      isTaken = found.error === null && this.#pollFrom(found.offset);
      if (isStarted && !isTaken) this.#fallBack();
    });
    isStarted = true;
    return isTaken;
  }

  /** A read sends its response in one piece, so there is nothing to resume. */
  pump(): void {}

  /** Called when the read completes or the client disconnects. */
  end(): void {
    this.#isOver = true;
    this.#cancelWait?.();
    this.#cancelWait = null;
  }

  #partition() {
    return this.#options.context.partition(this.#options.group);
  }

  #pollFrom(offset: Offset): boolean {
    this.#from = offset;
    return this.#poll();
  }

  #poll(): boolean {
    const { context, request } = this.#options;
    const found = this.#read();
    if (found === null) return false;
    const { records, nextOffset } = found.encoded;
    const end = visibleEnd(found.outcome, request.isReadCommitted);
    const isSkipping = this.#from < nextOffset && nextOffset < end;
    const deadlineMs = this.#deadlineMs + (isSkipping ? SKIP_MS_MAX : 0);
    this.#from = nextOffset;
    if (records > 0 || context.clock.monotonicMs() >= deadlineMs) this.#complete(found);
    // Skipping resumes in the next turn, so a long aborted transaction does not block the shard.
    else this.#await(isSkipping ? nextOffset : Math.max(end, nextOffset));
    return true;
  }

  /** Returns null if Fastify must handle the request. */
  #read(): Found | null {
    const first = this.#readBytes(FIRST_READ_BYTES);
    if (first === null || first.encoded.records === this.#options.request.max) return first;
    const range = rangeOf(first.outcome);
    const end = visibleEnd(first.outcome, this.#options.request.isReadCommitted);
    const isAll = range === null || range.nextOffset >= end;
    return isAll ? first : this.#readBytes(HTTP_FAST_PATH_READ_BYTES_MAX);
  }

  /** Returns null if the fetch fails or the native encoder cannot handle the batches. */
  #readBytes(maxBytes: number): Found | null {
    const outcome = this.#fetch(maxBytes);
    if (outcome === null) return null;
    const range = rangeOf(outcome);
    const encoded = range === null ? this.#nothing() : this.#encode(range, outcome);
    return encoded === null ? null : { encoded, outcome };
  }

  #nothing(): EncodedJson {
    return { records: 0, bytes: 0, nextOffset: this.#from };
  }

  /** Returns null if this node is not the leader or the offset is out of range. */
  #fetch(maxBytes: number): FetchOutcome | null {
    let found: FetchOutcome | null = null;
    const { isReadCommitted } = this.#options.request;
    const request = {
      offset: this.#from,
      maxBytes: this.#options.context.quota.fetchBytesMax(maxBytes),
      isFirst: true,
      currentLeaderEpoch: -1,
      isReadCommitted,
    };
    // The callback is synchronous on the shard that owns the partition.
    this.#partition().fetch(request, (outcome) => {
      found = outcome.error === null ? outcome : null;
    });
    return found;
  }

  #encode(range: BatchRange, { aborted }: FetchOutcome): EncodedJson | null {
    const { max, isLines } = this.#options.request;
    const request = { from: this.#from, max, isLines };
    const bytes = readRange(range, this.#options.readAt);
    if (bytes === null) return null;
    if (aborted === undefined) return encodeRecordsAsJson(bytes, 0, range.length, request);
    const kept = filterBatches(bytes.subarray(0, range.length), aborted);
    const encoded = kept && encodeRecordsAsJson(kept, 0, kept.length, request);
    if (encoded === null || encoded.records === max) return encoded;
    return { ...encoded, nextOffset: range.nextOffset };
  }

  #await(offset: Offset): void {
    const { clock } = this.#options.context;
    const { isReadCommitted } = this.#options.request;
    const wait = {
      partition: this.#partition(),
      clock,
      offset,
      isReadCommitted,
      deadlineMs: this.#deadlineMs,
    };
    this.#cancelWait = onNewRecords(wait, () => {
      this.#cancelWait = null;
      if (!this.#poll()) this.#fallBack();
    });
  }

  #fallBack(): void {
    this.end();
    this.#options.onFallback();
  }

  #complete({ encoded, outcome }: Found): void {
    const { context, counters, connection, group, head, request, onEnd } = this.#options;
    counters.observe('httpRequests', RECORDS, context.clock.monotonicMs() - this.#startMs);
    const bytes = rangeOf(outcome)?.length ?? 0;
    if (encoded.records > 0)
      context.sent(group.topicId, bytes, encoded.records, Math.min(bytes, encoded.bytes));
    const isLast = !head.isKeepAlive;
    const content = responseOf(encoded, outcome, request.isLines, isLast);
    this.end();
    onEnd();
    connection.responses.fill(connection.responses.reserve(), { content, isLast });
  }
}

/** The range's bytes start the returned buffer. Null if they are too many or unreadable. */
function readRange(range: BatchRange, readAt: ShardHost['readAt']): Uint8Array | null {
  const { length, readBuffered, fd, filePosition } = range;
  if (length > HTTP_FAST_PATH_READ_BYTES_MAX) return null;
  const bytes = readBuffered();
  if (bytes !== null) return bytes;
  if (batches.length < length) batches = Buffer.allocUnsafeSlow(HTTP_FAST_PATH_READ_BYTES_MAX);
  try {
    return readAt(fd, filePosition, batches, 0, length) < length ? null : batches;
  } catch (error) {
    // Fastify repeats the read, and reports the storage error.
    if ((error as NodeJS.ErrnoException).code === undefined) throw error;
    return null;
  }
}

function rangeOf({ data }: FetchOutcome): BatchRange | null {
  return data?.kind === 'range' ? data.range : null;
}

/** The returned buffer is valid until the next call. */
function responseOf(
  encoded: EncodedJson,
  outcome: FetchOutcome,
  isLines: boolean,
  isLast: boolean,
): Buffer {
  const { highWatermark, lastStableOffset, logStartOffset } = outcome;
  const { nextOffset } = encoded;
  const offsets =
    `"nextOffset":${nextOffset},"highWatermark":${highWatermark},` +
    `"logStartOffset":${logStartOffset}}`;
  const before = isLines ? '' : '{"records":[';
  const after = isLines ? '' : `],${offsets}`;
  const bodyBytes = before.length + encoded.bytes + after.length;
  const headText =
    `HTTP/1.1 200 OK\r\nlograft-next-offset: ${nextOffset}\r\n` +
    `lograft-high-watermark: ${highWatermark}\r\nlograft-log-start-offset: ${logStartOffset}\r\n` +
    `lograft-last-stable-offset: ${lastStableOffset}\r\n` +
    `content-type: ${isLines ? NDJSON_CONTENT : JSON_CONTENT}\r\n` +
    `${isLast ? 'connection: close\r\n' : ''}content-length: ${bodyBytes}\r\n\r\n${before}`;
  const size = headText.length + encoded.bytes + after.length;
  // An unusually large buffer is not retained.
  const isUsual = size <= HTTP_FAST_PATH_READ_BYTES_MAX;
  const into =
    size <= responseBuffer.length
      ? responseBuffer
      : Buffer.allocUnsafeSlow(isUsual ? 2 * size : size);
  if (isUsual) responseBuffer = into;
  into.write(headText, 0, 'latin1');
  if (encoded.bytes > 0) takeText(encoded, into, headText.length);
  into.write(after, size - after.length, 'latin1');
  return into.subarray(0, size);
}
