/** The open connections of one front end on one shard, with their login deadlines and checks. */
import { systemClock } from '../base/clock.js';
import { shardConnectionsMax } from '../base/limits.js';
import type { MonotonicMs } from '../base/units.js';
import type { ConnectionId } from '../native/sockets.js';
import type { ErrorBoundary } from '../observability/error-boundary.js';
import type { ShardService } from '../service/service.js';
import type { ShardHost } from './front-end.js';
import { PendingLogins } from './pending-logins.js';

type Entry<Connection> = { readonly connection: Connection; readonly boundary: ErrorBoundary };

export class ConnectionTable<Connection extends { tick(nowMs: MonotonicMs): void }> {
  readonly #host: ShardHost;
  readonly #checkIntervalMs: number;
  readonly #connections = new Map<ConnectionId, Entry<Connection>>();
  readonly #logins: PendingLogins<ConnectionId>;
  #checkAtMs: MonotonicMs = 0;

  constructor(host: ShardHost, checkIntervalMs: number) {
    const { settings } = host.config.cluster;
    const connectionsMax = shardConnectionsMax(settings['max.connections'], settings['num.shards']);
    this.#host = host;
    this.#checkIntervalMs = checkIntervalMs;
    this.#logins = new PendingLogins(connectionsMax, (id) => host.sockets.close(id));
  }

  add(id: ConnectionId, service: ShardService, connection: Connection): void {
    this.#connections.set(id, { connection, boundary: service.boundary });
    if (service.session.principal === null) this.#logins.add(id, service, this.#connections.size);
  }

  readonly onLogin = (id: ConnectionId): void => {
    this.#logins.delete(id);
    this.#host.onLogin(id);
  };

  get(id: ConnectionId): Connection | undefined {
    return this.#connections.get(id)?.connection;
  }

  /** Visits each connection inside its error boundary. */
  visit(visitor: (connection: Connection) => void): void {
    for (const { connection, boundary } of this.#connections.values()) {
      try {
        if (!boundary.hasFailed) visitor(connection);
      } catch (error) {
        boundary.fail(error);
      }
    }
  }

  delete(id: ConnectionId): void {
    this.#connections.delete(id);
    this.#logins.delete(id);
  }

  tick(): void {
    if (this.#connections.size === 0) return;
    // Clients follow real time, also when a test advances the node's clock.
    const nowMs = systemClock.monotonicMs();
    if (nowMs < this.#checkAtMs) return;
    this.#checkAtMs = nowMs + this.#checkIntervalMs;
    this.visit((connection) => connection.tick(nowMs));
  }
}
