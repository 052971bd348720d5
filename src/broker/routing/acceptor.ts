/**
 * Listens on the node's ports. Client connections go to the shards round-robin. A peer connection
 * is read until its first frame names a thread, and moves there with any bytes that followed. Main
 * thread.
 */
import { LograftError } from '../../base/errors.js';
import type { ConnectionId, Sockets } from '../../native/sockets.js';
import type { Logger } from '../../observability/logger.js';
import type { Opening } from '../../replication/transport/auth/auth-frames.js';
import type { PeerSecurity } from '../../replication/transport/auth/peer-security.js';
import { PeerListener } from '../../replication/transport/peer-listener.js';
import {
  MAIN_SHARD,
  type PeerHello,
  type RefusalReason,
} from '../../replication/transport/peer-frame.js';
import type { NodeConfig } from '../../config/config.js';
import { TICK_MS } from '../runtime/tuning.js';
import { assert } from '../../base/assert.js';
import type { Listener } from '../../config/listeners.js';

/** Timeout for a peer's first frame. */
const HELLO_MS_MAX = 5_000;
/** Minimum interval between warnings about failed accepts. */
const WARNING_TICKS = 1_000 / TICK_MS;

export type AcceptorOptions = {
  readonly sockets: Sockets;
  readonly logger: Logger;
  readonly shards: number;
  readonly peerSecurity: PeerSecurity;
  /** This node's current hello. */
  readonly self: () => PeerHello;
  readonly onFirstClient: (listener: Listener) => void;
  readonly clientToShard: (shard: number, fd: number, listener: Listener) => void;
  readonly peerToShard: (shard: number, fd: number, opening: Opening, leftover: Uint8Array) => void;
  /** A peer's connection for the main thread itself; it stays in this socket layer. */
  readonly peerToMain: (connId: ConnectionId, opening: Opening) => void;
  readonly onPeerRefused: (from: PeerHello, reason: RefusalReason) => void;
};

export class Acceptor {
  readonly #options: AcceptorOptions;
  readonly peers: PeerListener;
  /** Each listener counts for itself, because max.connections applies per protocol and shard. */
  readonly #clients = new Map<number, { readonly listener: Listener; accepted: number }>();
  #peerListener = -1;
  #backoffs = 0;
  #ticks = 0;

  constructor(options: AcceptorOptions) {
    this.#options = options;
    const { sockets, self, onPeerRefused } = options;
    this.peers = new PeerListener({
      sockets,
      self,
      security: options.peerSecurity,
      helloTicksMax: HELLO_MS_MAX / TICK_MS,
      route: (connId, opening, shard) => this.#route(connId, opening, shard),
      onRefused: onPeerRefused,
    });
  }

  /** @throws LograftError ADDRESS_IN_USE naming the port and the flag that moves it */
  listenForPeers({ host, peerPort }: NodeConfig): void {
    this.#peerListener = this.#listen(host, peerPort, 'frames', 'peer port').listenerId;
  }

  /** Returns the listeners with the ports that they are bound to. */
  listenForClients(listeners: readonly Listener[]): Listener[] {
    return listeners.map((listener) => this.#listenOrMove(listener));
  }

  onAccepted(fd: number, listenerId: number): void {
    const { shards, onFirstClient, clientToShard } = this.#options;
    const state = this.#clients.get(listenerId);
    assert(state !== undefined, 'the listener is known', { listenerId });
    if (state.accepted === 0) onFirstClient(state.listener);
    clientToShard(state.accepted++ % shards, fd, state.listener);
  }

  tick(): void {
    this.peers.tick();
    this.#ticks += 1;
    if (this.#ticks % WARNING_TICKS === 0) this.#warnOnAcceptFailures();
  }

  /** Without this warning, connections would wait in the listen backlog with no explanation. */
  #warnOnAcceptFailures(): void {
    const { logger, sockets } = this.#options;
    const { acceptBackoffs } = sockets.counters();
    if (acceptBackoffs > this.#backoffs) {
      const times = acceptBackoffs - this.#backoffs;
      logger.warn({ times }, 'no descriptors or memory to accept connections');
    }
    this.#backoffs = acceptBackoffs;
  }

  /** Stops accepting. Established connections stay open. */
  close(): void {
    if (this.#peerListener < 0) return;
    for (const id of [...this.#clients.keys(), this.#peerListener])
      this.#options.sockets.unlisten(id);
    this.#peerListener = -1;
  }

  #listenOrMove(wanted: Listener): Listener {
    const { name, address, advertised, fallbackPorts } = wanted;
    // As a last resort, the system chooses.
    const ports = [address.port, ...(fallbackPorts ? [...fallbackPorts, 0] : [])];
    for (;;) {
      try {
        const next = ports.shift() as number;
        const { listenerId, port } = this.#listen(
          address.host,
          next,
          'handoff',
          `listener ${name}`,
        );
        let listener = wanted;
        if (next !== address.port) {
          listener = {
            ...wanted,
            address: { ...address, port },
            advertised: { ...advertised, port },
          };
          const fields = { listener: name, taken: address.port, port };
          this.#options.logger.warn(fields, 'the default port is in use: listening on another');
        }
        this.#clients.set(listenerId, { listener, accepted: 0 });
        return listener;
      } catch (error) {
        if (ports.length === 0) throw error;
      }
    }
  }

  #listen(host: string, port: number, mode: 'frames' | 'handoff', what: string) {
    try {
      return this.#options.sockets.listen(host, port, mode);
    } catch (error) {
      if (!(error instanceof LograftError)) throw error;
      throw new LograftError(
        error.code,
        `${error.message} (the ${what} of this node)`,
        'stop the process that listens there, or move all ports with --base-port',
        { cause: error },
      );
    }
  }

  #route(connId: ConnectionId, opening: Opening, shard: number): void {
    const { sockets, peerToMain, peerToShard } = this.#options;
    if (shard === MAIN_SHARD) {
      peerToMain(connId, opening);
      return;
    }
    // The node is shutting down, so its shards accept no connections.
    if (this.#peerListener < 0) {
      sockets.close(connId);
      return;
    }
    let detached: { fd: number; leftover: Buffer };
    try {
      detached = sockets.detach(connId);
    } catch (error) {
      // Input after the hello closed the connection; its close event is pending.
      if ((error as NodeJS.ErrnoException).code !== 'ENOTCONN') throw error;
      return;
    }
    peerToShard(shard, detached.fd, opening, detached.leftover);
  }
}
