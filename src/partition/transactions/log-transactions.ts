/**
 * The operations on a partition's transaction index that need its log: the last stable offset,
 * rebuilding lost pages, and following truncations and the log start. Runs on the shard thread.
 */
import { LograftError } from '../../base/errors.js';
import type { Offset } from '../../base/units.js';
import type { Disk } from '../../log/disk/disk.js';
import { asStorageError } from '../../log/disk/storage-error.js';
import type { PartitionLog } from '../../log/partition-log.js';
import { crc32c } from '../../native/crc32c.js';
import type { AbortedTransaction } from '../../records/transaction-marker.js';
import { walkHeaders } from '../producers/header-walk.js';
import { replayProducers } from '../producers/producer-recovery.js';
import { serializeProducers } from '../producers/producer-snapshot.js';
import { ProducerState } from '../producers/producer-state.js';
import { AbortedFiles } from './aborted-files.js';
import { snapshotAt, type UnstableTransaction } from './transaction-index.js';

type Sources = {
  readonly disk: Disk;
  readonly log: PartitionLog;
  readonly producers: ProducerState;
  readonly replica: { readonly highWatermark: Offset };
};

export class LogTransactions {
  readonly #sources: Sources;

  constructor({ disk, log, producers, replica }: Sources) {
    this.#sources = { disk, log, producers, replica };
  }

  get lastStableOffset(): Offset {
    const { log, producers, replica } = this.#sources;
    const { highWatermark } = replica;
    const stable = producers.transactions.lastStableOffset(highWatermark);
    return Math.min(highWatermark, Math.max(stable, log.logStartOffset));
  }

  /** Those that overlap `[from, to)`, which must be stable. Throws storage errors. */
  abortedBetween(from: Offset, to: Offset): AbortedTransaction[] {
    const found = this.#lookUp(from, to);
    if (found !== null) return found;
    this.#rebuild();
    const rebuilt = this.#lookUp(from, to);
    if (rebuilt !== null) return rebuilt;
    throw new LograftError('STORAGE_FAILED', 'the index of aborted transactions is unreadable');
  }

  /** The state from which a replay can start at `offset`, a stable batch boundary. */
  capture(offset: Offset): Buffer {
    const state = { endOffset: offset, entries: () => this.#sources.producers.below(offset) };
    return serializeProducers(
      state,
      crc32c,
      snapshotAt(offset, this.abortedBetween(offset, offset)),
    );
  }

  /** Rolls the producer and transaction state back. */
  truncated(to: Offset): void {
    const { disk, log, producers } = this.#sources;
    if (producers.truncated(to)) return;
    try {
      replayProducers(disk, log, producers);
    } catch (cause) {
      // Never transient: with half of its state, the replica would serve aborted records.
      const message = `cannot rebuild the producer state: ${(cause as Error).message}`;
      throw new LograftError('STORAGE_FAILED', message, 'restart the node', { cause });
    }
  }

  /** A replay does not verify data batches, so a corrupt header may have opened a transaction. */
  repaired(endOffset: Offset): void {
    if (this.lastStableOffset < endOffset) this.#rebuild();
  }

  /** Producers whose batches are gone stay known, so that their next one is checked (KIP-360). */
  logStartMoved(offset: Offset): void {
    const { log, producers, replica } = this.#sources;
    producers.committed(Math.max(replica.highWatermark, offset, log.logStart.offset));
    try {
      producers.transactions.logStartMoved(log.logStart.offset, (cut) => this.#firstOffsets(cut));
    } catch (error) {
      // The old first offsets are safe: they hold the last stable offset at the log start.
      if (!(asStorageError(error, `read ${log.directory}`) instanceof LograftError)) throw error;
    }
  }

  #lookUp(from: Offset, to: Offset): AbortedTransaction[] | null {
    const { producers, replica } = this.#sources;
    producers.transactions.committed(replica.highWatermark);
    return producers.transactions.aborted.between(from, to);
  }

  /** Replays into a second state, so that a failure leaves the open transactions intact. */
  #rebuild(): void {
    const { disk, log, producers } = this.#sources;
    const store = new AbortedFiles(disk, log.directory);
    const replayed = new ProducerState({ store });
    try {
      store.removeAll();
      replayProducers(disk, log, replayed);
    } catch (error) {
      throw asStorageError(error, `read ${log.directory}`);
    }
    // After a restart, the old index may know of commits beyond the high watermark.
    replayed.transactions.committed(producers.transactions.committedOffset);
    producers.transactions = replayed.transactions;
  }

  #firstOffsets(transactions: readonly UnstableTransaction[]): Map<number, Offset> {
    const { disk, log } = this.#sources;
    const wanted = new Set(transactions.map(({ producerId }) => producerId));
    const found = new Map<number, Offset>();
    if (wanted.size === 0) return found;
    walkHeaders(disk, log, log.logStart.offset, ({ producerId, baseOffset }, marker) => {
      if (wanted.delete(producerId) && marker === null) found.set(producerId, baseOffset);
      return wanted.size > 0;
    });
    return found;
  }
}
