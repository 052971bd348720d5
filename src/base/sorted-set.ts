/**
 * An ordered set as a list of sorted chunks, so that an insertion or deletion moves few items. Use
 * as a queue needs no search.
 */

const CHUNK_ITEMS_MAX = 256;

export class SortedSet<T> {
  /** No chunk is empty. */
  readonly #chunks: T[][] = [];
  readonly #compare: (a: T, b: T) => number;

  /** No two items of the set may compare as equal. */
  constructor(compare: (a: T, b: T) => number) {
    this.#compare = compare;
  }

  get first(): T | undefined {
    return this.#chunks[0]?.[0];
  }

  add(item: T): void {
    const last = this.#chunks.at(-1);
    if (last !== undefined && this.#compare(last.at(-1) as T, item) > 0) this.#insert(item);
    else if (last !== undefined && last.length < CHUNK_ITEMS_MAX) last.push(item);
    else this.#chunks.push([item]);
  }

  /** Returns whether the item was in the set. */
  delete(item: T): boolean {
    const head = this.#chunks[0];
    if (head !== undefined && head[0] === item && head.length > 1) {
      head.shift();
      return true;
    }
    const isReached = (other: T): boolean => this.#compare(other, item) >= 0;
    const index = this.#chunkIndex(isReached);
    const chunk = this.#chunks[index] ?? [];
    const at = bisect(chunk, isReached);
    if (chunk[at] !== item) return false;
    if (chunk.length === 1) this.#chunks.splice(index, 1);
    else chunk.splice(at, 1);
    return true;
  }

  /** The first item that satisfies the predicate, which must also hold for all later ones. */
  search(isReached: (item: T) => boolean): T | undefined {
    const chunk = this.#chunks[this.#chunkIndex(isReached)];
    return chunk?.[bisect(chunk, isReached)];
  }

  /** The set must not change during the iteration. */
  *[Symbol.iterator](): IterableIterator<T> {
    for (const chunk of this.#chunks) yield* chunk;
  }

  #insert(item: T): void {
    const isAfter = (other: T): boolean => this.#compare(other, item) > 0;
    const index = this.#chunkIndex(isAfter);
    const chunk = this.#chunks[index] as T[];
    chunk.splice(bisect(chunk, isAfter), 0, item);
    if (chunk.length > CHUNK_ITEMS_MAX) {
      this.#chunks.splice(index + 1, 0, chunk.splice(CHUNK_ITEMS_MAX / 2));
    }
  }

  /** The first chunk with such an item, or else the last. */
  #chunkIndex(isReached: (item: T) => boolean): number {
    const chunks = this.#chunks;
    if (chunks.length <= 1) return 0;
    const index = bisect(chunks, (chunk) => isReached(chunk.at(-1) as T));
    return Math.min(index, chunks.length - 1);
  }
}

function bisect<T>(items: readonly T[], isReached: (item: T) => boolean): number {
  let low = 0;
  let high = items.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (isReached(items[middle] as T)) high = middle;
    else low = middle + 1;
  }
  return low;
}
