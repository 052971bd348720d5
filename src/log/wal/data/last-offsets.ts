/** How far the batches of each group reach in one file of a batch log. Pure; no thread. */
import type { GroupKey } from '../../../base/group.js';
import { GroupMap } from '../../../base/group-map.js';
import type { Offset } from '../../../base/units.js';

export type LastOffset = {
  readonly group: GroupKey;
  /** Base offset of the last batch. */
  lastOffset: Offset;
};

export class LastOffsets {
  readonly #entries = new GroupMap<LastOffset>();

  set(group: GroupKey, lastOffset: Offset): void {
    const entry = this.#entries.get(group);
    if (entry === undefined) this.#entries.set(group, { group, lastOffset });
    else entry.lastOffset = lastOffset;
  }

  /** Batches at and behind `from` count no more. True when there were any. */
  lower(group: GroupKey, from: Offset): boolean {
    const entry = this.#entries.get(group);
    if (entry === undefined || entry.lastOffset < from) return false;
    if (from > 0) entry.lastOffset = from - 1;
    else this.#entries.delete(group);
    return true;
  }

  values(): Iterable<LastOffset> {
    return this.#entries.values();
  }

  clear(): void {
    this.#entries.clear();
  }
}
