/**
 * The peer listener. It reads each connection's first frame, a greeting, an authentication preface
 * or a tunnel request, and passes the connection to the thread that it names. The connection is
 * closed if that frame is late or oversized, or its method is not accepted. Main thread.
 */
import type { NodeId } from '../../base/units.js';
import type { ConnectionId } from '../../native/sockets.js';
import { decodePreface, encodeRejection, type Opening, type Preface } from './auth/auth-frames.js';
import type { PeerMethod, PeerSecurity } from './auth/peer-security.js';
import { GreetingCheck, type GreetingCheckOptions } from './greeting-check.js';
import { acceptHello, encodeRefusal, HELLO_BYTES_MAX, MAIN_SHARD } from './peer-frame.js';
import { PendingConnections } from './pending-connections.js';
import { decodeTunnelRequest } from './relay/relay-frames.js';

export type PeerListenerOptions = GreetingCheckOptions & {
  readonly security: PeerSecurity;
  /** The timeout for the first frame. */
  readonly helloTicksMax: number;
  /** Passes a connection to the links of a shard or of the main thread. */
  readonly route: (connId: ConnectionId, opening: Opening, shard: number) => void;
};

export class PeerListener {
  readonly #options: PeerListenerOptions;
  readonly #waiting: PendingConnections;
  readonly #greetings: GreetingCheck;

  constructor(options: PeerListenerOptions) {
    const { helloTicksMax, sockets } = options;
    this.#options = options;
    this.#waiting = new PendingConnections(helloTicksMax, (connId) => sockets.close(connId));
    this.#greetings = new GreetingCheck(options);
  }

  owns(connId: ConnectionId): boolean {
    return this.#waiting.has(connId);
  }

  onOpened(connId: ConnectionId): void {
    const { sockets } = this.#options;
    sockets.setFrameBytesMax(connId, HELLO_BYTES_MAX);
    this.#waiting.add(connId, sockets.remoteAddress(connId));
  }

  onFrame(connId: ConnectionId, bytes: Uint8Array, start: number, length: number): void {
    if (!this.#waiting.delete(connId)) return;
    const { sockets, security, self, route } = this.#options;
    const frame = bytes.subarray(start, start + length);
    const tunnel = decodeTunnelRequest(frame);
    if (tunnel !== null) {
      if (tunnel.toShard >= self().shards) return sockets.close(connId);
      return route(connId, tunnel, tunnel.toShard);
    }
    const preface = decodePreface(frame);
    if (preface !== null) return this.#onPreface(connId, preface);
    const greeting = acceptHello(bytes, start, length);
    if (security.accepted.includes('none')) {
      if (this.#greetings.admit(connId, greeting)) route(connId, greeting, greeting.toShard);
    } else if (typeof greeting === 'string') sockets.close(connId);
    else this.#rejectMethod(connId, greeting.nodeId, 'none');
  }

  onClosed(connId: ConnectionId): void {
    this.#waiting.delete(connId);
  }

  tick(): void {
    this.#waiting.tick();
  }

  #onPreface(connId: ConnectionId, preface: Preface): void {
    const { security, self, route } = this.#options;
    const { method, nodeId, toShard } = preface;
    if (!security.accepted.includes(method)) return this.#rejectMethod(connId, nodeId, method);
    // The main thread refuses a missing shard, but only after the peer has authenticated.
    route(connId, preface, toShard < self().shards ? toShard : MAIN_SHARD);
  }

  #rejectMethod(connId: ConnectionId, peer: NodeId, method: PeerMethod): void {
    const { sockets, security } = this.#options;
    const accepted = security.accepted.join(', ');
    const detail = `the peer has peers.security ${method}, but this node accepts ${accepted}`;
    const address = sockets.remoteAddress(connId);
    security.failures.record({ peer, address, cause: 'method', detail });
    // A release without authentication logs the reason of a refusal.
    const refusal = { reason: 'authentication-required', shards: 0 } as const;
    sockets.write(connId, method === 'none' ? encodeRefusal(refusal) : encodeRejection('method'));
    sockets.close(connId);
  }
}
