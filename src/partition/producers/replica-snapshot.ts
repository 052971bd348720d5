/**
 * The Raft snapshot of a data partition: the producer state at the log start. It lets a new replica
 * recognize retries of batches that retention has deleted. Runs on the shard thread.
 */
import type { Position } from '../../base/position.js';
import type { PartitionLog } from '../../log/partition-log.js';
import { crc32c } from '../../native/crc32c.js';
import type { StateSnapshots } from '../../replication/replica-ports.js';
import { parseProducers, type ProducerSnapshot, serializeProducers } from './producer-snapshot.js';
import type { ProducerState } from './producer-state.js';

export class ReplicaSnapshot implements StateSnapshots {
  readonly #log: PartitionLog;
  readonly #producers: ProducerState;
  #received: ProducerSnapshot | null = null;

  constructor(log: PartitionLog, producers: ProducerState) {
    this.#log = log;
    this.#producers = producers;
  }

  capture(): { readonly position: Position; readonly bytes: Uint8Array } {
    const position = this.#log.logStart;
    const { offset: endOffset } = position;
    const removed = { endOffset, entries: () => this.#producers.below(endOffset) };
    return { position, bytes: serializeProducers(removed, crc32c) };
  }

  /** Empty bytes (from an older node) and corrupt bytes give an empty state. */
  install(_position: Position, bytes: Uint8Array): void {
    this.#received = parseProducers(bytes, crc32c);
  }

  /** Applies the installed snapshot, after the log has been reset to the leader's start. */
  restore(): void {
    const received = this.#received;
    this.#received = null;
    if (received === null) this.#producers.reset();
    else this.#producers.restore(received.endOffset, received.producers, received.transactions);
  }
}
