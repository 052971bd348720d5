/** The MQTT connections of one shard, over TCP and WebSocket. */
import { systemClock } from '../../base/clock.js';
import { shardConnectionsMax } from '../../base/limits.js';
import type { MonotonicMs } from '../../base/units.js';
import type { ConnectionId } from '../../native/sockets.js';
import { rateLimitedWarning } from '../../observability/rate-limited-warning.js';
import type { ShardService } from '../../service/service.js';
import type { ShardFrontEnd, ShardHost } from '../front-end.js';
import { PendingLogins } from '../pending-logins.js';
import { MqttError } from './codec/reasons.js';
import { PACKET_BYTES_MAX } from './limits.js';
import { type ConnectionHost, MqttConnection } from './mqtt-connection.js';

const CHECK_INTERVAL_MS = 200;
const SHUTDOWN = new MqttError('SERVER_SHUTTING_DOWN', 'this node is shutting down');
const DISCONNECTED = new MqttError('ADMINISTRATIVE_ACTION', 'closed by an administrator');

export class MqttFrontEnd implements ShardFrontEnd {
  readonly #host: ConnectionHost;
  readonly #connections = new Map<ConnectionId, MqttConnection>();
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
      protocolName: 'MQTT',
      subprotocols: ['mqtt', 'mqttv3.1'],
      messageBytesMax: PACKET_BYTES_MAX,
      inputBytes: 0,
      warn: rateLimitedWarning(logger, clock, 'MQTT packet or connection refused'),
      warnOfBug: rateLimitedWarning(logger, clock, 'MQTT packet failed unexpectedly'),
      onLogin: (id) => {
        this.#logins.delete(id);
        onLogin(id);
      },
    };
  }

  accept(id: ConnectionId, service: ShardService): void {
    this.#connections.set(id, new MqttConnection(id, service, this.#host));
    if (service.session.principal === null) this.#logins.add(id, service, this.#connections.size);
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
    this.#logins.delete(id);
    connection?.stream.destroy();
    connection?.onEnd();
  }

  disconnect(id: ConnectionId): void {
    this.#connections.get(id)?.close(DISCONNECTED);
  }

  tick(): void {
    if (this.#connections.size === 0) return;
    const nowMs = systemClock.monotonicMs();
    if (nowMs < this.#checkAtMs) return;
    this.#checkAtMs = nowMs + CHECK_INTERVAL_MS;
    for (const connection of this.#connections.values()) connection.tick(nowMs);
  }

  retire(): void {
    for (const connection of this.#connections.values()) connection.close(SHUTDOWN);
  }

  stop(): void {
    this.retire();
  }
}
