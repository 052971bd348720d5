/**
 * One replica's log in the shard's batch log: what of it is there, and so what a commit is worth.
 * Promise: {@link BatchCover.isWhole} only when every batch is in a synced segment or in the batch
 * log. Thread: the shard's.
 */
import type { LograftError } from '../../../base/errors.js';
import type { GroupKey } from '../../../base/group.js';
import { readInt64 } from '../../../base/int64.js';
import type { Offset } from '../../../base/units.js';
import type { BatchOwner, BatchPlace, BatchWal } from './batch-wal.js';
import type { ReplicaState } from '../../checkpoint/replica-state.js';

export type BatchCoverOptions = {
  /** Undefined: nothing is covered, segments are synced. */
  readonly batches: BatchWal | undefined;
  readonly group: GroupKey;
  readonly state: ReplicaState;
};

export class BatchCover implements BatchOwner {
  readonly #o: BatchCoverOptions;
  /** All batches from here to the log's end are in the batch log; null: the last one is not. */
  #from: Offset | null = null;
  /** Given by {@link begin}. */
  syncSegments: BatchOwner['syncSegments'] = (done) => done(null);

  constructor(options: BatchCoverOptions) {
    this.#o = options;
  }

  get failure(): LograftError | null {
    return this.#o.batches?.failure ?? null;
  }

  /** Every batch is where a commit of the batch log, or an earlier sync, makes it durable. */
  get isWhole(): boolean {
    const { state } = this.#o;
    if (this.#from === null) return false;
    return this.#from <= state.syncedOffset;
  }

  /** The log was recovered and ends at `end`; `syncSegments` makes its segments durable. */
  begin(end: Offset, syncSegments: BatchOwner['syncSegments']): void {
    this.syncSegments = syncSegments;
    this.#o.batches?.register(this.#o.group, this, end);
  }

  /** Everything below is on disk in segments. */
  get segmentsSyncedTo(): Offset {
    return this.#o.state.syncedOffset;
  }

  /** One batch was written to its segment; `isWanted`: its topic is `synced`. */
  add(
    isWanted: boolean,
    place: BatchPlace,
    bytes: Uint8Array,
    start: number,
    length: number,
  ): void {
    const { batches, group } = this.#o;
    const isIn = isWanted && batches?.append(group, place, bytes, start, length) === true;
    if (!isIn) this.#from = null;
    else this.#from ??= readInt64(bytes, start);
  }

  /** The log ends at `offset` now; durable with the next commit. */
  truncateTo(offset: Offset): void {
    const { batches, group } = this.#o;
    batches?.takeBack(group, offset);
    if (this.#from !== null && this.#from > offset) this.#from = null;
  }

  /** As {@link truncateTo}, durable when this returns. Blocks, throws what the disk said. */
  truncateNow(offset: Offset): void {
    this.truncateTo(offset);
    this.#o.batches?.commitNow();
  }

  close(): void {
    this.#o.batches?.unregister(this.#o.group);
  }
}
