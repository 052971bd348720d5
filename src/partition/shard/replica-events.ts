/**
 * Dispatches a replica's events to its partition and its shard. One object per replica takes less
 * memory than a closure per event. Runs on the shard thread.
 */
import { assert } from '../../base/assert.js';
import type { ControlEntry } from '../../base/control-entry.js';
import type { Offset } from '../../base/units.js';
import type { RaftEvent } from '../../raft/ready.js';
import type { BatchHeader } from '../../records/batch.js';
import type { QuiescentState } from '../../replication/quiescence-tracker.js';
import type { ReplicaEvent, ReplicaEvents } from '../../replication/replica.js';
import type { Partition } from '../partition.js';
import type { ReplicaSnapshot } from '../producers/replica-snapshot.js';

/** The shard's handlers, shared by all of its partitions. */
export type ShardListener = {
  roleChanged(partition: Partition): void;
  failed(partition: Partition, error: Error): void;
  damaged(partition: Partition, from: Offset): void;
  dirty(partition: Partition): void;
  quiet(partition: Partition, quiet: QuiescentState | null): void;
  event(partition: Partition, event: RaftEvent | ReplicaEvent): void;
};

export class ReplicaEventDispatcher implements ReplicaEvents {
  readonly #listener: ShardListener;
  readonly #snapshot: ReplicaSnapshot;
  #partition: Partition | null = null;

  constructor(listener: ShardListener, snapshot: ReplicaSnapshot) {
    this.#listener = listener;
    this.#snapshot = snapshot;
  }

  /** Call once the replica's partition exists. */
  attach(partition: Partition): void {
    this.#partition = partition;
  }

  onRole(): void {
    this.#listener.roleChanged(this.#attached);
  }

  onCommitted(highWatermark: Offset): void {
    this.#attached.committed(highWatermark);
  }

  onSynced(): void {
    this.#attached.synced();
  }

  onAppended(batch: Readonly<BatchHeader>, bytes: Uint8Array, start: number): void {
    this.#attached.appended(batch, bytes, start);
  }

  onTruncated(to: Offset): void {
    this.#attached.truncated(to);
  }

  onReset(): void {
    this.#snapshot.restore();
  }

  onControlEntryCommitted(entry: ControlEntry): void {
    this.#attached.controlEntryCommitted(entry);
  }

  onFailed(error: Error): void {
    this.#listener.failed(this.#attached, error);
  }

  onCorruption(from: Offset): void {
    this.#listener.damaged(this.#attached, from);
  }

  onDirty(): void {
    // A new replica is dirty before its partition exists. The shard then marks it itself.
    if (this.#partition !== null) this.#listener.dirty(this.#partition);
  }

  onQuiescence(quiet: QuiescentState | null): void {
    this.#listener.quiet(this.#attached, quiet);
  }

  onEvent(event: RaftEvent | ReplicaEvent): void {
    this.#listener.event(this.#attached, event);
  }

  get #attached(): Partition {
    assert(this.#partition !== null, 'the partition is attached before the first event');
    return this.#partition;
  }
}

type Kind = (RaftEvent | ReplicaEvent)['kind'];

/** Many groups emit these at once when a node fails. */
const DEBUG_EVENTS: ReadonlySet<Kind> = new Set<Kind>(['pre-vote', 'campaign']);
const ERROR_EVENTS: ReadonlySet<Kind> = new Set<Kind>([
  'possible-data-loss',
  'follower-lost-data',
  'append-refused',
  'storage-full',
  'malformed',
]);

export function levelOf({ kind }: RaftEvent | ReplicaEvent): 'debug' | 'info' | 'error' {
  if (DEBUG_EVENTS.has(kind)) return 'debug';
  return ERROR_EVENTS.has(kind) ? 'error' : 'info';
}
