/**
 * Dispatches a replica's events to its partition and its shard. One object per replica takes less
 * memory than a closure per event. Runs on the shard thread.
 */
import { assert } from '../../base/assert.js';
import type { Mark } from '../../base/mark.js';
import type { Offset } from '../../base/units.js';
import type { RaftEvent } from '../../raft/ready.js';
import type { BatchHeader } from '../../records/batch.js';
import type { Quiet } from '../../replication/quiet-groups.js';
import type { ReplicaEvent, ReplicaEvents } from '../../replication/replica.js';
import type { Partition } from '../partition.js';
import type { ReplicaSeed } from '../producers/replica-seed.js';

/** The shard's handlers, shared by all of its partitions. */
export type ShardEars = {
  roleChanged(partition: Partition): void;
  failed(partition: Partition, error: Error): void;
  damaged(partition: Partition, from: Offset): void;
  dirty(partition: Partition): void;
  quiet(partition: Partition, quiet: Quiet | null): void;
  noted(partition: Partition, event: RaftEvent | ReplicaEvent): void;
};

export class ReplicaWords implements ReplicaEvents {
  readonly #ears: ShardEars;
  readonly #seed: ReplicaSeed;
  #partition: Partition | null = null;

  constructor(ears: ShardEars, seed: ReplicaSeed) {
    this.#ears = ears;
    this.#seed = seed;
  }

  /** Call once the replica's partition exists. */
  reach(partition: Partition): void {
    this.#partition = partition;
  }

  onRole(): void {
    this.#ears.roleChanged(this.#told);
  }

  onCommitted(highWatermark: Offset): void {
    this.#told.committed(highWatermark);
  }

  onSynced(): void {
    this.#told.synced();
  }

  onAppended(batch: Readonly<BatchHeader>): void {
    this.#told.appended(batch);
  }

  onTruncated(to: Offset): void {
    this.#told.truncated(to);
  }

  onReset(): void {
    this.#seed.plant();
  }

  onMarkCommitted(mark: Mark): void {
    this.#told.markCommitted(mark);
  }

  onFailed(error: Error): void {
    this.#ears.failed(this.#told, error);
  }

  onDamaged(from: Offset): void {
    this.#ears.damaged(this.#told, from);
  }

  onDirty(): void {
    // A new replica is dirty before its partition exists. The shard then marks it itself.
    if (this.#partition !== null) this.#ears.dirty(this.#partition);
  }

  onQuiet(quiet: Quiet | null): void {
    this.#ears.quiet(this.#told, quiet);
  }

  onEvent(event: RaftEvent | ReplicaEvent): void {
    this.#ears.noted(this.#told, event);
  }

  get #told(): Partition {
    assert(this.#partition !== null, 'the partition is attached before the first event');
    return this.#partition;
  }
}

type Kind = (RaftEvent | ReplicaEvent)['kind'];

/** Many groups emit these at once when a node fails. */
const QUIET: ReadonlySet<Kind> = new Set<Kind>(['pre-vote', 'campaign']);
const LOUD: ReadonlySet<Kind> = new Set<Kind>([
  'possible-data-loss',
  'follower-lost-data',
  'append-refused',
  'storage-full',
  'malformed',
]);

export function levelOf({ kind }: RaftEvent | ReplicaEvent): 'debug' | 'info' | 'error' {
  if (QUIET.has(kind)) return 'debug';
  return LOUD.has(kind) ? 'error' : 'info';
}
