/** Bounds the pages that sealed chunks hold in memory. The oldest goes first, so a hit is free. */

type Page = { readonly byteLength: number };
type Slot = {
  readonly pages: (Page | undefined)[];
  readonly index: number;
  readonly bytes: number;
};

/** V8's own memory for a typed array and its slot. */
const OVERHEAD_BYTES = 256;

export class PageCache {
  readonly #bytesMax: number;
  readonly #slots: Slot[] = [];
  #bytes = 0;

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax;
  }

  /** Sets `pages[index]` until the page is evicted. */
  keep<P extends Page>(pages: (P | undefined)[], index: number, page: P): P {
    const bytes = page.byteLength + OVERHEAD_BYTES;
    this.#bytes += bytes;
    while (this.#bytes > this.#bytesMax && this.#slots.length > 0) {
      const oldest = this.#slots.shift() as Slot;
      oldest.pages[oldest.index] = undefined;
      this.#bytes -= oldest.bytes;
    }
    this.#slots.push({ pages, index, bytes });
    pages[index] = page;
    return page;
  }
}

/** Separate, so that reading a backlog in order does not evict what every request needs. */
export type PageCaches = { readonly rows: PageCache; readonly lookups: PageCache };
