/**
 * The messages of a queue in memory, with their attribute index. Batches are freed in any order, so
 * one unacknowledged message does not keep the later ones. Pure.
 */
import { bisect } from '../../base/bisect.js';
import { copyBytes } from '../../base/copy-bytes.js';
import type { Offset } from '../../base/units.js';
import { BATCH_HEADER_BYTES, type BatchHeader, readBatchHeader } from '../../records/batch.js';
import { type LogRecord, readRecord } from '../../records/records.js';
import { VarintReader } from '../../records/varint.js';
import { chunkIndexOf, OpenChunk } from '../index/chunks/chunk.js';
import type { IndexedLog } from '../index/select/indexed-log.js';

const CHUNK_ROWS_MAX = 1_024;
/** Estimates of the memory beyond the encoded bytes. */
const BATCH_OVERHEAD_BYTES = 512;
const ROW_BYTES = 96;

type StoredBatch = {
  readonly header: BatchHeader;
  readonly bytes: Uint8Array;
  /** Where each record starts in `bytes`. */
  readonly starts: readonly number[];
};

export type DecodedBatch = StoredBatch & { readonly records: readonly LogRecord[] };

/** What a batch adds to {@link MemoryLog.sizeBytes}. */
export function footprintOf(count: number, bytes: number): number {
  return BATCH_OVERHEAD_BYTES + bytes + count * ROW_BYTES;
}

export class MemoryLog {
  endOffset: Offset = 0;
  /** Invariant: contiguous up to `endOffset`, or empty. */
  readonly #chunks: OpenChunk[] = [];
  /** By offset, with gaps. */
  readonly #batches: StoredBatch[] = [];
  #batchBytes = 0;

  get sizeBytes(): number {
    return this.#batchBytes + (this.endOffset - this.indexStartOffset) * ROW_BYTES;
  }

  get indexStartOffset(): Offset {
    return this.#chunks[0]?.span.baseOffset ?? this.endOffset;
  }

  /** Copies an uncompressed batch as the next one to append. Throws CORRUPT. */
  decode(batch: Uint8Array): DecodedBatch {
    const bytes = copyBytes(batch);
    const header = { ...readBatchHeader(bytes, 0), baseOffset: this.endOffset };
    const reader = new VarintReader(bytes, BATCH_HEADER_BYTES, bytes.length - BATCH_HEADER_BYTES);
    const starts: number[] = [];
    const records: LogRecord[] = [];
    while (records.length < header.recordCount) {
      starts.push(reader.at);
      records.push(readRecord(reader, header));
    }
    return { header, bytes, starts, records };
  }

  append({ header, bytes, starts, records }: DecodedBatch): void {
    for (const record of records) {
      let chunk = this.#chunks.at(-1);
      if (chunk === undefined || chunk.rows.length === CHUNK_ROWS_MAX) {
        chunk = new OpenChunk(record.offset);
        this.#chunks.push(chunk);
      }
      chunk.add(record, -1);
    }
    this.#batches.push({ header, bytes, starts });
    this.#batchBytes += footprintOf(0, bytes.length);
    this.endOffset += records.length;
  }

  /** Null once its batch is freed. */
  readonly recordAt = (offset: Offset): LogRecord | null => {
    const batch = this.#batches[this.#countBelow(offset + 1) - 1];
    const start = batch?.starts[offset - batch.header.baseOffset];
    if (batch === undefined || start === undefined) return null;
    const { bytes, header } = batch;
    return readRecord(new VarintReader(bytes, start, bytes.length - start), header);
  };

  /** Frees the unneeded batches that start below `offset`. Returns how many of them remain. */
  free(offset: Offset, isNeeded: (from: Offset, to: Offset) => boolean): number {
    const batches = this.#batches;
    const examined = batches.slice(0, this.#countBelow(offset));
    let keptCount = 0;
    for (const batch of examined) {
      const { baseOffset, recordCount } = batch.header;
      if (isNeeded(baseOffset, baseOffset + recordCount)) batches[keptCount++] = batch;
      else this.#batchBytes -= footprintOf(0, batch.bytes.length);
    }
    batches.splice(keptCount, examined.length - keptCount);
    return keptCount;
  }

  trimIndex(offset: Offset): void {
    this.#chunks.splice(0, chunkIndexOf(this.#chunks, offset));
  }

  view(): IndexedLog {
    return {
      chunks: this.#chunks,
      // Only settled messages are ever removed.
      startOffset: 0,
      endOffset: this.endOffset,
      compactedOffset: 0,
      budget: { left: Infinity },
      leaderEpochBelow: () => -1,
      priorEpochs: () => [],
      isAborted: () => false,
      recordAt: this.recordAt,
    };
  }

  #countBelow(offset: Offset): number {
    const batches = this.#batches;
    const isLater = (at: number) => (batches[at] as StoredBatch).header.baseOffset >= offset;
    return bisect(0, batches.length, isLater);
  }
}
