/**
 * Whether few logs bring much at the moment: that is better written once, as a sync of two segments
 * costs less than a second copy of every byte (measured: 1.1 to 1.2 times the throughput of one
 * partition). Thread: the shard's.
 */
import type { GroupKey } from '../../../base/group.js';

const GROUPS_MAX = 2;
const BYTES_MIN = 2 << 20;

export class NarrowLoad {
  /** What came since the last tick, and what that means until the next one. */
  readonly #groups = new Set<GroupKey>();
  #bytes = 0;
  #isNow = false;

  get isNow(): boolean {
    return this.#isNow;
  }

  note(group: GroupKey, bytes: number): void {
    this.#groups.add(group);
    this.#bytes += bytes;
  }

  tick(): void {
    this.#isNow = this.#groups.size <= GROUPS_MAX && this.#bytes >= BYTES_MIN;
    this.#groups.clear();
    this.#bytes = 0;
  }
}
