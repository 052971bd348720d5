/** The AMQP 0-9-1 connections of one shard. */
import type { ConnectionId } from '../../native/sockets.js';
import { rateLimitedWarning } from '../../observability/rate-limited-warning.js';
import { AmqpError } from '../../protocol/amqp/amqp-error.js';
import type { ShardService } from '../../service/service.js';
import { ConnectionTable } from '../connection-table.js';
import type { ShardFrontEnd, ShardHost } from '../front-end.js';
import { AmqpConnection, type ConnectionHost } from './connection/amqp-connection.js';
import { ContentBudget } from './connection/content-assembler.js';
import { SHARD_PARTIAL_BYTES_MAX } from './connection/limits.js';
import type { ConnectionInfo } from './connection-info.js';
import { INTERNAL_ERROR } from './errors.js';

const CHECK_INTERVAL_MS = 50;
const SHUTDOWN = new AmqpError(
  'CONNECTION_FORCED',
  "broker forced connection closure with reason 'shutdown'",
);
const DISCONNECTED = new AmqpError('CONNECTION_FORCED', 'closed by an administrator');

export class AmqpFrontEnd implements ShardFrontEnd {
  readonly #host: ConnectionHost;
  readonly #connections: ConnectionTable<AmqpConnection>;

  constructor(shard: ShardHost) {
    const { sockets, logger, clock } = shard;
    this.#connections = new ConnectionTable(shard, CHECK_INTERVAL_MS);
    this.#host = {
      sockets,
      contentBudget: new ContentBudget(SHARD_PARTIAL_BYTES_MAX),
      warn: rateLimitedWarning(logger, clock, 'AMQP channel or connection closed with an error'),
      onLogin: this.#connections.onLogin,
    };
  }

  accept(id: ConnectionId, service: ShardService): void {
    service.connections.register(this);
    this.#host.sockets.setRaw(id);
    this.#host.sockets.setHalfOpen(id);
    this.#connections.add(id, service, new AmqpConnection(id, service, this.#host));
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
  }

  disconnect(id: ConnectionId): void {
    this.#connections.get(id)?.closeWith(DISCONNECTED);
  }

  abort(id: ConnectionId): void {
    this.#connections.get(id)?.closeWith(INTERNAL_ERROR);
  }

  tick(): void {
    this.#connections.tick();
  }

  retire(): void {
    this.#connections.visit((connection) => connection.drainAndClose(SHUTDOWN));
  }

  stop(): void {
    this.#connections.visit((connection) => connection.closeWith(SHUTDOWN));
  }

  list(): ConnectionInfo[] {
    const list: ConnectionInfo[] = [];
    this.#connections.visit(({ open }) => open && list.push(open.describe()));
    return list;
  }

  close(name: string, reason: string): boolean {
    let isFound = false;
    this.#connections.visit(({ open }) => {
      if (open?.name !== name) return;
      isFound = true;
      open.fail(new AmqpError('CONNECTION_FORCED', reason));
    });
    return isFound;
  }
}
