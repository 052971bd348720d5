/**
 * Detects heavy writes to few partitions. These skip the data WAL, because syncing two segments
 * costs less than writing every byte twice (1.1 to 1.2 times the throughput for one partition).
 */
import type { PartitionKey } from '../../../base/partition-key.js';

const GROUPS_MAX = 2;
const BYTES_MIN = 2 << 20;

export class WalBypass {
  /** Traffic since the last tick. */
  readonly #groups = new Set<PartitionKey>();
  #bytes = 0;
  #isActive = false;

  get isActive(): boolean {
    return this.#isActive;
  }

  note(group: PartitionKey, bytes: number): void {
    this.#groups.add(group);
    this.#bytes += bytes;
  }

  tick(): void {
    this.#isActive = this.#groups.size <= GROUPS_MAX && this.#bytes >= BYTES_MIN;
    this.#groups.clear();
    this.#bytes = 0;
  }
}
