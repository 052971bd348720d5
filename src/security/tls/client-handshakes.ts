/**
 * The connections of TLS listeners, from accept to the end of the handshake. A connection stays in
 * the native layer until its first bytes arrive, so an idle one has no OpenSSL state. New
 * handshakes also wait while too many earlier connections have yet to log in. Shard thread.
 */
import type { X509Certificate } from 'node:crypto';
import { assert } from '../../base/assert.js';
import type { Clock } from '../../base/clock.js';
import type { MonotonicMs } from '../../base/units.js';
import type { Listener } from '../../config/listeners.js';
import type { ConnectionId, Sockets } from '../../native/sockets.js';
import { principalOf } from './principal.js';

export type HandshakeOptions = {
  readonly sockets: Sockets;
  readonly clock: Clock;
  readonly principal: 'subject' | 'cn';
  readonly shards: number;
};

/** Exactly one of the callbacks is called. */
export type HandshakeRequest = {
  readonly listener: Pick<Listener, 'clientAuth' | 'protocol'>;
  /** `principal` is null without a client certificate. */
  onSecure(id: ConnectionId, principal: string | null): void;
  /** `reason` is null if the client left without sending anything, as TCP health checks do. */
  onFailed(reason: string | null): void;
};

type Pending = HandshakeRequest & { readonly acceptedMs: MonotonicMs };

const HANDSHAKE_MS_MAX = 5_000;
/** Per node. A handshake in progress holds about 70 kB, so further ones wait. */
const RUNNING_MAX = 256;
/** A handshake that has run for this long makes way for a waiting one. */
const CONTENDED_MS_MAX = 1_500;
/** Per node: running handshakes plus connections that await their login, at about 50 kB each. */
const UNAUTHENTICATED_MAX = 2 * RUNNING_MAX;
/** A connection that has awaited its login for this long makes way for a waiting one. */
const CONTENDED_LOGIN_MS_MAX = 3_000;
/** One full record. A client sends no more before the server responds. */
const HELLO_BYTES_MAX = 5 + (16 << 10);
/** The content type of the first TLS record (RFC 8446, 5.1). */
const HANDSHAKE_RECORD = 0x16;
const HTTP_HINT = 'This port requires TLS: use https://\n';
const HTTP_REFUSAL =
  'HTTP/1.1 400 Bad Request\r\ncontent-type: text/plain\r\nconnection: close\r\n' +
  `content-length: ${HTTP_HINT.length}\r\n\r\n${HTTP_HINT}`;
/** A fatal protocol_version alert, by which librdkafka recognizes a TLS port. */
const ALERT = Uint8Array.of(0x15, 3, 3, 0, 2, 2, 70);

export class ClientHandshakes {
  readonly #options: HandshakeOptions;
  readonly #pending = new Map<ConnectionId, Pending>();
  /** The first input of the pending connections that wait to start. */
  readonly #waiting = new Map<ConnectionId, Buffer>();
  /** The start times of those that have started, oldest first. */
  readonly #running = new Map<ConnectionId, MonotonicMs>();
  /** Oldest first. A front end owns these connections. */
  readonly #loggingIn = new Map<ConnectionId, { sinceMs: MonotonicMs; onEvicted(): void }>();

  constructor(options: HandshakeOptions) {
    this.#options = options;
  }

  owns(id: ConnectionId): boolean {
    return this.#pending.has(id);
  }

  add(id: ConnectionId, request: HandshakeRequest, isRaw = false): void {
    const { sockets, clock } = this.#options;
    if (!isRaw) sockets.setRaw(id);
    this.#pending.set(id, { ...request, acceptedMs: clock.monotonicMs() });
  }

  onData(id: ConnectionId, bytes: Buffer, start: number, length: number): void {
    const { sockets } = this.#options;
    const unread = bytes.subarray(start, start + length);
    if (unread[0] === HANDSHAKE_RECORD) return this.#onHello(id, unread);
    if (/^[A-Z]+ /.test(unread.toString('latin1', 0, 8))) sockets.writeAscii(id, HTTP_REFUSAL);
    else sockets.write(id, ALERT);
    this.#fail(id, 'plaintext on a TLS port');
  }

  onClosed(id: ConnectionId, reason: string): void {
    this.#fail(id, this.#running.has(id) ? reason : null);
    this.#startWaiting();
  }

  /** Counts a secured connection as unauthenticated until {@link endLogin}. */
  awaitLogin(id: ConnectionId, onEvicted: () => void): void {
    this.#loggingIn.set(id, { sinceMs: this.#options.clock.monotonicMs(), onEvicted });
  }

  /** The connection has logged in, closed or left this thread. */
  endLogin(id: ConnectionId): void {
    if (this.#loggingIn.delete(id)) this.#startWaiting();
  }

  tick(): void {
    const before = this.#options.clock.monotonicMs() - HANDSHAKE_MS_MAX;
    for (const [id, { acceptedMs }] of this.#pending) {
      if (acceptedMs < before) this.#fail(id, `no TLS handshake within ${HANDSHAKE_MS_MAX} ms`);
    }
    this.#startWaiting();
  }

  /** Frees a connection at the limit, so that stalled handshakes cannot lock clients out. */
  closeOldest(protocol: string): void {
    for (const [id, { listener }] of this.#pending) {
      if (listener.protocol === protocol) return this.#fail(id, 'too many connections');
    }
  }

  stop(): void {
    for (const id of this.#pending.keys()) this.#fail(id, null);
  }

  #onHello(id: ConnectionId, unread: Buffer): void {
    if (unread.length > HELLO_BYTES_MAX) return this.#fail(id, 'the TLS hello is too large');
    this.#options.sockets.pauseReading(id);
    this.#waiting.set(id, Buffer.from(unread));
    this.#startWaiting();
  }

  #startWaiting(): void {
    const { clock, shards } = this.#options;
    for (const [id, unread] of this.#waiting) {
      const [oldest] = this.#running;
      if (oldest !== undefined && this.#running.size >= RUNNING_MAX / shards) {
        if (clock.monotonicMs() - oldest[1] < CONTENDED_MS_MAX) return;
        this.#fail(oldest[0], 'too many incomplete TLS handshakes');
      }
      if (!this.#freeLoginSlot()) return;
      this.#waiting.delete(id);
      this.#start(id, unread);
    }
  }

  /** Returns false if the limit is reached and no login is overdue. */
  #freeLoginSlot(): boolean {
    const { sockets, clock, shards } = this.#options;
    const [oldest] = this.#loggingIn;
    const count = this.#running.size + this.#loggingIn.size;
    if (oldest === undefined || count < UNAUTHENTICATED_MAX / shards) return true;
    const [id, { sinceMs, onEvicted }] = oldest;
    if (clock.monotonicMs() - sinceMs < CONTENDED_LOGIN_MS_MAX) return false;
    this.#loggingIn.delete(id);
    sockets.close(id);
    onEvicted();
    return true;
  }

  #start(id: ConnectionId, unread: Buffer): void {
    const pending = this.#pending.get(id) as Pending;
    try {
      const secureId = this.#options.sockets.startTls?.(id, {
        role: 'server',
        trust: 'clients',
        certificate: pending.listener.clientAuth,
        unread,
        onSecure: (connId, certificate) => this.#onSecure(connId, certificate),
      });
      assert(secureId !== undefined, 'the socket layer supports TLS');
      this.#pending.delete(id);
      this.#pending.set(secureId, pending);
      this.#running.set(secureId, this.#options.clock.monotonicMs());
    } catch (error) {
      const { code } = error as NodeJS.ErrnoException;
      if (code === 'EBUSY') this.#fail(id, 'TLS started before the plaintext output was read');
      // After ENOTCONN, `onClosed` follows.
      else if (code !== 'ENOTCONN') throw error;
    }
  }

  #onSecure(id: ConnectionId, certificate: X509Certificate | null): void {
    const source = this.#options.principal;
    const principal = certificate && principalOf(certificate.raw, source);
    if (certificate !== null && principal === null)
      this.#fail(id, `the client certificate has no ${source} (see tls.principal)`);
    else this.#take(id)?.onSecure(id, principal);
    this.#startWaiting();
  }

  #fail(id: ConnectionId, reason: string | null): void {
    this.#options.sockets.close(id);
    this.#take(id)?.onFailed(reason);
  }

  #take(id: ConnectionId): Pending | undefined {
    const pending = this.#pending.get(id);
    this.#pending.delete(id);
    this.#waiting.delete(id);
    this.#running.delete(id);
    return pending;
  }
}
