/**
 * Writes the segments of a new generation in Kafka's formats, and computes their block checksums.
 * Buffers one block. Runs on any thread, blocks, and throws errno errors.
 */
import { assert } from '../../base/assert.js';
import type { Offset, WallMs } from '../../base/units.js';
import { crc32c } from '../../native/crc32c.js';
import {
  type BatchHeader,
  emptyHeader,
  nextOffsetOf,
  readBatchHeader,
} from '../../records/batch.js';
import type { Disk, DiskFile } from '../disk/disk.js';
import type { LogConfig } from '../log-config.js';
import { type IndexDisk, OffsetIndex, TIME_ENTRY_BYTES, TimeIndex } from '../segment/index-file.js';
import { segmentPath } from '../segment/names.js';
import type { Block, CleanedSegment } from './manifest.js';

/** The least that a read must verify. A larger batch is a block of its own. */
export const BLOCK_BYTES = 256 << 10;
/** Per retention period, so that a short segment.ms does not leave a file for every batch. */
const AGE_ROLLS_MAX = 32;
const INT32_MAX = 2 ** 31 - 1;

export type WriterDisk = IndexDisk & Pick<Disk, 'readAt'>;

export type WriterOptions = { readonly folder: string } & Pick<
  LogConfig,
  'segmentBytes' | 'segmentMs' | 'indexBytesMax' | 'indexIntervalBytes'
>;

export function writerOptions(folder: string, config: LogConfig): WriterOptions {
  const { segmentBytes, indexBytesMax, indexIntervalBytes, retentionMs } = config;
  // Retention deletes whole segments, so merging old records with new ones would keep them forever.
  const segmentMs =
    retentionMs < 0
      ? Number.POSITIVE_INFINITY
      : Math.max(config.segmentMs, retentionMs / AGE_ROLLS_MAX);
  return { folder, segmentBytes, segmentMs, indexBytesMax, indexIntervalBytes };
}

export class PrefixWriter {
  readonly #disk: WriterDisk;
  readonly #options: WriterOptions;
  readonly #syncAndClose: (file: DiskFile) => void;
  readonly #segments: CleanedSegment[] = [];
  readonly #header = emptyHeader();
  readonly #buffer = Buffer.allocUnsafeSlow(BLOCK_BYTES);
  #active: SegmentWriter | null = null;
  #nextOffset: Offset = 0;

  /**
   * A finished file is synced through the descriptor that wrote it, since another might miss a
   * writeback error. That blocks, unless the caller does it in `syncAndClose`.
   */
  constructor(disk: WriterDisk, options: WriterOptions, syncAndClose?: (file: DiskFile) => void) {
    this.#disk = disk;
    this.#options = options;
    this.#syncAndClose = syncAndClose ?? ((file) => syncAndCloseNow(disk, file));
  }

  /** Appends whole batches with ascending offsets. Keeps no reference to the bytes. */
  append(batches: Uint8Array): void {
    for (let at = 0; at < batches.length; at += this.#header.sizeBytes) {
      const header = readBatchHeader(batches, at, this.#header);
      assert(header.baseOffset >= this.#nextOffset, 'the offsets of cleaned batches ascend');
      assert(at + header.sizeBytes <= batches.length, 'a cleaned batch is complete');
      this.#nextOffset = nextOffsetOf(header);
      if (this.#active?.mustRoll(header) === true) this.#seal();
      this.#active ??= new SegmentWriter(this.#disk, this.#options, header, this.#buffer);
      this.#active.append(header, batches.subarray(at, at + header.sizeBytes));
    }
  }

  finish(): CleanedSegment[] {
    this.#seal();
    return this.#segments;
  }

  /** Closes the open file, if any. The owner of the folder deletes unfinished output. */
  close(): void {
    if (this.#active !== null) this.#disk.close(this.#active.file);
    this.#active = null;
  }

  #seal(): void {
    const active = this.#active;
    if (active === null) return;
    this.#segments.push(active.finish());
    this.#active = null;
    this.#syncAndClose(active.file);
  }
}

function syncAndCloseNow(disk: WriterDisk, file: DiskFile): void {
  try {
    disk.syncNow(file);
  } finally {
    disk.close(file);
  }
}

class SegmentWriter {
  readonly file: DiskFile;
  readonly #disk: WriterDisk;
  readonly #options: WriterOptions;
  readonly #buffer: Buffer;
  readonly #baseOffset: Offset;
  readonly #firstTimestamp: WallMs;
  readonly #offsetIndex: OffsetIndex;
  readonly #timeIndex: TimeIndex;
  readonly #blocks: Block[] = [];
  /** The block in the buffer. */
  #block: { filePosition: number; baseOffset: Offset; maxTimestamp: WallMs } | null = null;
  #sizeBytes = 0;
  #indexedAt = 0;
  #nextOffset: Offset = 0;
  #maxTimestamp: WallMs = -1;
  #maxTimestampOffset: Offset = -1;

  constructor(disk: WriterDisk, options: WriterOptions, first: BatchHeader, buffer: Buffer) {
    const { folder } = options;
    const { baseOffset } = first;
    this.#disk = disk;
    this.#options = options;
    this.#buffer = buffer;
    this.#baseOffset = baseOffset;
    this.#firstTimestamp = first.maxTimestamp;
    this.#offsetIndex = new OffsetIndex(folder, baseOffset);
    this.#timeIndex = new TimeIndex(folder, baseOffset);
    for (const suffix of ['index', 'timeindex']) {
      disk.close(disk.openFile(segmentPath(folder, baseOffset, suffix), 'create'));
    }
    this.file = disk.openFile(segmentPath(folder, baseOffset, 'log'), 'create');
  }

  mustRoll(header: BatchHeader): boolean {
    const { segmentBytes, segmentMs, indexBytesMax } = this.#options;
    return (
      this.#sizeBytes + header.sizeBytes > Math.min(segmentBytes, INT32_MAX) ||
      nextOffsetOf(header) - 1 - this.#baseOffset > INT32_MAX ||
      (this.#offsetIndex.count + 2) * TIME_ENTRY_BYTES > indexBytesMax ||
      (this.#firstTimestamp >= 0 && header.maxTimestamp - this.#firstTimestamp > segmentMs)
    );
  }

  append(header: BatchHeader, batch: Uint8Array): void {
    if (this.#bufferedBytes + batch.length > BLOCK_BYTES) this.#writeBlock();
    const isLarge = batch.length > BLOCK_BYTES;
    if (!isLarge) this.#buffer.set(batch, this.#bufferedBytes);
    const { baseOffset } = header;
    const timestamp = header.recordCount === 0 ? -1 : header.maxTimestamp;
    this.#block ??= { filePosition: this.#sizeBytes, baseOffset, maxTimestamp: -1 };
    this.#block.maxTimestamp = Math.max(this.#block.maxTimestamp, timestamp);
    this.#nextOffset = nextOffsetOf(header);
    this.#index(this.#nextOffset - 1, timestamp);
    this.#sizeBytes += batch.length;
    if (isLarge) this.#writeBlock(batch);
  }

  finish(): CleanedSegment {
    this.#writeBlock();
    this.#timeIndex.maybeAppend(this.#maxTimestamp, this.#maxTimestampOffset);
    this.#offsetIndex.flush(this.#disk);
    this.#timeIndex.flush(this.#disk);
    return {
      baseOffset: this.#baseOffset,
      nextOffset: this.#nextOffset,
      sizeBytes: this.#sizeBytes,
      // A segment of empty batches has an age too.
      maxTimestamp: Math.max(this.#maxTimestamp, this.#firstTimestamp),
      blocks: this.#blocks,
    };
  }

  get #bufferedBytes(): number {
    return this.#block === null ? 0 : this.#sizeBytes - this.#block.filePosition;
  }

  #index(lastOffset: Offset, timestamp: WallMs): void {
    if (timestamp > this.#maxTimestamp) {
      this.#maxTimestamp = timestamp;
      this.#maxTimestampOffset = lastOffset;
    }
    if (this.#sizeBytes - this.#indexedAt <= this.#options.indexIntervalBytes) return;
    this.#indexedAt = this.#sizeBytes;
    this.#offsetIndex.append(lastOffset, this.#sizeBytes);
    this.#timeIndex.maybeAppend(this.#maxTimestamp, this.#maxTimestampOffset);
  }

  #writeBlock(bytes: Uint8Array = this.#buffer): void {
    if (this.#block === null) return;
    const sizeBytes = this.#bufferedBytes;
    this.#disk.writeAt(this.file, this.#block.filePosition, bytes, 0, sizeBytes);
    const crc = crc32c(bytes, 0, sizeBytes);
    this.#blocks.push({ ...this.#block, sizeBytes, nextOffset: this.#nextOffset, crc });
    this.#block = null;
  }
}
