/**
 * Reads the frame headers of one data WAL file at startup. It also searches past the first invalid
 * frame, to distinguish corruption from a torn tail. Read-only; blocks.
 */
import { readInt64 } from '../../../base/int64.js';
import type { PartitionKey } from '../../../base/partition-key.js';
import type { FilePosition, Offset } from '../../../base/units.js';
import {
  align,
  COVERED_BODY_BYTES,
  FRAME_FIXED_BYTES,
  FRAME_HEADER_BYTES_MAX,
  type FrameHeader,
  KIND_BATCH,
  KIND_FILE_END,
  KIND_TRUNCATE,
  type WalPosition,
  readFrameHeader,
} from './data-wal-frame.js';
import type { Disk, DiskFile } from '../../disk/disk.js';
import { isZeroBlockOf, nextFramePosition, ZERO_BLOCK_BYTES } from '../frame-positions.js';

export type BatchFrame = {
  readonly kind: number;
  readonly group: PartitionKey;
  /** The batch's base offset, or the offset of a truncation. */
  readonly baseOffset: Offset;
  readonly segmentBase: Offset;
  readonly filePosition: FilePosition;
  /** The batch's location in the data WAL. */
  readonly path: string;
  readonly bodyPosition: FilePosition;
  readonly bodyBytes: number;
  readonly end: WalPosition;
  /** A later frame records that this one was synced. */
  readonly isProven: boolean;
};

/** The valid prefix of a file. */
export type FileReading = {
  readonly frames: readonly BatchFrame[];
  readonly startsAt: WalPosition;
  /** The position at which the next file must start. */
  readonly end: WalPosition;
  /** The highest `syncedTo` of any frame, including those after the valid prefix. */
  readonly syncedTo: WalPosition;
};

const WINDOW_BYTES = 256 << 10;
const HEADER_BYTES = FRAME_HEADER_BYTES_MAX + COVERED_BODY_BYTES;

/** `startsAt` is the WAL position in the file's first frame. */
export function readDataWalFile(disk: Disk, path: string, startsAt: WalPosition): FileReading {
  const file = disk.openFile(path, 'read');
  try {
    return read(new Window(disk, file, disk.fileSize(path)), path, startsAt);
  } finally {
    disk.close(file);
  }
}

function read(window: Window, path: string, startsAt: WalPosition): FileReading {
  const frames: BatchFrame[] = [];
  let syncedTo = 0;
  let at = 0;
  let isEnded = false;
  while (!isEnded) {
    const header = window.headerAt(at, startsAt + at);
    if (header === null || at + header.length > window.fileBytes) break;
    syncedTo = Math.max(syncedTo, header.syncedTo);
    isEnded = header.kind === KIND_FILE_END;
    const frame = frameOf(window, path, at, header);
    if (frame !== null) frames.push(frame);
    at += align(header.length);
  }
  const end = startsAt + at;
  if (!isEnded) syncedTo = Math.max(syncedTo, syncedToAfter(window, startsAt, at));
  return { frames, startsAt, end, syncedTo };
}

function frameOf(
  window: Window,
  path: string,
  at: FilePosition,
  header: FrameHeader,
): BatchFrame | null {
  const { kind, group, segmentBase, filePosition, bodyBytes, place, length } = header;
  if (kind !== KIND_BATCH && kind !== KIND_TRUNCATE) return null;
  const bodyPosition = at + FRAME_FIXED_BYTES + group.topicId.length;
  return {
    kind,
    group,
    baseOffset: kind === KIND_TRUNCATE ? segmentBase : window.int64At(bodyPosition),
    segmentBase,
    filePosition,
    path,
    bodyPosition,
    bodyBytes,
    end: place + align(length),
    isProven: false,
  };
}

/** The highest `syncedTo` among valid frames after `from`, or 0. */
function syncedToAfter(window: Window, startsAt: WalPosition, from: FilePosition): WalPosition {
  const isZeroBlock = (start: number): boolean => window.hasZeroBlock(start);
  let syncedTo = 0;
  let at = from;
  for (; at + FRAME_FIXED_BYTES <= window.fileBytes; at = nextFramePosition(at, isZeroBlock)) {
    // A cheap test that rejects almost every position.
    if (window.int64At(at + 8) !== startsAt + at) continue;
    const header = window.headerAt(at, startsAt + at);
    if (header !== null) syncedTo = Math.max(syncedTo, header.syncedTo);
  }
  return syncedTo;
}

/** A sliding read buffer over the file. */
class Window {
  readonly fileBytes: number;
  readonly #disk: Disk;
  readonly #file: DiskFile;
  readonly #bytes: Buffer;
  #start = 0;
  #count = 0;

  constructor(disk: Disk, file: DiskFile, fileBytes: number) {
    this.#disk = disk;
    this.#file = file;
    this.fileBytes = fileBytes;
    this.#bytes = Buffer.alloc(Math.min(WINDOW_BYTES, Math.max(HEADER_BYTES, fileBytes)));
  }

  headerAt(at: FilePosition, place: WalPosition): FrameHeader | null {
    this.#load(at, HEADER_BYTES);
    return readFrameHeader(this.#bytes.subarray(0, this.#count), at - this.#start, place);
  }

  int64At(at: FilePosition): number {
    this.#load(at, 8);
    return readInt64(this.#bytes, at - this.#start);
  }

  hasZeroBlock(at: FilePosition): boolean {
    if (at + ZERO_BLOCK_BYTES > this.fileBytes) return false;
    this.#load(at, ZERO_BLOCK_BYTES);
    return isZeroBlockOf(this.#bytes, at - this.#start);
  }

  #load(at: FilePosition, length: number): void {
    const end = Math.min(at + length, this.fileBytes);
    if (at >= this.#start && end <= this.#start + this.#count) return;
    this.#start = at;
    this.#count = this.#disk.readAt(this.#file, at, this.#bytes, 0, this.#bytes.length);
  }
}
