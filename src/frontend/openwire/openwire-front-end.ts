/** The OpenWire connections of one shard. */
import type { ConnectionId } from '../../native/sockets.js';
import { INTERNAL_ERROR_TEXT } from '../../observability/error-boundary.js';
import { rateLimitedWarning } from '../../observability/rate-limited-warning.js';
import { DestinationError } from '../../service/destinations/destination-error.js';
import type { ShardService } from '../../service/service.js';
import { ConnectionTable } from '../connection-table.js';
import type { ShardFrontEnd, ShardHost } from '../front-end.js';
import { type ConnectionHost, OpenWireConnection } from './openwire-connection.js';

const CHECK_INTERVAL_MS = 100;
const INTERNAL_ERROR = new DestinationError('unavailable', INTERNAL_ERROR_TEXT);
const SHUTDOWN = new DestinationError('unavailable', 'the node is shutting down');
const DISCONNECTED = new DestinationError('illegal-state', 'closed by an administrator');

export class OpenWireFrontEnd implements ShardFrontEnd {
  readonly #host: ConnectionHost;
  readonly #connections: ConnectionTable<OpenWireConnection>;

  constructor(shard: ShardHost) {
    const { sockets, logger, clock } = shard;
    this.#connections = new ConnectionTable(shard, CHECK_INTERVAL_MS);
    this.#host = {
      sockets,
      warn: rateLimitedWarning(logger, clock, 'OpenWire command or connection failed'),
      onLogin: this.#connections.onLogin,
    };
  }

  accept(id: ConnectionId, service: ShardService): void {
    this.#host.sockets.setRaw(id);
    this.#host.sockets.setHalfOpen(id);
    this.#connections.add(id, service, new OpenWireConnection(id, service, this.#host));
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
    this.#connections.get(id)?.close(DISCONNECTED);
  }

  abort(id: ConnectionId): void {
    this.#connections.get(id)?.close(INTERNAL_ERROR);
  }

  tick(): void {
    this.#connections.tick();
  }

  retire(): void {
    this.#connections.visit((connection) => connection.drain(SHUTDOWN));
  }

  stop(): void {
    this.#connections.visit((connection) => connection.close(SHUTDOWN));
  }
}
