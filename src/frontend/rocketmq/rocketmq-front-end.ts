/** The connections of RocketMQ's remoting protocol on one shard: name server and broker in one. */
import { isIP } from 'node:net';
import { systemLookup } from '../../base/dns.js';
import type { NodeId } from '../../base/units.js';
import type { Address } from '../../config/listeners.js';
import type { ConnectionId } from '../../native/sockets.js';
import { rateLimitedWarning } from '../../observability/rate-limited-warning.js';
import type { ShardService } from '../../service/service.js';
import { ConnectionTable } from '../connection-table.js';
import type { ShardFrontEnd, ShardHost } from '../front-end.js';
import { CheckBacks } from './check-backs.js';
import { encodeHost } from './codec/message-id.js';
import { type ConnectionHost, RemotingConnection } from './remoting-connection.js';

const CHECK_INTERVAL_MS = 100;

export class RocketMqFrontEnd implements ShardFrontEnd {
  readonly #host: ConnectionHost;
  readonly #connections: ConnectionTable<RemotingConnection>;
  /** By listener. */
  readonly #storeHosts = new Map<string, Promise<Buffer>>();

  constructor(shard: ShardHost) {
    const { sockets, logger, clock, config } = shard;
    this.#connections = new ConnectionTable(shard, CHECK_INTERVAL_MS);
    this.#host = {
      sockets,
      checkBacks: new CheckBacks(),
      pollMsMax: config.cluster.settings['controlled.shutdown.drain.ms'],
      successors: [],
      warn: rateLimitedWarning(logger, clock, 'RocketMQ request refused'),
      onLogin: this.#connections.onLogin,
    };
  }

  accept(id: ConnectionId, service: ShardService): void {
    const { listener } = service.session;
    const storeHost = this.#storeHosts.get(listener.name) ?? storeHostOf(listener.advertised);
    this.#storeHosts.set(listener.name, storeHost);
    this.#connections.add(id, service, new RemotingConnection(id, service, this.#host, storeHost));
  }

  onData(id: ConnectionId, bytes: Buffer, start: number, length: number): void {
    this.#connections.get(id)?.onFrame(Buffer.from(bytes.subarray(start, start + length)));
  }

  onClosed(id: ConnectionId): void {
    this.#connections.get(id)?.release();
    this.#connections.delete(id);
  }

  tick(): void {
    this.#connections.tick();
  }

  drain(successors: readonly NodeId[]): number {
    this.#host.successors = successors;
    let count = 0;
    this.#connections.visit(({ routeHold }) => {
      if (routeHold.isHeld) count++;
    });
    return count;
  }

  stop(): void {
    this.#connections.visit((connection) => connection.stop());
  }
}

/** A message id can hold only an IP address. */
async function storeHostOf({ host, port }: Address): Promise<Buffer> {
  const [address = host] = isIP(host) ? [] : await systemLookup(host).catch(() => []);
  return encodeHost(address, port);
}
