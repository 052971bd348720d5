/**
 * What a replica is given beside its log's new beginning: the producers whose batches retention has
 * removed there, so that a retry of theirs is known on every replica. What came later follows from
 * the log. Shard thread.
 */
import type { Position } from '../../base/position.js';
import type { PartitionLog } from '../../log/partition-log.js';
import { crc32c } from '../../native/crc32c.js';
import type { StateSnapshots } from '../../replication/replica-ports.js';
import { parseProducers, type ProducerSnapshot, serialiseProducers } from './producer-snapshot.js';
import type { ProducerState } from './producer-state.js';

export class ReplicaSeed implements StateSnapshots {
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
    return { position, bytes: serialiseProducers(removed, crc32c) };
  }

  /** Older nodes send nothing here, and bytes that are damaged say nothing. */
  install(_position: Position, bytes: Uint8Array): void {
    this.#received = parseProducers(bytes, crc32c);
  }

  /** The log is empty, and begins where the leader's does. */
  plant(): void {
    const received = this.#received;
    this.#received = null;
    if (received === null) this.#producers.reset();
    else this.#producers.restore(received.endOffset, received.producers);
  }
}
