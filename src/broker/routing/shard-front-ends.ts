/** Hosts the front ends of one shard, and maps each client connection to its front end. */
import { assert } from '../../base/assert.js';
import { shardConnectionsMax } from '../../base/limits.js';
import type { FrontEnd, ShardFrontEnd, ShardHost } from '../../frontend/front-end.js';
import type { ConnectionId } from '../../native/sockets.js';
import { REFUSALS } from '../../observability/shard-counters.js';
import type { ShardBackend } from '../../service/backend.js';
import { ShardService } from '../../service/service.js';
import { type Listener, openSession, type Session } from '../../service/session.js';
import type { MainNotices } from '../runtime/thread-messages.js';
import { connectionsByProtocol, FrontEndSlot } from './front-end-slot.js';

type Options = Omit<ShardHost, 'moveToMain'> & {
  readonly backend: ShardBackend;
  readonly sendToMain: (client: MainNotices['client']) => void;
};

type Client = {
  readonly slot: FrontEndSlot<ShardFrontEnd>;
  readonly frontEnd: ShardFrontEnd;
  readonly session: Session;
};

export class ShardFrontEnds {
  readonly #options: Options;
  readonly #slots = new Map<string, FrontEndSlot<ShardFrontEnd>>();
  readonly #clients = new Map<ConnectionId, Client>();

  constructor(frontEnds: readonly FrontEnd[], options: Options) {
    this.#options = options;
    const { config, clock, logger, counters, sockets } = options;
    const { settings } = config.cluster;
    const connectionsMax = shardConnectionsMax(settings['max.connections'], settings['num.shards']);
    const moveToMain = this.#moveToMain.bind(this);
    const host: ShardHost = { config, clock, logger, counters, sockets, moveToMain };
    for (const { protocol, loadShard, isPreloaded } of frontEnds) {
      const create = async () => new (await loadShard())(host);
      const slot = new FrontEndSlot({ protocol, connectionsMax, clock, logger, create });
      this.#slots.set(protocol, slot);
      if (isPreloaded) slot.load();
    }
  }

  get connections(): Record<string, number> {
    return connectionsByProtocol(this.#slots);
  }

  load(protocol: string): void {
    this.#slots.get(protocol)?.load();
  }

  adopt(fd: number, listener: Listener): void {
    const { config, sockets, backend } = this.#options;
    const { protocol } = listener;
    const slot = this.#slots.get(protocol);
    assert(slot !== undefined, 'the protocol is registered', { protocol });
    const isAdmitted = slot.admit(fd, (frontEnd) => {
      const id = sockets.adopt(fd);
      const sendBufferBytes = config.cluster.settings['socket.send.buffer.bytes'];
      if (sendBufferBytes > 0) sockets.setSendBufferBytes(id, sendBufferBytes);
      const session = openSession(listener, sockets.remoteAddress(id));
      this.#clients.set(id, { slot, frontEnd, session });
      frontEnd.accept(id, new ShardService(backend, session));
    });
    if (!isAdmitted) this.#refuse(fd, protocol, slot.connections);
  }

  /** Undefined if the connection is not a client's. */
  ownerOf(id: ConnectionId): ShardFrontEnd | undefined {
    return this.#clients.get(id)?.frontEnd;
  }

  /** Removes a connection, and returns its front end if it was a client's. */
  release(id: ConnectionId): ShardFrontEnd | undefined {
    const client = this.#clients.get(id);
    this.#clients.delete(id);
    client?.slot.release();
    return client?.frontEnd;
  }

  tick(): void {
    for (const { frontEnd } of this.#slots.values()) frontEnd?.tick?.();
  }

  stop(): void {
    for (const slot of this.#slots.values()) {
      slot.close();
      slot.frontEnd?.stop();
    }
  }

  #refuse(fd: number, protocol: string, connections: number): void {
    const { sockets, logger, counters } = this.#options;
    const id = sockets.adopt(fd);
    const client = sockets.remoteAddress(id);
    logger.warn({ protocol, client, connections }, 'too many client connections');
    const counter = (REFUSALS as readonly string[]).indexOf(`${protocol}-connection`);
    if (counter >= 0) counters.add('refusals', counter);
    sockets.close(id);
  }

  #moveToMain(id: ConnectionId, unread: Uint8Array): boolean {
    const { sockets, sendToMain } = this.#options;
    const session = this.#clients.get(id)?.session;
    assert(session !== undefined, 'the connection belongs to a front end', { id });
    try {
      const { fd, leftover } = sockets.detach(id);
      this.release(id);
      sendToMain({ fd, session, unread: Buffer.concat([unread, leftover]) });
      return true;
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'ENOTCONN') throw error;
      return false;
    }
  }
}
