/**
 * The compaction algorithm. It maps the keys of the dirty records, and then copies the log without:
 *
 * - records whose key has a newer committed record in the map;
 * - the records of aborted transactions;
 * - expired tombstones, and expired markers whose transactions have no records left.
 *
 * Records without a key predate the topic's compaction. They stay, as do batches that cannot be
 * decoded: nothing supersedes them. The last batch keeps its header, so consumers reach the end.
 *
 * The pass is a generator of short blocking steps, so it needs neither a thread nor a clock.
 */
import type { Offset } from '../../base/units.js';
import type { BlockingCodecs } from '../../records/batch-codecs.js';
import {
  type BatchHeader,
  CODEC_MASK,
  CONTROL_BIT,
  nextOffsetOf,
  readBatchHeader,
  TRANSACTIONAL_BIT,
} from '../../records/batch.js';
import type { Disk } from '../disk/disk.js';
import { AbortedFilter } from './aborted-filter.js';
import { BatchRecords, type RecordView } from './batch-records.js';
import type { CleanJob, CleanResult, CleanStats } from './clean-job.js';
import { readSource } from './cleaning-plan.js';
import { KeyMap } from './key-map.js';
import { PrefixWriter } from './prefix-writer.js';
import { TombstoneTracker } from './tombstone-tracker.js';

/** After `load-codecs`, the caller resumes the pass with the codecs. */
export type Steps<Result> = Generator<'pause' | 'load-codecs', Result, BlockingCodecs | null>;

export class CleaningPass {
  readonly stats: CleanStats = { bytesRead: 0, bytesWritten: 0, recordsRemoved: 0, keyMapBytes: 0 };
  readonly #disk: Disk;
  readonly #job: CleanJob;
  readonly #keys: KeyMap;
  readonly #tombstones: TombstoneTracker;
  /** Producers with retained transactional records since their last marker. */
  readonly #awaitingMarker = new Set<number>();
  #codecs: BlockingCodecs | null = null;
  #hasDirtyTombstones = false;

  constructor(disk: Disk, job: CleanJob) {
    const { startOffset, endOffset } = job.plan;
    const firstDirty = Math.min(Math.max(job.state.cleanedOffset, startOffset), endOffset);
    this.#disk = disk;
    this.#job = job;
    this.#keys = new KeyMap(firstDirty, endOffset, job.keyMapBytesMax);
    this.#tombstones = new TombstoneTracker(job);
    this.stats.keyMapBytes = this.#keys.sizeBytes;
  }

  *run(): Steps<CleanResult> {
    try {
      yield* this.#mapKeys();
      const segments = yield* this.#copy();
      const state = { cleanedOffset: this.#keys.endOffset, tombstones: this.#tombstones.finish() };
      return { segments, state, stats: this.stats };
    } finally {
      this.#keys.release();
    }
  }

  *#mapKeys(): Steps<void> {
    const keys = this.#keys;
    const aborted = new AbortedFilter(this.#job.aborted);
    const put = (record: RecordView): void => {
      if (!record.hasKey) return;
      keys.put(record.bytes, record.keyStart, record.keyEnd, record.offset);
      if (!record.hasValue) this.#hasDirtyTombstones = true;
    };
    yield* this.#read(keys, (batch) => {
      if (isMarker(batch.header) || aborted.isAborted(batch.header)) return;
      if (batch.isReadable()) batch.walk(put);
    });
  }

  *#copy(): Steps<CleanResult['segments']> {
    const { plan } = this.#job;
    const aborted = new AbortedFilter(this.#job.aborted);
    const writer = new PrefixWriter(this.#disk, plan.output);
    try {
      yield* this.#read(plan, (batch) => {
        const output = this.#clean(batch, aborted);
        this.stats.recordsRemoved += batch.header.recordCount;
        if (output === null) return;
        writer.append(output);
        this.stats.recordsRemoved -= readBatchHeader(output, 0).recordCount;
        this.stats.bytesWritten += output.length;
      });
      return writer.finish();
    } finally {
      writer.close();
    }
  }

  /** Visits the verified batches that overlap the range, whose end may drop meanwhile. */
  *#read(
    range: { readonly startOffset: Offset; readonly endOffset: Offset },
    visit: (batch: BatchRecords) => void,
  ): Steps<void> {
    for (const source of this.#job.plan.sources) {
      if (source.nextOffset <= range.startOffset) continue;
      for (const chunk of readSource(this.#disk, source)) {
        this.stats.bytesRead += chunk.length;
        for (let at = 0; at < chunk.length; ) {
          const header = readBatchHeader(chunk, at);
          const bytes = chunk.subarray(at, at + header.sizeBytes);
          at += header.sizeBytes;
          if (header.baseOffset >= range.endOffset) return;
          if (nextOffsetOf(header) <= range.startOffset) continue;
          const isCompressed = (header.attributes & CODEC_MASK) !== 0;
          if (isCompressed) this.#codecs ??= yield 'load-codecs';
          visit(new BatchRecords(bytes, header, isCompressed ? this.#codecs : null));
        }
        yield 'pause';
      }
    }
  }

  #clean(batch: BatchRecords, aborted: AbortedFilter): Uint8Array | null {
    const { header } = batch;
    const isLast = nextOffsetOf(header) >= this.#job.plan.endOffset;
    if (isMarker(header)) {
      // A last marker stays whole, so clients never see a control batch without a record.
      const isNeeded = this.#awaitingMarker.delete(header.producerId) || isLast;
      return isNeeded || this.#retainTombstone(header.baseOffset) ? batch.bytes : null;
    }
    const output = aborted.isAborted(header) ? null : this.#filter(batch);
    if (output === null) return isLast ? batch.emptied() : null;
    if ((header.attributes & TRANSACTIONAL_BIT) !== 0) this.#awaitingMarker.add(header.producerId);
    return output;
  }

  #filter(batch: BatchRecords): Uint8Array | null {
    const { header } = batch;
    const keys = this.#keys;
    // The bitmap decides most dirty batches without decompressing them again.
    if (header.baseOffset >= keys.startOffset) {
      const superseded = keys.countSuperseded(header.baseOffset, nextOffsetOf(header));
      if (superseded === header.recordCount) return null;
      if (superseded === 0 && !this.#hasDirtyTombstones) return batch.bytes;
      if (header.baseOffset >= keys.endOffset) return batch.bytes;
    }
    if (!batch.isReadable()) return batch.bytes;
    return batch.filter(({ bytes, hasKey, keyStart, keyEnd, offset, hasValue }) => {
      if (!hasKey) return true;
      if (keys.isSuperseded(bytes, keyStart, keyEnd, offset)) return false;
      return hasValue || this.#retainTombstone(offset);
    });
  }

  #retainTombstone(offset: Offset): boolean {
    return offset >= this.#keys.endOffset || this.#tombstones.retain(offset);
  }
}

function isMarker({ attributes }: BatchHeader): boolean {
  return (attributes & CONTROL_BIT) !== 0;
}
