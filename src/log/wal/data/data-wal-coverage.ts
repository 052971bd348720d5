/**
 * Tracks which of a replica's batches are in the shard's data WAL, and so whether a WAL commit can
 * replace a segment sync. Runs on the shard thread.
 */
import type { LograftError } from '../../../base/errors.js';
import type { PartitionKey } from '../../../base/partition-key.js';
import { readInt64 } from '../../../base/int64.js';
import type { Offset } from '../../../base/units.js';
import type { BatchOwner } from './data-wal-files.js';
import type { BatchLocation, DataWal } from './data-wal.js';
import type { ReplicaState } from '../../checkpoint/replica-state.js';

export type DataWalCoverageOptions = {
  /** Without a data WAL, segments are synced directly. */
  readonly batches: DataWal | undefined;
  readonly group: PartitionKey;
  readonly state: ReplicaState;
};

export class DataWalCoverage implements BatchOwner {
  readonly #o: DataWalCoverageOptions;
  /** All batches from this offset on are in the data WAL. Null if the last batch is not. */
  #from: Offset | null = null;
  /** Set by {@link begin}. */
  syncSegments: BatchOwner['syncSegments'] = (done) => done(null);

  constructor(options: DataWalCoverageOptions) {
    this.#o = options;
  }

  get failure(): LograftError | null {
    return this.#o.batches?.failure ?? null;
  }

  /** Every batch is either in a synced segment or in the data WAL. */
  get isComplete(): boolean {
    const { state } = this.#o;
    if (this.#from === null) return false;
    return this.#from <= state.syncedOffset;
  }

  /** Registers a recovered log that ends at `end` with the data WAL. */
  begin(end: Offset, syncSegments: BatchOwner['syncSegments']): void {
    this.syncSegments = syncSegments;
    this.#o.batches?.register(this.#o.group, this, end);
  }

  /** Everything below is on disk in segments. */
  get segmentsSyncedTo(): Offset {
    return this.#o.state.syncedOffset;
  }

  /** Call after writing a batch to its segment. `isWanted`: also append it to the data WAL. */
  add(
    isWanted: boolean,
    place: BatchLocation,
    bytes: Uint8Array,
    start: number,
    length: number,
  ): void {
    const { batches, group } = this.#o;
    const isIn = isWanted && batches?.append(group, place, bytes, start, length) === true;
    if (!isIn) this.#from = null;
    else this.#from ??= readInt64(bytes, start);
  }

  /** Records a truncation, which becomes durable with the next commit. */
  truncateTo(offset: Offset): void {
    const { batches, group } = this.#o;
    batches?.truncate(group, offset);
    if (this.#from !== null && this.#from > offset) this.#from = null;
  }

  /** Like {@link truncateTo}, but blocks until it is durable. Throws storage errors. */
  truncateNow(offset: Offset): void {
    this.truncateTo(offset);
    this.#o.batches?.commitNow();
  }

  close(): void {
    this.#o.batches?.unregister(this.#o.group);
  }
}
