/** The connections of NSQ's TCP protocol on one shard. */
import { shardConnectionsMax } from '../../base/limits.js';
import { Prng } from '../../base/prng.js';
import type { MonotonicMs } from '../../base/units.js';
import type { ConnectionId } from '../../native/sockets.js';
import { INTERNAL_ERROR_TEXT } from '../../observability/error-boundary.js';
import type { ShardService } from '../../service/service.js';
import type { ShardFrontEnd, ShardHost } from '../front-end.js';
import { PendingLogins } from '../pending-logins.js';
import type { ClientOptions } from './identify.js';
import { type ConnectionHost, NsqConnection } from './nsq-connection.js';
import { NsqError } from './nsq-error.js';

const CHECK_INTERVAL_MS = 100;

export class NsqFrontEnd implements ShardFrontEnd {
  readonly #host: ShardHost;
  readonly #connections = new Map<ConnectionId, NsqConnection>();
  readonly #logins: PendingLogins<ConnectionId>;
  readonly #random: Prng;
  #checkAtMs: MonotonicMs = 0;

  constructor(host: ShardHost) {
    const { settings } = host.config.cluster;
    const connectionsMax = shardConnectionsMax(settings['max.connections'], settings['num.shards']);
    this.#host = host;
    this.#logins = new PendingLogins(connectionsMax, (id) => host.sockets.close(id));
    this.#random = new Prng(host.config.nodeId);
  }

  accept(id: ConnectionId, service: ShardService, negotiated?: ClientOptions): void {
    const { sockets } = this.#host;
    const host: ConnectionHost = {
      sockets,
      random: this.#random,
      onLogin: () => {
        this.#logins.delete(id);
        this.#host.onLogin(id);
      },
      startTls: (options) => {
        this.onClosed(id);
        this.#host.startTls(id, (secureId, secured) => this.accept(secureId, secured, options));
      },
    };
    sockets.setRaw(id);
    if (negotiated !== undefined || !service.session.listener.tls) sockets.setHalfOpen(id);
    this.#connections.set(id, new NsqConnection(id, service, host, negotiated));
    if (service.session.principal === null) this.#logins.add(id, service, this.#connections.size);
  }

  onData(id: ConnectionId, bytes: Buffer, start: number, length: number): void {
    this.#connections.get(id)?.stream.onData(bytes.subarray(start, start + length));
  }

  onReadEnded(id: ConnectionId): void {
    this.#connections.get(id)?.stream.onReadEnded();
  }

  onClosed(id: ConnectionId): void {
    this.#connections.get(id)?.release();
    this.#connections.delete(id);
    this.#logins.delete(id);
  }

  abort(id: ConnectionId): void {
    this.#connections.get(id)?.stream.abort(new NsqError('E_INTERNAL', INTERNAL_ERROR_TEXT));
  }

  tick(): void {
    if (this.#connections.size === 0) return;
    const nowMs = this.#host.clock.monotonicMs();
    if (nowMs < this.#checkAtMs) return;
    this.#checkAtMs = nowMs + CHECK_INTERVAL_MS;
    for (const connection of this.#connections.values()) {
      connection.boundary.run(() => connection.tick(nowMs));
    }
  }

  stop(): void {
    for (const { stream, boundary } of this.#connections.values()) {
      boundary.run(() => (stream.hasPendingResponses ? stream.stop() : stream.close()));
    }
  }
}
