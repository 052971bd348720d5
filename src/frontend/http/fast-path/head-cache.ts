/**
 * Caches the parsed head of a connection's last request. Clients often repeat a head byte for byte,
 * which then needs no parsing. Shard thread.
 */
import type { RequestHead } from './request-head.js';
import type { FastRequest } from './fast-request.js';

/** Longer heads are not cached. This fits a typical bearer token. */
const CACHED_BYTES_MAX = 2048;

export type ParsedHead = { readonly head: RequestHead; readonly request: FastRequest };

export class HeadCache {
  #bytes: Buffer | null = null;
  #parsed: ParsedHead | null = null;

  /** Returns the cached result if the input at `start` begins with the cached head. */
  find(bytes: Buffer, start: number, end: number): ParsedHead | null {
    const known = this.#bytes;
    if (known === null || end - start < known.length) return null;
    const isSame = bytes.compare(known, 0, known.length, start, start + known.length) === 0;
    return isSame ? this.#parsed : null;
  }

  /** Caches a copy of the head that begins at `start`. */
  store(bytes: Buffer, start: number, parsed: ParsedHead): void {
    const { headBytes } = parsed.head;
    if (headBytes > CACHED_BYTES_MAX) return;
    this.#bytes = Buffer.from(bytes.subarray(start, start + headBytes));
    this.#parsed = parsed;
  }
}
