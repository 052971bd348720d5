/**
 * One TLS connection, with the framing, limits and back-pressure of `native/sockets.ts`. Socket
 * events only record what happened. The handler is called from `deliver`, during a turn.
 *
 *     handshake ──▶ open ──▶ closing ──▶ released      `onClosed` was called, or it was detached
 *         └─────────────────────▲
 */
import type { X509Certificate } from 'node:crypto';
import type { TLSSocket } from 'node:tls';
import type { FilePosition } from '../../base/units.js';
import { type ConnectionId, notConnected, type SocketLayerOptions } from '../../native/sockets.js';
import type { StartTlsOptions } from '../../native/start-tls.js';
import type { HandshakeEvents } from './handshake.js';
import { InboundQueue } from './inbound-queue.js';
import { type Block, OutboundQueue } from './outbound-queue.js';
import { readRecords } from './record-reader.js';
import { startRelay } from './relay.js';

export type ConnectionOwner = SocketLayerOptions & {
  readonly counters: { bytesIn: number; bytesOut: number; framesIn: number };
  /** Schedules a call of `deliver`. */
  wantDelivery(connection: TlsConnection): void;
  /** Schedules a call of `flush`. */
  wantFlush(connection: TlsConnection): void;
  /** Returns memory that is valid until the end of the turn. */
  allocate(length: number): Buffer;
  onReleased(id: ConnectionId): void;
};

const LENGTH_BYTES = 4;
const RAW_CHUNK_BYTES_MAX = 128 << 10;
/** A connection sends at most this much before the others are served. */
const FLUSH_BYTES_MAX = 2 << 20;
/** Output in memory may exceed its bound by this much, plus the largest write. */
const OVERSHOOT_BYTES_MAX = 64 << 20;
/** The time that a closed connection has to send its remaining output. */
const LINGER_MS = 500;

export class TlsConnection {
  readonly id: ConnectionId;
  readonly socket: TLSSocket;
  readonly remoteAddress: string;
  readonly inbound = new InboundQueue();
  readonly outbound = new OutboundQueue((failure) =>
    failure === null ? this.flush() : this.#abort(failure),
  );
  frameBytesMax: number;
  frameDeadlineMs = 0;
  isRaw = false;
  isHalfOpen = false;
  readonly #owner: ConnectionOwner;
  readonly #restoreStream: () => void;
  #state: 'handshake' | 'open' | 'closing' | 'released' = 'handshake';
  #closeReason = '';
  /** The socket has failed, but the frames before the failure are still to be delivered. */
  #failure: string | null = null;
  #reportSecure: (() => void) | null = null;
  #readEnd: 'none' | 'received' | 'reported' = 'none';
  #isPausedByOwner = false;
  #isPausedByOutbound = false;
  #wasOverHalf = false;
  #isWriting = false;
  #flushedBytes = 0;
  #largestWrite = 0;
  /** The frame deadline while open, and the linger timeout afterwards. */
  #timer: NodeJS.Timeout | undefined;

  constructor(
    owner: ConnectionOwner,
    { id, remoteAddress }: Pick<TlsConnection, 'id' | 'remoteAddress'>,
    onSecure: StartTlsOptions['onSecure'],
    start: (events: HandshakeEvents) => TLSSocket,
  ) {
    this.#owner = owner;
    this.id = id;
    this.remoteAddress = remoteAddress;
    this.frameBytesMax = owner.frameBytesMax;
    this.socket = start({
      onSecure: (certificate) => this.#onSecure(certificate, onSecure),
      onError: (cause) => this.#abort(cause),
    });
    this.#restoreStream = readRecords(this.socket, this.#onBytes);
    this.socket.on('end', () => {
      if (this.#state === 'handshake') return this.#abort('peer closed');
      this.#readEnd = 'received';
      owner.wantDelivery(this);
    });
    this.socket.on('close', () => {
      this.#abort('peer closed');
      this.#cancelTimer();
      this.outbound.close();
    });
  }

  /** Reports everything that has happened since the last call. */
  deliver(): void {
    const { handler } = this.#owner;
    const reportSecure = this.#reportSecure;
    this.#reportSecure = null;
    if (this.#state === 'open') reportSecure?.();
    while (this.#isReading && this.#deliverFrame()) this.#owner.counters.framesIn++;
    if (this.#failure !== null) this.close(this.#failure);
    if (this.#isReading && this.#readEnd === 'received') {
      this.#readEnd = 'reported';
      if (this.isHalfOpen) handler.onReadEnded?.(this.id);
      else this.close('peer closed');
    }
    if (this.#state === 'open' && this.#wasOverHalf && this.outbound.bytes === 0) {
      this.#wasOverHalf = false;
      handler.onDrained(this.id);
    }
    if (this.#isReading) {
      // Only now that no complete frame is left, or each short resume would add to the backlog.
      if (!this.socket.readableFlowing) this.socket.resume();
      this.#startFrameDeadline();
    } else if (this.#state === 'open' && this.inbound.bytes > 0) this.socket.pause();
    if (this.#state !== 'closing') return;
    this.#release();
    handler.onClosed(this.id, this.#closeReason);
  }

  write(bytes: Uint8Array, start: number, end: number): void {
    if (!this.#isWritable) return;
    const { memoryBytes } = this.outbound;
    const length = end - start;
    if (memoryBytes === 0 || length > this.#largestWrite) this.#largestWrite = length;
    const bytesMax = this.#owner.outboundBytesMax + OVERSHOOT_BYTES_MAX + this.#largestWrite;
    if (memoryBytes + length > bytesMax) return this.close('outbound queue overflow');
    this.outbound.append(bytes, start, end);
    this.#owner.wantFlush(this);
  }

  writeRange(fd: number, filePosition: FilePosition, length: number): void {
    if (!this.#isWritable) return;
    try {
      this.outbound.appendRange(fd, filePosition, length);
      this.#owner.wantFlush(this);
    } catch (error) {
      this.close(errnoOf(error));
    }
  }

  flush(): void {
    this.#flushedBytes = 0;
    this.#applyBackPressure();
    this.#sendNext();
  }

  setPaused(isPaused: boolean): void {
    if (isPaused === this.#isPausedByOwner) return;
    this.#isPausedByOwner = isPaused;
    this.#updateReading();
  }

  close(reason: string): void {
    if (this.#state === 'closing' || this.#state === 'released') return;
    if (this.#state === 'handshake') this.socket.destroy();
    this.#state = 'closing';
    this.#closeReason = reason;
    this.#owner.wantDelivery(this);
    this.#cancelTimer();
    if (this.socket.destroyed) return;
    this.#timer = setTimeout(() => this.socket.destroy(), LINGER_MS).unref();
    this.#owner.wantFlush(this);
  }

  detach(): { fd: number; leftover: Buffer } {
    if (this.#state !== 'open' || this.socket.destroyed) throw notConnected();
    if (this.outbound.bytes > 0)
      throw Object.assign(new Error('EBUSY: output is queued, detach'), { code: 'EBUSY' });
    let fd: number;
    try {
      fd = startRelay(this.socket);
    } catch (error) {
      this.close(errnoOf(error));
      throw notConnected();
    }
    this.#cancelTimer();
    this.#release();
    this.#restoreStream();
    const leftover = Buffer.allocUnsafe(this.inbound.bytes);
    this.inbound.consume(leftover.length, leftover);
    return { fd, leftover };
  }

  /** Closes the socket without further events. */
  destroy(): void {
    this.#release();
    this.socket.destroy();
  }

  get #isReading(): boolean {
    return this.#state === 'open' && !this.#isPausedByOwner && !this.#isPausedByOutbound;
  }

  get #isWritable(): boolean {
    return this.#closeReason === '' && !this.socket.destroyed;
  }

  #onSecure(certificate: X509Certificate | null, report: StartTlsOptions['onSecure']): void {
    if (this.#state !== 'handshake') return;
    this.#state = 'open';
    this.#reportSecure = () => report(this.id, certificate);
    this.#updateReading();
    this.#owner.wantDelivery(this);
    this.#owner.wantFlush(this);
  }

  readonly #onBytes = (bytes: Buffer, length: number): void => {
    if (this.#state !== 'open') return;
    this.#owner.counters.bytesIn += length;
    this.inbound.push(bytes, length);
    if (this.#isReading) this.#owner.wantDelivery(this);
    else this.socket.pause();
  };

  /** Returns false if there is no complete frame. */
  #deliverFrame(): boolean {
    const { inbound, id } = this;
    const length = this.isRaw ? Math.min(inbound.bytes, RAW_CHUNK_BYTES_MAX) : this.#takeLength();
    if (length === 0) return false;
    this.#cancelTimer();
    const { start } = inbound;
    const chunk = inbound.contiguous(length);
    if (chunk !== undefined) {
      inbound.consume(length);
      this.#owner.handler.onFrame(id, chunk, start, length);
    } else {
      const frame = this.#owner.allocate(length);
      inbound.consume(length, frame);
      this.#owner.handler.onFrame(id, frame, 0, length);
    }
    return true;
  }

  /** Consumes the length prefix of a complete frame. Returns 0 if there is none. */
  #takeLength(): number {
    const { inbound, frameBytesMax } = this;
    if (inbound.bytes < LENGTH_BYTES) return 0;
    const length = inbound.peekInt32();
    if (length <= 0) this.close(length === 0 ? 'empty frame' : 'negative frame length');
    else if (length > frameBytesMax) this.close(`frame too large (${length} > ${frameBytesMax})`);
    else if (inbound.bytes >= LENGTH_BYTES + length) {
      inbound.consume(LENGTH_BYTES);
      return length;
    }
    return 0;
  }

  #startFrameDeadline(): void {
    const ms = this.frameDeadlineMs;
    if (ms === 0 || this.inbound.bytes === 0) return;
    this.#timer ??= setTimeout(() => this.close(`frame not complete within ${ms} ms`), ms).unref();
  }

  #sendNext(): void {
    const { socket, outbound } = this;
    if (this.#isWriting || this.#state === 'handshake' || !socket.writable) return;
    if (this.#closeReason !== '' && outbound.bytes === 0) return socket.destroySoon();
    try {
      const block = outbound.take();
      if (block === null) return;
      this.#isWriting = true;
      socket.write(block.buffer.subarray(0, block.length), (error) => {
        if (!error) this.#onSent(block);
      });
    } catch (error) {
      this.#abort(errnoOf(error));
    }
  }

  #onSent(block: Block): void {
    this.#isWriting = false;
    this.#flushedBytes += block.length;
    this.#owner.counters.bytesOut += block.length;
    this.outbound.release(block);
    this.#applyBackPressure();
    if (this.#flushedBytes < FLUSH_BYTES_MAX) this.#sendNext();
    else this.#owner.wantFlush(this);
  }

  #applyBackPressure(): void {
    const { bytes } = this.outbound;
    const bytesMax = this.#owner.outboundBytesMax;
    if (bytes > bytesMax / 2) this.#wasOverHalf = true;
    if (bytes === 0 && this.#wasOverHalf) this.#owner.wantDelivery(this);
    const isPaused = bytes > (this.#isPausedByOutbound ? bytesMax / 2 : bytesMax);
    if (isPaused === this.#isPausedByOutbound) return;
    this.#isPausedByOutbound = isPaused;
    this.#updateReading();
  }

  #updateReading(): void {
    if (this.#state !== 'open') return;
    if (this.#isReading) this.#owner.wantDelivery(this);
    else this.#cancelTimer();
  }

  #abort(cause: string): void {
    if (this.#state === 'handshake') return this.close(`TLS handshake failed: ${cause}`);
    this.socket.destroy();
    this.#failure ??= cause;
    if (this.#state === 'open') this.#owner.wantDelivery(this);
  }

  #release(): void {
    this.#state = 'released';
    this.#owner.onReleased(this.id);
  }

  #cancelTimer(): void {
    clearTimeout(this.#timer);
    this.#timer = undefined;
  }
}

function errnoOf(error: unknown): string {
  const { code } = error as NodeJS.ErrnoException;
  if (code === undefined) throw error;
  return code;
}
