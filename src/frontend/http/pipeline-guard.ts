/**
 * Handles input that follows a complete request on a connection of Node's HTTP server. Nothing runs
 * after `Connection: close` (RFC 9112, section 9.6), and an error in later input never replaces the
 * response to a request that may already have written records. Main thread.
 */
import type { ServerResponse } from 'node:http';
import type { Duplex } from 'node:stream';

export class PipelineGuard {
  /** Unfinished responses of each connection, in request order. */
  readonly #pending = new WeakMap<Duplex, Set<ServerResponse>>();
  readonly #closing = new WeakSet<Duplex>();
  readonly #failed = new WeakSet<Duplex>();

  /** Returns false if the request must be discarded. */
  admit(response: ServerResponse): boolean {
    const { socket } = response.req;
    if (this.#closing.has(socket) || socket.writableEnded) return false;
    if (!response.shouldKeepAlive) this.#closing.add(socket);
    const pending = this.#pending.get(socket) ?? new Set();
    this.#pending.set(socket, pending.add(response));
    response.once('close', () => pending.delete(response));
    return true;
  }

  /** Calls `report` for a parse error after all complete requests have been answered. */
  onClientError(socket: Duplex, report: () => void): void {
    const last = [...(this.#pending.get(socket) ?? [])].filter(({ req }) => req.complete).at(-1);
    if (last === undefined || !socket.writable) report();
    // The parser repeats its error for every further chunk of input.
    else if (!this.#failed.has(socket)) last.once('close', report);
    this.#failed.add(socket);
  }
}
