/** The MQTT connections of one shard, over TCP and WebSocket. */
import type { ConnectionId } from '../../native/sockets.js';
import { rateLimitedWarning } from '../../observability/rate-limited-warning.js';
import type { ShardService } from '../../service/service.js';
import { ConnectionTable } from '../connection-table.js';
import type { ShardFrontEnd, ShardHost } from '../front-end.js';
import { MqttError } from './codec/reasons.js';
import { PACKET_BYTES_MAX } from './limits.js';
import { type ConnectionHost, MqttConnection } from './mqtt-connection.js';

const CHECK_INTERVAL_MS = 200;
const SHUTDOWN = new MqttError('SERVER_SHUTTING_DOWN', 'this node is shutting down');
const DISCONNECTED = new MqttError('ADMINISTRATIVE_ACTION', 'closed by an administrator');

export class MqttFrontEnd implements ShardFrontEnd {
  readonly #host: ConnectionHost;
  readonly #connections: ConnectionTable<MqttConnection>;

  constructor(shard: ShardHost) {
    const { config, sockets, logger, clock } = shard;
    this.#connections = new ConnectionTable(shard, CHECK_INTERVAL_MS);
    this.#host = {
      config,
      sockets,
      protocolName: 'MQTT',
      subprotocols: ['mqtt', 'mqttv3.1'],
      messageBytesMax: PACKET_BYTES_MAX,
      inputBytes: 0,
      warn: rateLimitedWarning(logger, clock, 'MQTT packet or connection refused'),
      onLogin: this.#connections.onLogin,
    };
  }

  accept(id: ConnectionId, service: ShardService): void {
    this.#connections.add(id, service, new MqttConnection(id, service, this.#host));
  }

  onData(id: ConnectionId, bytes: Buffer, start: number, length: number): void {
    this.#connections.get(id)?.stream.onData(bytes.subarray(start, start + length));
  }

  onReadEnded(id: ConnectionId): void {
    this.#connections.get(id)?.stream.onReadEnded();
  }

  onClosed(id: ConnectionId): void {
    const connection = this.#connections.get(id);
    this.#connections.delete(id);
    connection?.stream.destroy();
    connection?.onEnd();
  }

  disconnect(id: ConnectionId): void {
    this.#connections.get(id)?.close(DISCONNECTED);
  }

  abort(id: ConnectionId): void {
    this.#connections.get(id)?.abort();
  }

  tick(): void {
    this.#connections.tick();
  }

  retire(): void {
    this.#connections.visit((connection) => connection.close(SHUTDOWN));
  }

  stop(): void {
    this.retire();
  }
}
