/**
 * A segment's sparse indexes in Kafka's format: fixed-size, big-endian entries in ascending order.
 * They are kept in memory in that format and flushed lazily. Indexes are validated on load and
 * rebuilt from the log if invalid.
 *
 *   .index       | offset − baseOffset (4) | file position (4) |   offset = last of the batch there
 *   .timeindex   | timestamp (8) | offset − baseOffset (4) |       largest timestamp up to there
 */
import { readInt64, readUint32, writeInt64, writeUint32 } from '../../base/int64.js';
import type { FilePosition, Offset, WallMs } from '../../base/units.js';
import type { Disk } from '../disk/disk.js';
import { segmentPath } from './names.js';

export const OFFSET_ENTRY_BYTES = 8;
export const TIME_ENTRY_BYTES = 12;
const FIRST_ENTRIES = 32;
const NO_BYTES = Buffer.alloc(0);

/** What writing an index needs. */
export type IndexDisk = Pick<
  Disk,
  'openFile' | 'close' | 'writeAt' | 'truncate' | 'fileSize' | 'syncNow' | 'clearWriteFailure'
>;

/** Entry storage shared by both index types. */
class EntryFile {
  readonly #directory: string;
  readonly #baseOffset: Offset;
  readonly #suffix: string;
  readonly entryBytes: number;
  bytes: Buffer = NO_BYTES;
  count = 0;
  /** Number of leading entries in the file that match memory. */
  #written = 0;
  /** Total number of entries in the file, or -1 if the file is missing. */
  #onDisk = 0;

  constructor(directory: string, baseOffset: Offset, suffix: string, entryBytes: number) {
    this.#directory = directory;
    this.#baseOffset = baseOffset;
    this.#suffix = suffix;
    this.entryBytes = entryBytes;
  }

  get path(): string {
    return segmentPath(this.#directory, this.#baseOffset, this.#suffix);
  }

  /** Allocates an entry and returns its byte position. */
  grow(): number {
    const at = this.count * this.entryBytes;
    if (at + this.entryBytes > this.bytes.length) {
      const entries = Math.max(FIRST_ENTRIES, this.count * 2);
      const grown = Buffer.allocUnsafe(entries * this.entryBytes).fill(0);
      this.bytes.copy(grown, 0, 0, at);
      this.bytes = grown;
    }
    this.count += 1;
    return at;
  }

  /** Returns false if the file is missing or ends in a partial entry. */
  load(disk: Disk): boolean {
    this.reset(disk);
    const size = disk.fileSize(this.path);
    if (size < 0 || size % this.entryBytes !== 0) return false;
    if (size === 0) return true;
    const bytes = Buffer.alloc(size);
    const file = disk.openFile(this.path, 'read');
    try {
      if (disk.readAt(file, 0, bytes, 0, size) < size) return false;
    } finally {
      disk.close(file);
    }
    this.bytes = bytes;
    this.count = size / this.entryBytes;
    this.#written = this.count;
    return true;
  }

  keep(count: number): void {
    this.count = Math.min(this.count, count);
    this.#written = Math.min(this.#written, count);
  }

  /** The file matches memory. */
  get isFlushed(): boolean {
    return this.#written === this.count && this.#onDisk === this.count;
  }

  /** Brings the file up to date. With `sync` it is also durable afterwards. */
  flush(disk: IndexDisk, sync: boolean): void {
    // A buffered write may have failed on a full disk. Rewrite the index; the log is unaffected.
    if (disk.clearWriteFailure(this.path)) this.#forgetFile(disk);
    const size = this.count * this.entryBytes;
    const from = this.#written * this.entryBytes;
    const isLonger = this.#onDisk > this.count;
    if (this.isFlushed && !sync) return;
    const file = disk.openFile(this.path, 'create');
    try {
      if (isLonger) disk.truncate(file, size);
      if (size > from) disk.writeAt(file, from, this.bytes, from, size - from);
      if (sync) disk.syncNow(file);
    } finally {
      disk.close(file);
    }
    this.#written = this.count;
    this.#onDisk = this.count;
  }

  /** Empties the index and treats the file's contents as invalid. */
  reset(disk: Disk): void {
    this.clear();
    this.#forgetFile(disk);
  }

  #forgetFile(disk: IndexDisk): void {
    this.#written = 0;
    const size = disk.fileSize(this.path);
    this.#onDisk = size < 0 ? -1 : Math.ceil(size / this.entryBytes);
  }

  clear(): void {
    this.count = 0;
    this.bytes = Buffer.alloc(0);
  }

  /** Binary search for the first entry whose `key` is above `limit`. */
  firstAbove(limit: number, key: (bytes: Uint8Array, at: number) => number): number {
    let low = 0;
    let high = this.count;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (key(this.bytes, middle * this.entryBytes) > limit) high = middle;
      else low = middle + 1;
    }
    return low;
  }
}

export type OffsetEntry = { readonly lastOffset: Offset; readonly filePosition: FilePosition };

export class OffsetIndex {
  readonly baseOffset: Offset;
  readonly #file: EntryFile;

  constructor(directory: string, baseOffset: Offset) {
    this.baseOffset = baseOffset;
    this.#file = new EntryFile(directory, baseOffset, 'index', OFFSET_ENTRY_BYTES);
  }

  get sizeBytes(): number {
    return this.#file.count * OFFSET_ENTRY_BYTES;
  }

  get count(): number {
    return this.#file.count;
  }

  /** `filePosition` is where the batch that ends with `lastOffset` begins. */
  append(lastOffset: Offset, filePosition: FilePosition): void {
    const at = this.#file.grow();
    writeUint32(this.#file.bytes, lastOffset - this.baseOffset, at);
    writeUint32(this.#file.bytes, filePosition, at + 4);
  }

  entry(i: number): OffsetEntry {
    const at = i * OFFSET_ENTRY_BYTES;
    const { bytes } = this.#file;
    return {
      lastOffset: this.baseOffset + offsetAt(bytes, at),
      filePosition: positionAt(bytes, at),
    };
  }

  /** The last entry whose batch ends at or before `offset`, or null. */
  lookup(offset: Offset): OffsetEntry | null {
    const above = this.#file.firstAbove(offset - this.baseOffset, offsetAt);
    return above === 0 ? null : this.entry(above - 1);
  }

  /** The last entry whose batch begins at or before `filePosition`, or null. */
  lookupPosition(filePosition: FilePosition): OffsetEntry | null {
    const above = this.#file.firstAbove(filePosition, positionAt);
    return above === 0 ? null : this.entry(above - 1);
  }

  /** Drops entries of batches that start at or after `filePosition`. */
  truncateTo(filePosition: FilePosition): void {
    this.#file.keep(this.#file.firstAbove(filePosition - 1, positionAt));
  }

  /** Returns false if the file is not a valid index for a segment of this size and end offset. */
  load(disk: Disk, logBytes: number, nextOffset: Offset): boolean {
    if (!this.#file.load(disk)) return false;
    const { bytes } = this.#file;
    let offset = -1;
    let position = -1;
    for (let i = 0; i < this.#file.count; i++) {
      const at = i * OFFSET_ENTRY_BYTES;
      if (offsetAt(bytes, at) <= offset || positionAt(bytes, at) <= position) return false;
      offset = offsetAt(bytes, at);
      position = positionAt(bytes, at);
    }
    return position < logBytes && this.baseOffset + offset < nextOffset;
  }

  get isFlushed(): boolean {
    return this.#file.isFlushed;
  }

  flush(disk: IndexDisk, sync = false): void {
    this.#file.flush(disk, sync);
  }

  /** Empties the index and treats the file's contents as invalid. */
  reset(disk: Disk): void {
    this.#file.reset(disk);
  }

  /** Frees the memory until the next {@link load}. The index must have been flushed. */
  release(): void {
    this.#file.clear();
  }
}

function offsetAt(bytes: Uint8Array, at: number): number {
  return readUint32(bytes, at);
}

function positionAt(bytes: Uint8Array, at: number): number {
  return readUint32(bytes, at + 4);
}

export type TimeEntry = { readonly timestamp: WallMs; readonly lastOffset: Offset };

export class TimeIndex {
  readonly baseOffset: Offset;
  readonly #file: EntryFile;

  constructor(directory: string, baseOffset: Offset) {
    this.baseOffset = baseOffset;
    this.#file = new EntryFile(directory, baseOffset, 'timeindex', TIME_ENTRY_BYTES);
  }

  get sizeBytes(): number {
    return this.#file.count * TIME_ENTRY_BYTES;
  }

  get count(): number {
    return this.#file.count;
  }

  /** Appends an entry only if its timestamp is greater than the last one. */
  maybeAppend(timestamp: WallMs, lastOffset: Offset): void {
    const last = this.last();
    if (timestamp < 0 || (last !== null && timestamp <= last.timestamp)) return;
    const at = this.#file.grow();
    writeInt64(this.#file.bytes, timestamp, at);
    writeUint32(this.#file.bytes, lastOffset - this.baseOffset, at + 8);
  }

  entry(i: number): TimeEntry {
    const at = i * TIME_ENTRY_BYTES;
    const { bytes } = this.#file;
    return {
      timestamp: timestampAt(bytes, at),
      lastOffset: this.baseOffset + timedOffsetAt(bytes, at),
    };
  }

  last(): TimeEntry | null {
    return this.#file.count === 0 ? null : this.entry(this.#file.count - 1);
  }

  /** The last entry with a timestamp below `timestamp`, or null. */
  lookupBelow(timestamp: WallMs): TimeEntry | null {
    const above = this.#file.firstAbove(timestamp - 1, timestampAt);
    return above === 0 ? null : this.entry(above - 1);
  }

  /** Drops entries of batches that end at or after `offset`. */
  truncateTo(offset: Offset): void {
    this.#file.keep(this.#file.firstAbove(offset - this.baseOffset - 1, timedOffsetAt));
  }

  /** Returns false if the file is not a valid time index for a segment ending at `nextOffset`. */
  load(disk: Disk, nextOffset: Offset): boolean {
    if (!this.#file.load(disk)) return false;
    const { bytes } = this.#file;
    let timestamp = -1;
    let offset = -1;
    for (let i = 0; i < this.#file.count; i++) {
      const at = i * TIME_ENTRY_BYTES;
      if (timestampAt(bytes, at) <= timestamp || timedOffsetAt(bytes, at) <= offset) return false;
      timestamp = timestampAt(bytes, at);
      offset = timedOffsetAt(bytes, at);
    }
    return this.baseOffset + offset < nextOffset;
  }

  get isFlushed(): boolean {
    return this.#file.isFlushed;
  }

  flush(disk: IndexDisk, sync = false): void {
    this.#file.flush(disk, sync);
  }

  reset(disk: Disk): void {
    this.#file.reset(disk);
  }

  release(): void {
    this.#file.clear();
  }
}

function timestampAt(bytes: Uint8Array, at: number): number {
  return readInt64(bytes, at);
}

function timedOffsetAt(bytes: Uint8Array, at: number): number {
  return readUint32(bytes, at + 8);
}
