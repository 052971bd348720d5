/** The STOMP connections of one shard, over TCP and WebSocket. */
import { systemClock } from '../../base/clock.js';
import { shardConnectionsMax } from '../../base/limits.js';
import type { MonotonicMs } from '../../base/units.js';
import type { ConnectionId } from '../../native/sockets.js';
import { rateLimitedWarning } from '../../observability/rate-limited-warning.js';
import { DestinationError } from '../../service/destinations/destination-error.js';
import { FRAME_BYTES_MAX } from '../../service/destinations/limits.js';
import type { ShardService } from '../../service/service.js';
import type { ShardFrontEnd, ShardHost } from '../front-end.js';
import { PendingLogins } from '../pending-logins.js';
import { type ConnectionHost, StompConnection } from './stomp-connection.js';

const CHECK_INTERVAL_MS = 50;
const SHUTDOWN = new DestinationError('unavailable', 'this node is shutting down');
const DISCONNECTED = new DestinationError('unavailable', 'closed by an administrator');

export class StompFrontEnd implements ShardFrontEnd {
  readonly #host: ConnectionHost;
  readonly #connections = new Map<ConnectionId, StompConnection>();
  readonly #logins: PendingLogins<ConnectionId>;
  #checkAtMs: MonotonicMs = 0;

  constructor({ config, sockets, logger, clock, onLogin }: ShardHost) {
    const { settings } = config.cluster;
    const connectionsMax = shardConnectionsMax(settings['max.connections'], settings['num.shards']);
    this.#logins = new PendingLogins(connectionsMax, (id) => sockets.close(id));
    this.#host = {
      config,
      sockets,
      clock,
      protocolName: 'STOMP',
      // Early clients, and ActiveMQ's own examples, offer the last one.
      subprotocols: ['v12.stomp', 'v11.stomp', 'v10.stomp', 'stomp'],
      messageBytesMax: FRAME_BYTES_MAX,
      warn: rateLimitedWarning(logger, clock, 'STOMP frame or connection refused'),
      warnOfBug: rateLimitedWarning(logger, clock, 'STOMP frame failed unexpectedly'),
      onLogin: (id) => {
        this.#logins.delete(id);
        onLogin(id);
      },
    };
  }

  accept(id: ConnectionId, service: ShardService): void {
    this.#connections.set(id, new StompConnection(id, service, this.#host));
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

  disconnect(id: ConnectionId): void {
    this.#connections.get(id)?.fail(DISCONNECTED);
  }

  tick(): void {
    if (this.#connections.size === 0) return;
    const nowMs = systemClock.monotonicMs();
    if (nowMs < this.#checkAtMs) return;
    this.#checkAtMs = nowMs + CHECK_INTERVAL_MS;
    for (const connection of this.#connections.values()) connection.tick(nowMs);
  }

  retire(): void {
    for (const connection of this.#connections.values()) connection.fail(SHUTDOWN);
  }

  stop(): void {
    for (const connection of this.#connections.values()) connection.abort(SHUTDOWN.message);
  }
}
