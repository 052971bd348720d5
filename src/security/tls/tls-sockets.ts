/**
 * A socket layer with `startTls`. Plaintext connections stay in native code, and TLS connections
 * move to Node's tls module. The events of both kinds are delivered in the same turn, and each
 * connection's output is encrypted together after it. Use from the owning thread only.
 */
import { assert } from '../../base/assert.js';
import type { FilePosition } from '../../base/units.js';
import type { SocketCounters } from '../../native/socket-counters.js';
import {
  type ConnectionId,
  notConnected,
  SocketLayer,
  type SocketLayerOptions,
} from '../../native/sockets.js';
import type { StartTlsOptions } from '../../native/start-tls.js';
import type { TlsContexts } from './contexts.js';
import { startHandshake } from './handshake.js';
import { type ConnectionOwner, TlsConnection } from './tls-connection.js';
import { TlsTurns } from './tls-turns.js';

/** Native ids are below this. */
const FIRST_TLS_ID = 2 ** 31;

export class TlsSockets extends SocketLayer {
  readonly #contexts: TlsContexts;
  readonly #turns: TlsTurns;
  readonly #owner: ConnectionOwner;
  readonly #connections = new Map<ConnectionId, TlsConnection>();
  /** Also includes connections that linger or are relayed. */
  readonly #withSocket = new Set<TlsConnection>();
  #nextId = FIRST_TLS_ID;
  #isReferenced = true;

  constructor(options: SocketLayerOptions, contexts: TlsContexts) {
    const turns = new TlsTurns(options.handler);
    super({ ...options, handler: turns.nativeHandler() });
    this.#contexts = contexts;
    this.#turns = turns;
    this.#owner = {
      ...options,
      counters: { bytesIn: 0, bytesOut: 0, framesIn: 0 },
      wantDelivery: (connection) => turns.wantDelivery(connection),
      wantFlush: (connection) => turns.wantFlush(connection),
      allocate: (length) => turns.allocate(length),
      onReleased: (id) => this.#connections.delete(id),
    };
  }

  startTls(plainId: ConnectionId, options: StartTlsOptions): ConnectionId {
    assert(plainId < FIRST_TLS_ID, 'TLS starts on a plaintext connection', { plainId });
    const remoteAddress = super.remoteAddress(plainId);
    const { fd, leftover } = super.detach(plainId);
    const unread = options.unread ? Buffer.concat([options.unread, leftover]) : leftover;
    const id = this.#nextId++;
    const connection = new TlsConnection(
      this.#owner,
      { id, remoteAddress },
      options.onSecure,
      (events) =>
        startHandshake({ fd, unread }, this.#contexts.get(options.trust), options, events),
    );
    this.#connections.set(id, connection);
    this.#withSocket.add(connection);
    connection.socket.on('close', () => this.#withSocket.delete(connection));
    if (!this.#isReferenced) connection.socket.unref();
    return id;
  }

  /** For a TLS connection, the descriptor carries plaintext, which this thread keeps relaying. */
  override detach(id: ConnectionId): { fd: number; leftover: Buffer } {
    if (id < FIRST_TLS_ID) return super.detach(id);
    const connection = this.#connections.get(id);
    if (connection === undefined) throw notConnected();
    return connection.detach();
  }

  override write(id: ConnectionId, bytes: Uint8Array, start = 0, end: number = bytes.length): void {
    if (id < FIRST_TLS_ID) super.write(id, bytes, start, end);
    else this.#connections.get(id)?.write(bytes, start, end);
  }

  override writeRange(id: ConnectionId, fd: number, position: FilePosition, length: number): void {
    if (id < FIRST_TLS_ID) super.writeRange(id, fd, position, length);
    else this.#connections.get(id)?.writeRange(fd, position, length);
  }

  override outboundBytes(id: ConnectionId): number {
    if (id < FIRST_TLS_ID) return super.outboundBytes(id);
    return this.#connections.get(id)?.outbound.bytes ?? 0;
  }

  override heldBytes(id: ConnectionId): number {
    if (id < FIRST_TLS_ID) return super.heldBytes(id);
    return this.#connections.get(id)?.inbound.bytes ?? 0;
  }

  override setRaw(id: ConnectionId): void {
    if (id < FIRST_TLS_ID) super.setRaw(id);
    else this.#configure(id, { isRaw: true });
  }

  override setHalfOpen(id: ConnectionId): void {
    if (id < FIRST_TLS_ID) super.setHalfOpen(id);
    else this.#configure(id, { isHalfOpen: true });
  }

  override setFrameBytesMax(id: ConnectionId, frameBytesMax: number): void {
    if (id < FIRST_TLS_ID) super.setFrameBytesMax(id, frameBytesMax);
    else this.#configure(id, { frameBytesMax });
  }

  override setFrameDeadlineMs(id: ConnectionId, frameDeadlineMs: number): void {
    if (id < FIRST_TLS_ID) super.setFrameDeadlineMs(id, frameDeadlineMs);
    else this.#configure(id, { frameDeadlineMs });
  }

  override setSendBufferBytes(id: ConnectionId, bytes: number): void {
    assert(id < FIRST_TLS_ID, 'the send buffer is set before TLS starts', { id });
    super.setSendBufferBytes(id, bytes);
  }

  override pauseReading(id: ConnectionId): void {
    if (id < FIRST_TLS_ID) super.pauseReading(id);
    else this.#connections.get(id)?.setPaused(true);
  }

  override resumeReading(id: ConnectionId): void {
    if (id < FIRST_TLS_ID) super.resumeReading(id);
    else this.#connections.get(id)?.setPaused(false);
  }

  override remoteAddress(id: ConnectionId): string {
    if (id < FIRST_TLS_ID) return super.remoteAddress(id);
    return this.#connections.get(id)?.remoteAddress ?? '';
  }

  override close(id: ConnectionId): void {
    if (id < FIRST_TLS_ID) super.close(id);
    else this.#connections.get(id)?.close('closed here');
  }

  override ref(): void {
    super.ref();
    this.#isReferenced = true;
    for (const { socket } of this.#withSocket) socket.ref();
  }

  override unref(): void {
    super.unref();
    this.#isReferenced = false;
    for (const { socket } of this.#withSocket) socket.unref();
  }

  /** TLS connections count their plaintext bytes. */
  override counters(): SocketCounters {
    const counters = super.counters();
    for (const name of ['bytesIn', 'bytesOut', 'framesIn'] as const)
      counters[name] += this.#owner.counters[name];
    counters.connections += this.#withSocket.size;
    counters.closed += this.#nextId - FIRST_TLS_ID - this.#withSocket.size;
    return counters;
  }

  override destroy(): void {
    super.destroy();
    this.#turns.stop();
    for (const connection of [...this.#connections.values(), ...this.#withSocket])
      connection.destroy();
  }

  #configure(id: ConnectionId, settings: Partial<TlsConnection>): void {
    const connection = this.#connections.get(id);
    if (connection !== undefined) Object.assign(connection, settings);
  }
}
