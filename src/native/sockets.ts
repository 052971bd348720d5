/**
 * The TCP connections of one event loop, managed by native code. The Kafka and peer protocols share
 * one framing (int32 big-endian length, then the body); raw connections such as HTTP are unframed.
 *
 * Native code calls TypeScript once per event loop iteration (turn) with all frames, then flushes
 * each connection with one gathered write. Memory grows only as fast as a peer's bytes arrive. Use
 * from the owning thread only. See `native/core/socket_layer.h`.
 */
import { closeSync } from 'node:fs';
import { LograftError } from '../base/errors.js';
import { failStop } from '../base/fail-stop.js';
import type { FilePosition } from '../base/units.js';
import { markAsUntransferable } from 'node:worker_threads';
import { native } from './addon.js';
import type { NativeHandle } from './addon.js';
import { type SocketCounters, toCounters } from './socket-counters.js';
import { NATIVE_CONSTANTS } from './constants.js';
import type { StartTlsOptions } from './start-tls.js';

const { EVENTS_MAX, EVENT_STRIDE, SOCKET_COUNTER_COUNT } = NATIVE_CONSTANTS;
const SLAB_BYTES_DEFAULT = 256 * 1024;
const SLAB_BYTES_MIN = 4 * 1024;
/** The arena's size as a multiple of the slab's. Only pages that were used are resident. */
const ARENA_SLABS = 64;
const BACKLOG_DEFAULT = 511;
/** Longer texts get a buffer of their own. */
const SCRATCH_BYTES = 4 * 1024;
const OUTSIDE_TURN = -1;
/** No connection has this id. */
const NO_CONNECTION: ConnectionId = -1;
/** Frame buffers up to this size are reused. */
const BIG_FRAME_KEEP_MAX = 4 * 1024 * 1024;

/** The first two bytes of a TLS connection. As a frame length, they exceed any usual limit. */
export const TLS_HELLO_START = 0x1603;
export const TLS_ON_PLAINTEXT = 'TLS on a plaintext port';

/** Event kinds. The values must match the C++ enum. */
const EVENT_FRAME = 0;
const EVENT_BIG_FRAME = 1;
const EVENT_OPENED = 2;
const EVENT_ACCEPTED = 3;
const EVENT_CLOSED = 4;
const EVENT_DRAINED = 5;
const EVENT_READ_ENDED = 6;

/** Identifies a connection within a layer. Reused only after tens of millions of connections. */
export type ConnectionId = number & { readonly unit?: 'connectionId' };

export type SocketHandler = {
  /**
   * `bytes.subarray(start, start + length)` is the body, valid ONLY until `onTurnEnd` returns.
   * Frames larger than half the slab use a separate buffer. A raw connection delivers the result of
   * one read: from one byte to half the slab, always in the slab.
   */
  onFrame(connId: ConnectionId, bytes: Buffer, start: number, length: number): void;
  /** Called after all events of a turn, for batching. Writes made here are flushed in this turn. */
  onTurnEnd(): void;
  /** A connection was accepted in 'frames' mode or established. Not called for adopted ones. */
  onOpened(connId: ConnectionId): void;
  /** 'handoff' mode: the handler owns the descriptor and must adopt or close it. */
  onAccepted(fd: number, listenerId: number): void;
  /** Called exactly once, after the last frame, unless the connection was detached. */
  onClosed(connId: ConnectionId, reason: string): void;
  /** See {@link SocketLayer.setHalfOpen}. */
  onReadEnded?(connId: ConnectionId): void;
  /** The outbound queue went from over half of its bound to empty. */
  onDrained(connId: ConnectionId): void;
};

/** The public interface of {@link SocketLayer}, so that tests can supply in-memory connections. */
export type Sockets = Pick<SocketLayer, keyof SocketLayer> & {
  /**
   * Starts TLS on an open connection, which continues under the returned id with default limits.
   * The caller enforces a handshake deadline. Throws like `detach`. Absent without a certificate.
   */
  startTls?(connId: ConnectionId, options: StartTlsOptions): ConnectionId;
};

export type SocketLayerOptions = {
  /** Bytes read before TypeScript is entered; larger costs cache misses. */
  readonly slabBytes?: number;
  /** A longer frame closes its connection; `setFrameBytesMax` changes one connection's. */
  readonly frameBytesMax: number;
  /** Above this a connection is not read until its queue is half empty. */
  readonly outboundBytesMax: number;
  readonly handler: SocketHandler;
};

export class SocketLayer {
  readonly #handler: SocketHandler;
  readonly #slab: Buffer;
  /** Frames larger than half the slab are read straight into it, while it has space. */
  readonly #arena: Buffer;
  readonly #events = new Int32Array(EVENTS_MAX * EVENT_STRIDE);
  readonly #handle: NativeHandle;
  /** Connections closed or detached in this turn. Their remaining frames are dropped. */
  readonly #goneInTurn = new Set<ConnectionId>();
  readonly #scratch = Buffer.allocUnsafeSlow(SCRATCH_BYTES);
  #bigFrame: Buffer = Buffer.alloc(0);
  #isBigFrameInArena = false;
  /** Event being handled, or OUTSIDE_TURN. */
  #eventIndex = OUTSIDE_TURN;
  #isDestroyed = false;

  constructor(options: SocketLayerOptions) {
    const slabBytes = options.slabBytes ?? SLAB_BYTES_DEFAULT;
    if (!(slabBytes >= SLAB_BYTES_MIN)) throw new RangeError(`slabBytes ${slabBytes} is too small`);
    this.#handler = options.handler;
    this.#slab = Buffer.allocUnsafeSlow(slabBytes);
    this.#arena = Buffer.allocUnsafeSlow(slabBytes * ARENA_SLABS);
    markAsUntransferable(this.#slab.buffer);
    markAsUntransferable(this.#arena.buffer);
    this.#handle = native.socketsOpen(
      this.#slab,
      this.#events,
      options.frameBytesMax,
      options.outboundBytesMax,
      (count, bigFrameBytes) => this.#onTurn(count, bigFrameBytes),
      this.#arena,
    );
  }

  /** Listens on a numeric address (or 'localhost'); port 0 lets the system choose. */
  listen(
    host: string,
    port: number,
    mode: 'frames' | 'handoff',
    backlog: number = BACKLOG_DEFAULT,
  ): { listenerId: number; port: number } {
    try {
      const isHandoff = mode === 'handoff';
      const listenerId = native.socketsListen(this.#handle, host, port, isHandoff, backlog);
      return { listenerId, port: native.socketsListenerPort(this.#handle, listenerId) };
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'EADDRINUSE') throw error;
      throw new LograftError(
        'ADDRESS_IN_USE',
        `${host}:${port} is already in use`,
        'stop the process that listens there, or choose another port',
        { cause: error },
      );
    }
  }

  /** Stops listening. Accepted connections stay open. */
  unlisten(listenerId: number): void {
    native.socketsUnlisten(this.#handle, listenerId);
  }

  /**
   * Starts connecting to a numeric address; `onOpened` or `onClosed` reports the outcome. There is
   * no timeout: call `close` to abort.
   */
  connect(host: string, port: number): ConnectionId {
    return native.socketsConnect(this.#handle, host, port);
  }

  /**
   * Takes ownership of a connected socket and of bytes already read from it. `onClosed` follows if
   * it has ended. After {@link destroy} the socket is closed, because a handoff from another thread
   * can race with shutdown.
   */
  adopt(fd: number, leftover?: Uint8Array): ConnectionId {
    if (this.#isDestroyed) {
      closeSync(fd);
      return NO_CONNECTION;
    }
    return native.socketsAdopt(this.#handle, fd, leftover);
  }

  /**
   * Releases a connection. Returns its descriptor and the exact bytes read after the current frame
   * or raw chunk. Throws EBUSY while output is queued, and ENOTCONN if the connection has ended. If
   * it ended in this turn, `onClosed` still follows.
   */
  detach(connId: ConnectionId): { fd: number; leftover: Buffer } {
    if (this.#isDestroyed) throw notConnected();
    const leftover = native.socketsDetachLeftover(this.#handle, connId, this.#eventIndex);
    const fd = native.socketsDetach(this.#handle, connId);
    if (this.#eventIndex !== OUTSIDE_TURN) this.#goneInTurn.add(connId);
    return { fd, leftover };
  }

  /** Queues a copy of `bytes[start, end)` for the end of the turn. Ignored if disconnected. */
  write(connId: ConnectionId, bytes: Uint8Array, start = 0, end: number = bytes.length): void {
    if (this.#isDestroyed) return;
    native.socketsWrite(this.#handle, connId, bytes, start, end);
  }

  /** Like {@link write}, for ASCII-only text. */
  writeAscii(connId: ConnectionId, text: string): void {
    const scratch = this.#scratch;
    if (text.length > scratch.length) {
      this.write(connId, Buffer.from(text, 'latin1'));
      return;
    }
    this.write(connId, scratch, 0, scratch.write(text, 0, 'latin1'));
  }

  /**
   * Queues a file range after earlier writes. Large ranges duplicate `fd`, so the file may be
   * closed or unlinked at once, but its bytes must not change. A truncated range closes the
   * connection.
   */
  writeRange(connId: ConnectionId, fd: number, filePosition: FilePosition, length: number): void {
    if (this.#isDestroyed) return;
    native.socketsWriteRange(this.#handle, connId, fd, filePosition, length);
  }

  /** Everything not yet taken by the kernel, file ranges included. 0 when the peer has gone. */
  outboundBytes(connId: ConnectionId): number {
    return this.#isDestroyed ? 0 : native.socketsOutboundBytes(this.#handle, connId);
  }

  /**
   * Received bytes of an incomplete frame, to observe a large frame's progress. 0 if disconnected.
   */
  heldBytes(connId: ConnectionId): number {
    return this.#isDestroyed ? 0 : native.socketsHeldBytes(this.#handle, connId);
  }

  /**
   * Disables framing: `onFrame` receives each read as it is. The frame size limit and deadline no
   * longer apply, so the handler must enforce its own. Call right after `adopt` or `connect`, or in
   * `onOpened`. Throws EBUSY once input has been processed.
   */
  setRaw(connId: ConnectionId): void {
    if (this.#isDestroyed) return;
    native.socketsSetRaw(this.#handle, connId);
  }

  /**
   * Keeps the connection open after the peer's FIN, so that it can still receive a response.
   * `onReadEnded` is called, and the handler must call `close`.
   */
  setHalfOpen(connId: ConnectionId): void {
    if (this.#isDestroyed) return;
    native.socketsSetHalfOpen(this.#handle, connId);
  }

  setFrameBytesMax(connId: ConnectionId, bytes: number): void {
    if (this.#isDestroyed) return;
    native.socketsSetFrameBytesMax(this.#handle, connId, bytes);
  }

  /** A frame that has begun must be complete within `ms`, or the connection closes; 0 is never. */
  setFrameDeadlineMs(connId: ConnectionId, ms: number): void {
    if (this.#isDestroyed) return;
    native.socketsSetFrameDeadline(this.#handle, connId, ms);
  }

  /** Sets the size of the kernel's send buffer instead of letting the kernel tune it. */
  setSendBufferBytes(connId: ConnectionId, bytes: number): void {
    if (this.#isDestroyed) return;
    native.socketsSetSendBuffer(this.#handle, connId, bytes);
  }

  /** No more reads until `resumeReading`; frames already read in this turn are still delivered. */
  pauseReading(connId: ConnectionId): void {
    if (this.#isDestroyed) return;
    native.socketsSetReading(this.#handle, connId, false);
  }

  resumeReading(connId: ConnectionId): void {
    if (this.#isDestroyed) return;
    native.socketsSetReading(this.#handle, connId, true);
  }

  /** `address:port` of the other side; empty when it has gone. */
  remoteAddress(connId: ConnectionId): string {
    return this.#isDestroyed ? '' : native.socketsRemoteAddress(this.#handle, connId);
  }

  /** Sends what the kernel accepts without blocking, then closes. `onClosed` follows. */
  close(connId: ConnectionId): void {
    if (this.#isDestroyed) return;
    if (this.#eventIndex !== OUTSIDE_TURN) this.#goneInTurn.add(connId);
    native.socketsClose(this.#handle, connId);
  }

  /** Makes the sockets keep the event loop alive, which is the default. */
  ref(): void {
    native.socketsSetRef(this.#handle, true);
  }

  unref(): void {
    native.socketsSetRef(this.#handle, false);
  }

  counters(): SocketCounters {
    const into = new Float64Array(SOCKET_COUNTER_COUNT);
    if (!this.#isDestroyed) native.socketsCounters(this.#handle, into);
    return toCounters(into);
  }

  /**
   * Closes everything without further events. Late writes, queries and closes behave as if the peer
   * had disconnected. Listening and connecting throw.
   */
  destroy(): void {
    if (this.#isDestroyed) return;
    this.#isDestroyed = true;
    native.socketsDestroy(this.#handle);
  }

  #onTurn(count: number, bigFrameBytes: number): void {
    this.#isBigFrameInArena = bigFrameBytes === 0;
    if (bigFrameBytes > 0) this.#takeBigFrame(bigFrameBytes);
    for (let index = 0; index < count; index++) {
      this.#eventIndex = index;
      // After destroy only descriptors still need an owner.
      if (this.#isDestroyed && this.#events[index * EVENT_STRIDE] !== EVENT_ACCEPTED) continue;
      try {
        this.#dispatch(index * EVENT_STRIDE);
      } catch (error) {
        failStop(error);
      }
    }
    this.#eventIndex = OUTSIDE_TURN;
    if (this.#goneInTurn.size > 0) this.#goneInTurn.clear();
    if (this.#isDestroyed) return;
    try {
      this.#handler.onTurnEnd();
    } catch (error) {
      failStop(error);
    }
  }

  /** Event = kind, connection (or listener), and three numbers that depend on the kind. */
  #dispatch(at: number): void {
    const events = this.#events;
    const id = events[at + 1] as number;
    const first = events[at + 2] as number;
    const second = events[at + 3] as number;
    switch (events[at]) {
      case EVENT_FRAME:
        if (this.#isGone(id)) return;
        return this.#handler.onFrame(id, this.#slab, first, second);
      case EVENT_BIG_FRAME:
        if (this.#isGone(id)) return;
        if (this.#isBigFrameInArena) return this.#handler.onFrame(id, this.#arena, first, second);
        return this.#handler.onFrame(id, this.#bigFrame, first, second);
      case EVENT_OPENED:
        if (this.#isGone(id)) return;
        return this.#handler.onOpened(id);
      case EVENT_ACCEPTED:
        return this.#handler.onAccepted(first, id);
      case EVENT_CLOSED:
        return this.#handler.onClosed(id, closeReason(first, second, events[at + 4] as number));
      case EVENT_DRAINED:
        if (this.#isGone(id)) return;
        return this.#handler.onDrained(id);
      case EVENT_READ_ENDED:
        if (this.#isGone(id)) return;
        return this.#handler.onReadEnded?.(id);
      default:
        throw new Error(`unknown socket event ${events[at]}`);
    }
  }

  /** A frame that did not fit the arena; at most one per turn. Reuse saves garbage collections. */
  #takeBigFrame(length: number): void {
    if (this.#bigFrame.length < length) {
      const isKept = length <= BIG_FRAME_KEEP_MAX;
      this.#bigFrame = Buffer.allocUnsafeSlow(isKept ? roundUpToPowerOfTwo(length) : length);
    } else if (this.#bigFrame.length > BIG_FRAME_KEEP_MAX) {
      this.#bigFrame = Buffer.allocUnsafeSlow(length);
    }
    native.socketsTakeBigFrame(this.#handle, this.#bigFrame);
  }

  #isGone(connId: ConnectionId): boolean {
    return this.#goneInTurn.size > 0 && this.#goneInTurn.has(connId);
  }
}

/** Has the same code as the native error for a closed connection. */
export function notConnected(): NodeJS.ErrnoException {
  return Object.assign(new Error('ENOTCONN: the connection is closed, detach'), {
    code: 'ENOTCONN',
  });
}

function roundUpToPowerOfTwo(value: number): number {
  return 2 ** Math.ceil(Math.log2(value));
}

/** The values must match the C++ enum. */
function closeReason(reason: number, first: number, second: number): string {
  switch (reason) {
    case 0:
      return 'closed here';
    case 1:
      return 'peer closed';
    case 2:
      if (first >>> 16 === TLS_HELLO_START) return TLS_ON_PLAINTEXT;
      return `frame too large (${first} > ${second})`;
    case 3:
      return 'negative frame length';
    case 4:
      return 'empty frame';
    case 5:
      return `frame not complete within ${first} ms`;
    case 6:
      return 'outbound queue overflow';
    case 7:
      return 'file range ended early';
    default:
      return native.errnoName(first);
  }
}
