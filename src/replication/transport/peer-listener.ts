/**
 * The peer listener. It reads each connection's greeting and passes the connection to the thread
 * that it names. A late or oversized greeting closes the connection. Main thread.
 */
import type { ConnectionId, Sockets } from '../../native/sockets.js';
import {
  acceptHello,
  encodeRefusal,
  type Greeting,
  HELLO_BYTES_MAX,
  type PeerHello,
  type RefusalReason,
  refusalOf,
} from './peer-frame.js';

/** The limit on connections that have not sent a greeting. */
const WAITING_MAX = 256;
/** The limit on remembered refusals. */
const REFUSED_MAX = 1_024;

export type PeerListenerOptions = {
  readonly sockets: Sockets;
  /** A function, because the cluster id may be assigned later. */
  readonly self: () => PeerHello;
  /** The timeout for the greeting. */
  readonly helloTicksMax: number;
  /**
   * Passes an accepted connection to the main thread's links or to a shard. `helloBytes` is a copy
   * of the greeting frame.
   */
  readonly route: (connId: ConnectionId, greeting: Greeting, helloBytes: Uint8Array) => void;
  /** `from` is the identity that the refused node claims. */
  readonly onRefused?: (from: PeerHello, reason: RefusalReason) => void;
};

export class PeerListener {
  readonly #options: PeerListenerOptions;
  /** Ticks left, by connection. */
  readonly #waiting = new Map<ConnectionId, number>();
  /** A refused node redials several times a second, so each reason is reported only once. */
  readonly #refused = new Map<string, RefusalReason>();

  constructor(options: PeerListenerOptions) {
    this.#options = options;
  }

  owns(connId: ConnectionId): boolean {
    return this.#waiting.has(connId);
  }

  onOpened(connId: ConnectionId): void {
    const { sockets, helloTicksMax } = this.#options;
    if (this.#waiting.size >= WAITING_MAX) {
      sockets.close(connId);
      return;
    }
    sockets.setFrameBytesMax(connId, HELLO_BYTES_MAX);
    this.#waiting.set(connId, helloTicksMax);
  }

  onFrame(connId: ConnectionId, bytes: Uint8Array, start: number, length: number): void {
    if (!this.#waiting.delete(connId)) return;
    const { sockets, self, route } = this.#options;
    const greeting = acceptHello(bytes, start, length);
    const reason = typeof greeting === 'string' ? greeting : refusalOf(greeting, self());
    if (typeof greeting === 'string' || reason !== null) {
      const refusal = { reason: reason ?? 'not-a-peer', shards: self().shards } as const;
      sockets.write(connId, encodeRefusal(refusal));
      sockets.close(connId);
      if (typeof greeting !== 'string') this.#reportRefusal(greeting, refusal.reason);
      return;
    }
    this.#refused.delete(linkOf(greeting));
    route(connId, greeting, new Uint8Array(bytes.subarray(start, start + length)));
  }

  #reportRefusal(from: Greeting, reason: RefusalReason): void {
    if (this.#refused.get(linkOf(from)) === reason) return;
    if (this.#refused.size >= REFUSED_MAX) this.#refused.clear();
    this.#refused.set(linkOf(from), reason);
    this.#options.onRefused?.(from, reason);
  }

  onClosed(connId: ConnectionId): void {
    this.#waiting.delete(connId);
  }

  tick(): void {
    for (const [connId, ticks] of this.#waiting) {
      if (ticks > 1) this.#waiting.set(connId, ticks - 1);
      else {
        this.#waiting.delete(connId);
        this.#options.sockets.close(connId);
      }
    }
  }
}

function linkOf({ nodeId, shard, toShard }: Greeting): string {
  return `${nodeId}/${shard}/${toShard}`;
}
