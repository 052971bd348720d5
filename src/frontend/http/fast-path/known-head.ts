/**
 * Caches the parsed head of a connection's last request. Clients often repeat a head byte for byte,
 * which then needs no parsing. Shard thread.
 */
import type { RequestHead } from './request-head.js';
import type { HotRequest } from './hot-request.js';

/** Longer heads are not cached. */
const KNOWN_BYTES_MAX = 512;

export type UnderstoodHead = { readonly head: RequestHead; readonly request: HotRequest };

export class KnownHead {
  #bytes: Buffer | null = null;
  #understood: UnderstoodHead | null = null;

  /** Returns the cached result if the input at `start` begins with the cached head. */
  find(bytes: Buffer, start: number, end: number): UnderstoodHead | null {
    const known = this.#bytes;
    if (known === null || end - start < known.length) return null;
    const isSame = bytes.compare(known, 0, known.length, start, start + known.length) === 0;
    return isSame ? this.#understood : null;
  }

  /** Caches a copy of the head that begins at `start`. */
  note(bytes: Buffer, start: number, understood: UnderstoodHead): void {
    const { headBytes } = understood.head;
    if (headBytes > KNOWN_BYTES_MAX) return;
    this.#bytes = Buffer.from(bytes.subarray(start, start + headBytes));
    this.#understood = understood;
  }
}
