/**
 * Bounds the number and age of accepted peer connections that have not finished a handshake. At the
 * limit, the address with the most connections loses its oldest. Refusing the newest instead would
 * let idle connections lock real peers out.
 */
import type { ConnectionId } from '../../native/sockets.js';

export const PENDING_MAX = 256;

export class PendingConnections<Connection = ConnectionId> {
  /** Oldest first. */
  readonly #entries = new Map<Connection, { readonly host: string; ticks: number }>();
  readonly #ticksMax: number;
  readonly #close: (connection: Connection, reason: string) => void;

  constructor(ticksMax: number, close: (connection: Connection, reason: string) => void) {
    this.#ticksMax = ticksMax;
    this.#close = close;
  }

  has(connection: Connection): boolean {
    return this.#entries.has(connection);
  }

  /** `address` is `host:port`. */
  add(connection: Connection, address: string): void {
    if (this.#entries.size >= PENDING_MAX) this.#evictOne();
    this.#entries.set(connection, { host: address.replace(/:\d+$/, ''), ticks: 0 });
  }

  delete(connection: Connection): boolean {
    return this.#entries.delete(connection);
  }

  tick(): void {
    for (const [connection, entry] of this.#entries) {
      if (++entry.ticks >= this.#ticksMax) this.#drop(connection, 'the handshake timed out');
    }
  }

  #evictOne(): void {
    const counts = new Map<string, number>();
    for (const { host } of this.#entries.values()) counts.set(host, (counts.get(host) ?? 0) + 1);
    const most = Math.max(...counts.values());
    for (const [connection, { host }] of this.#entries) {
      if (counts.get(host) === most) return this.#drop(connection, 'too many pending handshakes');
    }
  }

  #drop(connection: Connection, reason: string): void {
    this.#entries.delete(connection);
    this.#close(connection, reason);
  }
}
