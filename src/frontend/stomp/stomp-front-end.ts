/** The STOMP connections of one shard, over TCP and WebSocket. */
import type { ConnectionId } from '../../native/sockets.js';
import { rateLimitedWarning } from '../../observability/rate-limited-warning.js';
import { DestinationError } from '../../service/destinations/destination-error.js';
import { FRAME_BYTES_MAX } from '../../service/destinations/limits.js';
import type { ShardService } from '../../service/service.js';
import { ConnectionTable } from '../connection-table.js';
import type { ShardFrontEnd, ShardHost } from '../front-end.js';
import { type ConnectionHost, StompConnection } from './stomp-connection.js';

const CHECK_INTERVAL_MS = 50;
const SHUTDOWN = new DestinationError('unavailable', 'this node is shutting down');
const DISCONNECTED = new DestinationError('unavailable', 'closed by an administrator');

export class StompFrontEnd implements ShardFrontEnd {
  readonly #host: ConnectionHost;
  readonly #connections: ConnectionTable<StompConnection>;

  constructor(shard: ShardHost) {
    const { config, sockets, logger, clock } = shard;
    this.#connections = new ConnectionTable(shard, CHECK_INTERVAL_MS);
    this.#host = {
      config,
      sockets,
      protocolName: 'STOMP',
      // Early clients, and ActiveMQ's own examples, offer the last one.
      subprotocols: ['v12.stomp', 'v11.stomp', 'v10.stomp', 'stomp'],
      messageBytesMax: FRAME_BYTES_MAX,
      warn: rateLimitedWarning(logger, clock, 'STOMP frame or connection refused'),
      onLogin: this.#connections.onLogin,
    };
  }

  accept(id: ConnectionId, service: ShardService): void {
    this.#connections.add(id, service, new StompConnection(id, service, this.#host));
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
  }

  disconnect(id: ConnectionId): void {
    this.#connections.get(id)?.fail(DISCONNECTED);
  }

  abort(id: ConnectionId): void {
    this.#connections.get(id)?.endWithInternalError();
  }

  tick(): void {
    this.#connections.tick();
  }

  retire(): void {
    this.#connections.visit((connection) => connection.fail(SHUTDOWN));
  }

  stop(): void {
    this.#connections.visit((connection) => connection.abort(SHUTDOWN.message));
  }
}
