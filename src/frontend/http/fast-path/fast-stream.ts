/**
 * Fast path for the raw stream of a partition that this shard leads. File ranges are sent with
 * sendfile, without a copy in user space. Enough ranges are queued to keep the socket busy; each
 * holds a file descriptor but no buffer. Shard thread.
 *
 *     start ──▶ headers ──▶ ranges, refilled on drain ──▶ end of the extent ──▶ done
 *                             ▲                                 │ follow=true
 *                             └────── wait for new records ◀────┘
 */
import { HTTP_STREAM_AHEAD_BYTES } from '../../../base/limits.js';
import type { PartitionKey } from '../../../base/partition-key.js';
import type { MonotonicMs, Offset } from '../../../base/units.js';
import { onNewRecords } from '../handlers/read/leader-reads.js';
import { outOfRange, partitionProblem, Problem } from '../handlers/problem.js';
import { type Extent, fingerprintAt } from '../handlers/read/stream.js';
import { HTTP_KINDS, type ShardCounters } from '../../../observability/shard-counters.js';
import type { RequestHead } from './request-head.js';
import { type ByteRange, streamHeaders } from '../stream-range.js';
import { earlierEndOf, etagOf, selectBytes, type StreamSelection } from '../stream-resume.js';
import type { FastConnection } from './fast-connection.js';
import { problemBytes } from './fast-produce.js';
import type { FastStreamRequest } from './fast-request.js';
import type { ShardService } from '../../../service/service.js';

export type FastStreamOptions = {
  readonly context: ShardService;
  readonly counters: ShardCounters;
  readonly connection: FastConnection;
  readonly group: PartitionKey;
  readonly head: RequestHead;
  readonly request: FastStreamRequest;
  /** Called when the stream ends, just before its last bytes are written. */
  readonly onEnd: () => void;
};

const STREAM = HTTP_KINDS.indexOf('stream');
/** Small enough that several ranges fit in HTTP_STREAM_AHEAD_BYTES. */
const RANGE_BYTES_MAX = 4 << 20;

export class FastStream {
  readonly #options: FastStreamOptions;
  readonly #slot: number;
  readonly #startMs: MonotonicMs;
  /** The part of the extent to send. */
  #range: ByteRange = { start: 0, end: Infinity };
  /** The offset of the next batch. `#at` is its byte position in the extent. */
  #offset: Offset = 0;
  #at = 0;
  /** What the headers have promised. Null when following. */
  #extent: Extent | null = null;
  #isOver = false;
  #hasBegun = false;
  #cancelWait: (() => void) | null = null;

  constructor(options: FastStreamOptions) {
    this.#options = options;
    this.#startMs = options.connection.activeMs;
    this.#slot = options.connection.responses.reserve();
  }

  get isEndless(): boolean {
    return this.#options.request.isFollowing;
  }

  start(): void {
    const { offset } = this.#options.request;
    if (typeof offset === 'number') return this.#begin(offset);
    const partition = this.#partition();
    partition.offsetFor({ kind: offset }, -1, (result) => {
      if (result.error !== null)
        this.#complete(problemBytes(partitionProblem(result.error, null), false));
      else this.#begin(result.offset);
    });
  }

  /** Called when the stream ends or the client disconnects. */
  end(): void {
    this.#isOver = true;
    this.#cancelWait?.();
    this.#cancelWait = null;
  }

  /** Queues ranges until the socket has enough pending output. */
  pump(): void {
    if (!this.#hasBegun || this.#isOver || this.#cancelWait !== null) return;
    const { connection, context } = this.#options;
    const { sockets, id } = connection;
    while (!this.#isOver && sockets.outboundBytes(id) < HTTP_STREAM_AHEAD_BYTES) {
      if (this.#at >= this.#range.end) return this.#complete(EMPTY);
      const pauseMs = context.quota.pauseMs('fetch');
      if (pauseMs > 0) this.#cancelWait = context.clock.after(pauseMs, this.#wake);
      if (pauseMs > 0 || !this.#sendNext()) return;
    }
  }

  readonly #wake = (): void => {
    this.#cancelWait = null;
    this.pump();
  };

  #partition() {
    return this.#options.context.partition(this.#options.group);
  }

  #begin(offset: Offset): void {
    const { context, group, request, head } = this.#options;
    const isNameReused = context.wasTopicDeleted(request.topic);
    const wanted = { ...request, group, range: head.range, ifRange: head.ifRange, isNameReused };
    this.#withExtent(offset, request.end, (current) => {
      const respond = (tagged: Extent): void => this.#respond(selectBytes(wanted, current, tagged));
      const end = earlierEndOf(wanted, current);
      if (end === null) respond(current);
      else this.#withExtent(offset, end, respond);
    });
  }

  #withExtent(offset: Offset, endOffset: Offset | null, then: (extent: Extent) => void): void {
    this.#partition().extent({ offset, endOffset }, (extent) => {
      if (this.#isOver) return;
      if (extent.error === null) then(extent);
      else if (extent.error === 'OFFSET_OUT_OF_RANGE') this.#respond(outOfRange(extent, offset));
      else this.#respond(partitionProblem(extent.error, null));
    });
  }

  #respond(selection: StreamSelection | Problem): void {
    if (selection instanceof Problem) return this.#complete(problemBytes(selection, false));
    const { connection, request } = this.#options;
    const { extent, range } = selection;
    connection.sockets.write(connection.id, this.#headBytes(extent, range));
    this.#offset = extent.firstOffset;
    this.#extent = request.isFollowing ? null : extent;
    this.#range = range ?? { start: 0, end: request.isFollowing ? Infinity : extent.bytes };
    this.#hasBegun = true;
    this.pump();
  }

  #headBytes(extent: Extent, range: ByteRange | null): Buffer {
    const { request } = this.#options;
    const etag = etagOf(this.#options.group, extent);
    const headers = Object.entries(streamHeaders(extent, range, request, etag));
    const status = range === null ? '200 OK' : '206 Partial Content';
    // Without Content-Length, closing the connection ends the body.
    const last = request.isFollowing ? 'connection: close\r\n' : '';
    const lines = headers.map(([name, value]) => `${name}: ${value}\r\n`).join('');
    return Buffer.from(`HTTP/1.1 ${status}\r\n${lines}${last}\r\n`, 'latin1');
  }

  /** False when there is nothing to send now. */
  #sendNext(): boolean {
    const { connection, context, group } = this.#options;
    const skippedBytes = Math.max(this.#range.start - this.#at, 0);
    let isSent = false;
    const request = {
      offset: this.#offset,
      maxBytes: Math.min(RANGE_BYTES_MAX, skippedBytes + context.quota.fetchBytesMax(Infinity)),
      isFirst: true,
      currentLeaderEpoch: -1,
    };
    this.#partition().fetch(request, ({ error, data, highWatermark, prefixFingerprint }) => {
      if (error !== null || this.#isOver) return this.#abort();
      const extent = this.#extent;
      if (extent && prefixFingerprint !== fingerprintAt(extent, this.#offset)) return this.#abort();
      if (data === null || data.kind !== 'range') return this.#await(highWatermark);
      const { fd, filePosition, length, nextOffset, readBuffered } = data.range;
      const from = skippedBytes;
      const to = Math.min(this.#range.end - this.#at, length);
      if (from < to) {
        const { sockets, id } = connection;
        const bytes = readBuffered();
        if (bytes !== null) sockets.write(id, bytes.subarray(from, to));
        else sockets.writeRange(id, fd, filePosition + from, to - from);
        context.sent(group.topicId, to - from, nextOffset - this.#offset);
      }
      this.#at += length;
      this.#offset = nextOffset;
      isSent = true;
    });
    return isSent;
  }

  #await(highWatermark: Offset): void {
    if (this.#offset >= (this.#extent?.nextOffset ?? Infinity)) return this.#complete(EMPTY);
    const offset = Math.max(highWatermark, this.#offset);
    const { clock } = this.#options.context;
    const wait = {
      partition: this.#partition(),
      clock,
      offset,
      isReadCommitted: false,
      deadlineMs: Infinity,
    };
    this.#cancelWait = onNewRecords(wait, this.#wake);
  }

  /** Truncates the body after lost leadership, a disk error, retention or compaction. */
  #abort(): void {
    this.end();
    this.#options.connection.sockets.close(this.#options.connection.id);
  }

  /** Completes the response with `bytes`: nothing after a stream, or a whole error response. */
  #complete(bytes: Buffer): void {
    const { context, counters, connection, head, onEnd } = this.#options;
    counters.observe('httpRequests', STREAM, context.clock.monotonicMs() - this.#startMs);
    const isLast = !head.isKeepAlive;
    this.end();
    onEnd();
    connection.responses.fill(this.#slot, { content: bytes, isLast });
  }
}

const EMPTY = Buffer.alloc(0);
