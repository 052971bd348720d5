/** The OpenWire connections of one shard. */
import { systemClock } from '../../base/clock.js';
import { shardConnectionsMax } from '../../base/limits.js';
import type { MonotonicMs } from '../../base/units.js';
import type { ConnectionId } from '../../native/sockets.js';
import { rateLimitedWarning } from '../../observability/rate-limited-warning.js';
import { DestinationError } from '../../service/destinations/destination-error.js';
import type { ShardService } from '../../service/service.js';
import type { ShardFrontEnd, ShardHost } from '../front-end.js';
import { PendingLogins } from '../pending-logins.js';
import { type ConnectionHost, OpenWireConnection } from './openwire-connection.js';

const CHECK_INTERVAL_MS = 100;
const SHUTDOWN = new DestinationError('unavailable', 'the node is shutting down');
const DISCONNECTED = new DestinationError('illegal-state', 'closed by an administrator');

export class OpenWireFrontEnd implements ShardFrontEnd {
  readonly #host: ConnectionHost;
  readonly #connections = new Map<ConnectionId, OpenWireConnection>();
  readonly #logins: PendingLogins<ConnectionId>;
  #checkAtMs: MonotonicMs = 0;

  constructor({ config, sockets, logger, clock, onLogin }: ShardHost) {
    const { settings } = config.cluster;
    const connectionsMax = shardConnectionsMax(settings['max.connections'], settings['num.shards']);
    this.#logins = new PendingLogins(connectionsMax, (id) => sockets.close(id));
    this.#host = {
      sockets,
      warn: rateLimitedWarning(logger, clock, 'OpenWire command or connection failed'),
      warnOfBug: rateLimitedWarning(logger, clock, 'OpenWire command failed unexpectedly'),
      onLogin: (id) => {
        this.#logins.delete(id);
        onLogin(id);
      },
    };
  }

  accept(id: ConnectionId, service: ShardService): void {
    this.#host.sockets.setRaw(id);
    this.#host.sockets.setHalfOpen(id);
    this.#connections.set(id, new OpenWireConnection(id, service, this.#host));
    if (service.session.principal === null) this.#logins.add(id, service, this.#connections.size);
  }

  onData(id: ConnectionId, bytes: Buffer, start: number, length: number): void {
    this.#connections.get(id)?.input.push(bytes.subarray(start, start + length));
  }

  onReadEnded(id: ConnectionId): void {
    this.#connections.get(id)?.input.end();
  }

  onClosed(id: ConnectionId): void {
    this.#connections.get(id)?.destroy();
    this.#connections.delete(id);
    this.#logins.delete(id);
  }

  disconnect(id: ConnectionId): void {
    this.#connections.get(id)?.close(DISCONNECTED);
  }

  tick(): void {
    if (this.#connections.size === 0) return;
    // Clients follow real time, also when a test advances the node's clock.
    const nowMs = systemClock.monotonicMs();
    if (nowMs < this.#checkAtMs) return;
    this.#checkAtMs = nowMs + CHECK_INTERVAL_MS;
    for (const connection of this.#connections.values()) connection.tick(nowMs);
  }

  retire(): void {
    for (const connection of this.#connections.values()) connection.drain(SHUTDOWN);
  }

  stop(): void {
    for (const connection of this.#connections.values()) connection.close(SHUTDOWN);
  }
}
