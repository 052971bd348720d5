/** Reads the committed records of a local replica, in any role. Runs on the shard thread. */
import { LograftError } from '../../../base/errors.js';
import type { Offset } from '../../../base/units.js';
import { BYTES_PER_STEP, type WorkBudget } from '../../../base/work-budget.js';
import { recordChecksum } from '../../../native/checksum.js';
import type { Warn } from '../../../observability/rate-limited-warning.js';
import type { Partition } from '../../../partition/partition.js';
import { type ReadRange, readVerifiedBytes } from '../../../partition/range-bytes.js';
import type { LogRecord } from '../../../records/records.js';
import type { AbortedTransaction } from '../../../records/transaction-marker.js';
import { RecordCursor } from './record-cursor.js';

const SCAN_BYTES = 256 << 10;
const LOOKUP_BYTES = 16 << 10;
/** Deduplication alternates between a message and its original. */
const LOOKUP_CURSORS_MAX = 2;
const ABORTED_WINDOW_OFFSETS = 256;

export type RecordPorts = {
  readonly readRange: ReadRange;
  /** Has the scrubber check the log from this offset. */
  readonly onCorruption: (partition: Partition, offset: Offset) => void;
  readonly warn: Warn;
};

/** For one step, during which the log does not change. Throws storage errors and CodecNotLoaded. */
export class ReplicaRecords {
  readonly budget: WorkBudget;
  readonly #partition: Partition;
  readonly #ports: RecordPorts;
  /** The most recently opened one first. */
  #cursors: RecordCursor[] = [];
  #last: LogRecord | null = null;
  #aborted = { from: 0, to: 0, transactions: [] as AbortedTransaction[] };

  constructor(partition: Partition, ports: RecordPorts, work: number) {
    this.#partition = partition;
    this.#ports = ports;
    this.budget = { left: work };
  }

  /** Reads some batches from `offset`, which lies between the log start and the high watermark. */
  open(offset: Offset, bytesMax = SCAN_BYTES): RecordCursor {
    const { log, replica, topic } = this.#partition;
    const warn = (skippedBatch: Offset, { message }: Error) => {
      this.#ports.warn({ topic, partition: log.partition, skippedBatch, error: message });
    };
    try {
      const range = log.locate(offset, bytesMax, replica.highWatermark);
      if (range === null)
        return new RecordCursor(new Uint8Array(), offset, replica.highWatermark, warn);
      this.budget.left -= range.length / BYTES_PER_STEP;
      const bytes = readVerifiedBytes(range, this.#ports.readRange, recordChecksum);
      return new RecordCursor(bytes, offset, range.nextOffset, warn);
    } catch (error) {
      if (!(error instanceof LograftError) || error.code !== 'CORRUPT') throw error;
      // Batch by batch, the reader gets as far as it can and reports the right one.
      if (bytesMax > 1) return this.open(offset, 1);
      this.#ports.onCorruption(this.#partition, offset);
      throw error;
    }
  }

  at(offset: Offset): LogRecord | null {
    if (this.#last?.offset === offset) return this.#last;
    let [cursor] = this.#cursors
      .filter((open) => open.offset <= offset && offset < open.endOffset)
      .sort((a, b) => b.offset - a.offset);
    if (cursor === undefined) {
      cursor = this.open(offset, LOOKUP_BYTES);
      const unfinished = this.#cursors.filter((open) => open.offset < open.endOffset);
      this.#cursors = [cursor, ...unfinished].slice(0, LOOKUP_CURSORS_MAX);
    }
    cursor.offset = offset;
    this.#last = cursor.next(this.budget, offset + 1);
    return this.#last;
  }

  /** `offset` must be stable. */
  isAborted(producerId: number, offset: Offset): boolean {
    if (offset < this.#aborted.from || offset >= this.#aborted.to) {
      const to = Math.min(offset + ABORTED_WINDOW_OFFSETS, this.#partition.lastStableOffset);
      this.#aborted = {
        from: offset,
        to,
        transactions: this.#partition.abortedBetween(offset, to),
      };
      this.budget.left -= ABORTED_WINDOW_OFFSETS;
    }
    return this.#aborted.transactions.some(
      (it) => it.producerId === producerId && it.firstOffset <= offset && offset < it.lastOffset,
    );
  }
}
