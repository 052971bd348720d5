/** The AMQP 0-9-1 connections of one shard. */
import { systemClock } from '../../base/clock.js';
import { shardConnectionsMax } from '../../base/limits.js';
import type { MonotonicMs } from '../../base/units.js';
import type { ConnectionId } from '../../native/sockets.js';
import { rateLimitedWarning } from '../../observability/rate-limited-warning.js';
import { AmqpError } from '../../protocol/amqp/amqp-error.js';
import type { ShardService } from '../../service/service.js';
import type { ShardFrontEnd, ShardHost } from '../front-end.js';
import { PendingLogins } from '../pending-logins.js';
import { AmqpConnection, type ConnectionHost } from './connection/amqp-connection.js';
import { ContentBudget } from './connection/content-assembler.js';
import { SHARD_PARTIAL_BYTES_MAX } from './connection/limits.js';
import type { ConnectionInfo } from './connection-info.js';

const CHECK_INTERVAL_MS = 50;
const SHUTDOWN = new AmqpError(
  'CONNECTION_FORCED',
  "broker forced connection closure with reason 'shutdown'",
);
const DISCONNECTED = new AmqpError('CONNECTION_FORCED', 'closed by an administrator');

export class AmqpFrontEnd implements ShardFrontEnd {
  readonly #host: ConnectionHost;
  readonly #connections = new Map<ConnectionId, AmqpConnection>();
  readonly #logins: PendingLogins<ConnectionId>;
  #checkAtMs: MonotonicMs = 0;

  constructor({ config, sockets, logger, clock, onLogin }: ShardHost) {
    const { settings } = config.cluster;
    const connectionsMax = shardConnectionsMax(settings['max.connections'], settings['num.shards']);
    this.#logins = new PendingLogins(connectionsMax, (id) => sockets.close(id));
    this.#host = {
      sockets,
      contentBudget: new ContentBudget(SHARD_PARTIAL_BYTES_MAX),
      warn: rateLimitedWarning(logger, clock, 'AMQP channel or connection closed with an error'),
      warnOfBug: rateLimitedWarning(logger, clock, 'AMQP command failed unexpectedly'),
      onLogin: (id) => {
        this.#logins.delete(id);
        onLogin(id);
      },
    };
  }

  accept(id: ConnectionId, service: ShardService): void {
    service.connections.register(this);
    this.#host.sockets.setRaw(id);
    this.#host.sockets.setHalfOpen(id);
    this.#connections.set(id, new AmqpConnection(id, service, this.#host));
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
    this.#connections.get(id)?.closeWith(DISCONNECTED);
  }

  tick(): void {
    if (this.#connections.size === 0) return;
    const nowMs = systemClock.monotonicMs();
    if (nowMs < this.#checkAtMs) return;
    this.#checkAtMs = nowMs + CHECK_INTERVAL_MS;
    for (const connection of this.#connections.values()) connection.tick(nowMs);
  }

  retire(): void {
    for (const connection of this.#connections.values()) connection.drainAndClose(SHUTDOWN);
  }

  stop(): void {
    for (const connection of this.#connections.values()) connection.closeWith(SHUTDOWN);
  }

  list(): ConnectionInfo[] {
    return [...this.#connections.values()].flatMap(({ open }) => open?.describe() ?? []);
  }

  close(name: string, reason: string): boolean {
    const found = [...this.#connections.values()].find(({ open }) => open?.name === name);
    found?.open?.fail(new AmqpError('CONNECTION_FORCED', reason));
    return found !== undefined;
  }
}
