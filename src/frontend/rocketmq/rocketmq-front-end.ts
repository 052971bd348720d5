/** The connections of RocketMQ's remoting protocol on one shard: name server and broker in one. */
import { isIP } from 'node:net';
import { systemClock } from '../../base/clock.js';
import { systemLookup } from '../../base/dns.js';
import { shardConnectionsMax } from '../../base/limits.js';
import type { MonotonicMs } from '../../base/units.js';
import type { Address } from '../../config/listeners.js';
import type { ConnectionId } from '../../native/sockets.js';
import { rateLimitedWarning } from '../../observability/rate-limited-warning.js';
import type { ShardService } from '../../service/service.js';
import type { ShardFrontEnd, ShardHost } from '../front-end.js';
import { PendingLogins } from '../pending-logins.js';
import { CheckBacks } from './check-backs.js';
import { encodeHost } from './codec/message-id.js';
import { type ConnectionHost, RemotingConnection } from './remoting-connection.js';

const CHECK_INTERVAL_MS = 100;

export class RocketMqFrontEnd implements ShardFrontEnd {
  readonly #host: ConnectionHost;
  readonly #connections = new Map<ConnectionId, RemotingConnection>();
  readonly #logins: PendingLogins<ConnectionId>;
  /** By listener. */
  readonly #storeHosts = new Map<string, Promise<Buffer>>();
  #checkAtMs: MonotonicMs = 0;

  constructor({ config, sockets, logger, clock, onLogin }: ShardHost) {
    const { settings } = config.cluster;
    const connectionsMax = shardConnectionsMax(settings['max.connections'], settings['num.shards']);
    this.#logins = new PendingLogins(connectionsMax, (id) => sockets.close(id));
    this.#host = {
      sockets,
      checkBacks: new CheckBacks(),
      warn: rateLimitedWarning(logger, clock, 'RocketMQ request refused'),
      warnOfBug: rateLimitedWarning(logger, clock, 'RocketMQ request failed unexpectedly'),
      onLogin: (id) => {
        this.#logins.delete(id);
        onLogin(id);
      },
    };
  }

  accept(id: ConnectionId, service: ShardService): void {
    const { listener, principal } = service.session;
    const storeHost = this.#storeHosts.get(listener.name) ?? storeHostOf(listener.advertised);
    this.#storeHosts.set(listener.name, storeHost);
    this.#connections.set(id, new RemotingConnection(id, service, this.#host, storeHost));
    if (principal === null) this.#logins.add(id, service, this.#connections.size);
  }

  onData(id: ConnectionId, bytes: Buffer, start: number, length: number): void {
    this.#connections.get(id)?.onFrame(Buffer.from(bytes.subarray(start, start + length)));
  }

  onClosed(id: ConnectionId): void {
    this.#connections.get(id)?.release();
    this.#connections.delete(id);
    this.#logins.delete(id);
  }

  tick(): void {
    if (this.#connections.size === 0) return;
    // Clients follow real time, also when a test advances the node's clock.
    const nowMs = systemClock.monotonicMs();
    if (nowMs < this.#checkAtMs) return;
    this.#checkAtMs = nowMs + CHECK_INTERVAL_MS;
    for (const connection of this.#connections.values()) connection.tick(nowMs);
  }

  stop(): void {
    for (const connection of this.#connections.values()) connection.stop();
  }
}

/** A message id can hold only an IP address. */
async function storeHostOf({ host, port }: Address): Promise<Buffer> {
  const [address = host] = isIP(host) ? [] : await systemLookup(host).catch(() => []);
  return encodeHost(address, port);
}
