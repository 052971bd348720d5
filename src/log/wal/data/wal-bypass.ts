/**
 * Decides which partitions skip the data WAL and sync their segments directly. Syncing a segment
 * costs about as much as writing 100 KB a second time, so it pays only for a few partitions that
 * each write much per sync. Affects speed only: either path is durable. Runs on the shard thread.
 */
import type { PartitionKey } from '../../../base/partition-key.js';
import { PartitionMap } from '../../../base/partition-map.js';

/** So few partitions bypass the WAL with batches of any size, at this many bytes per tick. */
const FEW_PARTITIONS = 2;
const FEW_PARTITIONS_BYTES_MIN = 2 << 20;

/** Segments are synced one after another, so more would delay every acknowledgement. */
const HEAVY_PARTITIONS_MAX = 8;
const LARGE_BATCH_BYTES = 32 << 10;
/** Applied per tick, so that a partition stays heavy through a short stall. */
const DECAY = 7 / 8;
/** Reached at about 4 MB/s of large batches. */
const HEAVY_BYTES_MIN = 3 << 19;

type Traffic = {
  readonly group: PartitionKey;
  /** Decaying sum of the sizes of large batches. */
  bytes: number;
};

export class WalBypass {
  /** All traffic since the last tick. */
  readonly #groups = new Set<PartitionKey>();
  #bytes = 0;
  #hasFewPartitions = false;
  readonly #large = new PartitionMap<Traffic>();
  readonly #heavy = new PartitionMap<Traffic>();

  note(group: PartitionKey, bytes: number): void {
    this.#groups.add(group);
    this.#bytes += bytes;
    if (bytes < LARGE_BATCH_BYTES) return;
    const traffic = this.#large.get(group);
    if (traffic === undefined) this.#large.set(group, { group, bytes });
    else traffic.bytes += bytes;
  }

  includes(group: PartitionKey): boolean {
    return this.#hasFewPartitions || this.#heavy.has(group);
  }

  tick(): void {
    this.#hasFewPartitions =
      this.#groups.size <= FEW_PARTITIONS && this.#bytes >= FEW_PARTITIONS_BYTES_MIN;
    this.#groups.clear();
    this.#bytes = 0;

    this.#heavy.clear();
    for (const traffic of this.#large.values()) {
      if (traffic.bytes >= HEAVY_BYTES_MIN) this.#heavy.set(traffic.group, traffic);
      traffic.bytes *= DECAY;
      if (traffic.bytes < LARGE_BATCH_BYTES) this.#large.delete(traffic.group);
    }
    if (this.#heavy.size > HEAVY_PARTITIONS_MAX) this.#heavy.clear();
  }
}
