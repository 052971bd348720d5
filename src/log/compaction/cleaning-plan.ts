/**
 * The input and output of a cleaning as plain data, and a reader for any thread. The reader
 * verifies every byte, because the output gets new checksums that would hide earlier corruption.
 */
import type { EpochEntry } from '../../base/position.js';
import type { FilePosition, Offset, WallMs } from '../../base/units.js';
import { crc32c } from '../../native/crc32c.js';
import {
  BATCH_HEADER_BYTES,
  emptyHeader,
  hasValidCrc,
  isPlausible,
  nextOffsetOf,
  readBatchHeader,
} from '../../records/batch.js';
import type { Disk, DiskFile } from '../disk/disk.js';
import { CorruptLogError, isMissingFile } from '../disk/storage-error.js';
import { epochDamage } from '../epoch-history.js';
import { type Block, type PrefixBounds, isBlockValid } from './manifest.js';
import { BLOCK_BYTES, type WriterOptions } from './prefix-writer.js';

type SourceRange = {
  readonly path: string;
  readonly baseOffset: Offset;
  readonly nextOffset: Offset;
  readonly sizeBytes: number;
  readonly maxTimestamp: WallMs;
};

type TailSource = SourceRange & {
  readonly filePosition: FilePosition;
  readonly epochs: readonly EpochEntry[];
};

/** A segment of the current prefix, or a range of a tail segment. */
export type CleaningSource = (SourceRange & { readonly blocks: readonly Block[] }) | TailSource;

export type CleaningPlan = PrefixBounds & {
  readonly output: WriterOptions;
  /** In offset order. The first may start below `startOffset`. */
  readonly sources: readonly CleaningSource[];
};

type SourceDisk = Pick<Disk, 'openFile' | 'close' | 'readAt'>;
type Read = (filePosition: FilePosition, length: number) => Buffer;

/** Yields new buffers of whole, verified batches. Throws CorruptLogError and errno errors. */
export function* readSource(disk: SourceDisk, source: CleaningSource): Generator<Buffer> {
  const file = openSource(disk, source);
  const read: Read = (filePosition, length) => {
    const bytes = Buffer.allocUnsafe(length);
    return bytes.subarray(0, disk.readAt(file, filePosition, bytes, 0, length));
  };
  try {
    yield* 'blocks' in source ? readBlocks(read, source.blocks) : readTail(read, source);
  } finally {
    disk.close(file);
  }
}

function openSource(disk: SourceDisk, { path, baseOffset }: CleaningSource): DiskFile {
  try {
    return disk.openFile(path, 'read');
  } catch (error) {
    throw isMissingFile(error) ? new CorruptLogError(baseOffset) : error;
  }
}

function* readBlocks(read: Read, blocks: readonly Block[]): Generator<Buffer> {
  for (const block of blocks) {
    const bytes = read(block.filePosition, block.sizeBytes);
    if (!isBlockValid(block, bytes)) throw new CorruptLogError(block.baseOffset);
    yield bytes;
  }
}

function* readTail(read: Read, source: TailSource): Generator<Buffer> {
  const header = emptyHeader();
  const end = source.filePosition + source.sizeBytes;
  let { filePosition, baseOffset: offset } = source;
  /** The size of the next batch, as far as it is known. */
  let neededBytes = BATCH_HEADER_BYTES;
  while (filePosition < end) {
    const wanted = Math.max(neededBytes + BATCH_HEADER_BYTES, BLOCK_BYTES);
    if (filePosition + neededBytes > end) throw new CorruptLogError(offset);
    const bytes = read(filePosition, Math.min(wanted, end - filePosition));
    if (bytes.length < neededBytes) throw new CorruptLogError(offset);
    let at = 0;
    while (at + BATCH_HEADER_BYTES <= bytes.length) {
      readBatchHeader(bytes, at, header);
      const isNext = isPlausible(header) && header.baseOffset === offset;
      if (!isNext || epochDamage(source.epochs, 0, header) !== null) {
        throw new CorruptLogError(offset);
      }
      neededBytes = header.sizeBytes;
      if (at + neededBytes > bytes.length) break;
      if (!hasValidCrc(bytes, at, neededBytes, crc32c)) throw new CorruptLogError(offset);
      at += neededBytes;
      offset = nextOffsetOf(header);
      neededBytes = BATCH_HEADER_BYTES;
    }
    filePosition += at;
    if (at > 0) yield bytes.subarray(0, at);
  }
  if (offset !== source.nextOffset) throw new CorruptLogError(source.baseOffset);
}
