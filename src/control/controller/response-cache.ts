/**
 * Caches the responses that wrote no records, by request id, so that a delayed duplicate of a
 * rejected request cannot succeed. Results of writes are stored in the image instead. Holds two
 * generations, bounded in count and bytes, for one controller epoch. Main thread.
 */
import { Packr } from 'msgpackr/pack';
import type { Offset } from '../../base/units.js';
import { OUTCOME_BYTES_MAX, REQUESTS_PENDING_MAX } from '../limits.js';

export type CachedResponse = { readonly endOffset: Offset; readonly value: unknown };

const packr = new Packr({ useRecords: false });

export class ResponseCache {
  #current = new Map<string, CachedResponse>();
  #currentBytes = 0;
  #previous: ReadonlyMap<string, CachedResponse> = new Map();

  find(requestId: string): CachedResponse | undefined {
    return this.#current.get(requestId) ?? this.#previous.get(requestId);
  }

  add(requestId: string, { endOffset, value }: CachedResponse): void {
    const isFull = this.#current.size >= REQUESTS_PENDING_MAX;
    if (isFull || this.#currentBytes >= OUTCOME_BYTES_MAX) {
      this.#previous = this.#current;
      this.#current = new Map();
      this.#currentBytes = 0;
    }
    this.#current.set(requestId, { endOffset, value });
    this.#currentBytes += packr.pack(value).length;
  }
}
