/**
 * Reads one file of a batch log front to back, frame by frame, without the batches in them, and
 * looks behind its end for proof that it is not the end. Reads only; blocking; start-up.
 */
import { readInt64 } from '../../../base/int64.js';
import type { GroupKey } from '../../../base/group.js';
import type { FilePosition, Offset } from '../../../base/units.js';
import {
  align,
  COVERED_BODY_BYTES,
  FRAME_FIXED_BYTES,
  FRAME_HEADER_BYTES_MAX,
  type FrameHeader,
  KIND_BATCH,
  KIND_FILE_END,
  KIND_VOID,
  type Place,
  readFrameHeader,
} from './batch-frame.js';
import type { Disk, DiskFile } from '../../disk/disk.js';
import { isZeroBlockOf, nextFramePlace, ZERO_BLOCK_BYTES } from '../frame-places.js';

export type BatchFrame = {
  readonly kind: number;
  readonly group: GroupKey;
  /** Of a batch: its own; of a void: the first one that does not count. */
  readonly baseOffset: Offset;
  readonly segmentBase: Offset;
  readonly filePosition: FilePosition;
  /** Where the batch lies in the batch log. */
  readonly path: string;
  readonly bodyPosition: FilePosition;
  readonly bodyBytes: number;
  readonly end: Place;
  /** A later frame says that this one was synced. */
  readonly isProven: boolean;
};

/** A file as far as it is sound from its start. */
export type FileReading = {
  readonly frames: readonly BatchFrame[];
  readonly startsAt: Place;
  /** Where another file must go on, if this one was filled. */
  readonly end: Place;
  /** The furthest that any of its frames, also behind a break, calls synced. */
  readonly syncedTo: Place;
};

const WINDOW_BYTES = 256 << 10;
const HEADER_BYTES = FRAME_HEADER_BYTES_MAX + COVERED_BODY_BYTES;

/** `startsAt` is the place that the file's first frame says. */
export function readBatchFile(disk: Disk, path: string, startsAt: Place): FileReading {
  const file = disk.openFile(path, 'read');
  try {
    return read(new Window(disk, file, disk.fileSize(path)), path, startsAt);
  } finally {
    disk.close(file);
  }
}

function read(window: Window, path: string, startsAt: Place): FileReading {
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
  if (!isEnded) syncedTo = Math.max(syncedTo, provenBehind(window, startsAt, at));
  return { frames, startsAt, end, syncedTo };
}

function frameOf(
  window: Window,
  path: string,
  at: FilePosition,
  header: FrameHeader,
): BatchFrame | null {
  const { kind, group, segmentBase, filePosition, bodyBytes, place, length } = header;
  if (kind !== KIND_BATCH && kind !== KIND_VOID) return null;
  const bodyPosition = at + FRAME_FIXED_BYTES + group.topicId.length;
  return {
    kind,
    group,
    baseOffset: kind === KIND_VOID ? segmentBase : window.int64At(bodyPosition),
    segmentBase,
    filePosition,
    path,
    bodyPosition,
    bodyBytes,
    end: place + align(length),
    isProven: false,
  };
}

/** What sound frames behind a break call synced; 0 when there is none. */
function provenBehind(window: Window, startsAt: Place, from: FilePosition): Place {
  const isZeroBlock = (start: number): boolean => window.hasZeroBlock(start);
  let syncedTo = 0;
  let at = from;
  for (; at + FRAME_FIXED_BYTES <= window.fileBytes; at = nextFramePlace(at, isZeroBlock)) {
    // Nearly every place fails this, which is cheap.
    if (window.int64At(at + 8) !== startsAt + at) continue;
    const header = window.headerAt(at, startsAt + at);
    if (header !== null) syncedTo = Math.max(syncedTo, header.syncedTo);
  }
  return syncedTo;
}

/** A piece of the file in memory that moves on as it is read. */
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

  headerAt(at: FilePosition, place: Place): FrameHeader | null {
    this.#show(at, HEADER_BYTES);
    return readFrameHeader(this.#bytes.subarray(0, this.#count), at - this.#start, place);
  }

  int64At(at: FilePosition): number {
    this.#show(at, 8);
    return readInt64(this.#bytes, at - this.#start);
  }

  hasZeroBlock(at: FilePosition): boolean {
    if (at + ZERO_BLOCK_BYTES > this.fileBytes) return false;
    this.#show(at, ZERO_BLOCK_BYTES);
    return isZeroBlockOf(this.#bytes, at - this.#start);
  }

  #show(at: FilePosition, length: number): void {
    const end = Math.min(at + length, this.fileBytes);
    if (at >= this.#start && end <= this.#start + this.#count) return;
    this.#start = at;
    this.#count = this.#disk.readAt(this.#file, at, this.#bytes, 0, this.#bytes.length);
  }
}
