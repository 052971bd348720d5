/**
 * Which groups have said something to the write-ahead log that an acknowledgement rests on and that
 * is not where it must be: on the disk or, for loose words, in the page cache. Shard thread.
 */
import type { GroupKey } from '../../../base/group.js';
import { GroupMap } from '../../../base/group-map.js';

type Word = { readonly group: GroupKey; readonly number: number };

export class AwaitedWords {
  /** The newest one of each group. */
  readonly #forDisk = new GroupMap<Word>();
  readonly #forCache = new GroupMap<Word>();
  #count = 0;

  /** Words so far: what is written, or synced, from now on covers them. */
  get count(): number {
    return this.#count;
  }

  has(group: GroupKey): boolean {
    return this.needsDisk(group) || (this.#forCache.size > 0 && this.#forCache.has(group));
  }

  needsDisk(group: GroupKey): boolean {
    return this.#forDisk.size > 0 && this.#forDisk.has(group);
  }

  say(group: GroupKey, isLoose: boolean): void {
    (isLoose ? this.#forCache : this.#forDisk).set(group, { group, number: ++this.#count });
  }

  forget(group: GroupKey): void {
    this.#forDisk.delete(group);
    this.#forCache.delete(group);
  }

  /** The first so many are in the page cache. */
  written(count: number): void {
    drop(this.#forCache, count);
  }

  /** The first so many are on the disk. */
  synced(count: number): void {
    drop(this.#forDisk, count);
    drop(this.#forCache, count);
  }
}

function drop(words: GroupMap<Word>, count: number): void {
  if (words.size === 0) return;
  for (const { group, number } of [...words.values()]) if (number <= count) words.delete(group);
}
