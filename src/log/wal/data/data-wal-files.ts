/**
 * Allocates and recycles the files of the data WAL (see `data-wal.ts`). A file is used only once
 * it has its full size and is synced along with its directory entry, so appends need no new space
 * and syncs update no metadata. Runs on the shard thread.
 */
import type { PartitionKey } from '../../../base/partition-key.js';
import { PartitionMap } from '../../../base/partition-map.js';
import { readInt64 } from '../../../base/int64.js';
import type { FilePosition, Offset } from '../../../base/units.js';
import {
  FRAME_FIXED_BYTES,
  KIND_FILE_START,
  type WalPosition,
  readFrameHeader,
} from './data-wal-frame.js';
import type { Disk, DiskFile } from '../../disk/disk.js';

/** A log that writes to the data WAL. */
export type BatchOwner = {
  /** Everything below is on disk in segments. */
  readonly segmentsSyncedTo: Offset;
  /** Syncs the segments in the background. Always calls `done`. */
  syncSegments(done: (error: Error | null) => void): void;
};

export type DataWalFile = {
  readonly file: DiskFile;
  /** WAL position of the first byte. */
  startsAt: WalPosition;
  usedBytes: number;
  isUnsynced: boolean;
  /** Base offset of each partition's last live batch in this file. */
  readonly lastOffsets: LastOffsets;
};

export type DataWalFilesOptions = {
  readonly disk: Disk;
  readonly directory: string;
  readonly fileBytes: number;
  readonly filesMax: number;
};

/** A file's first frame. Data before `validFrom` is in synced segments or was truncated. */
export type FileStart = {
  readonly run: number;
  readonly place: WalPosition;
  readonly validFrom: WalPosition;
};

const START_BODY_BYTES = 8;
/** Bytes of the first frame, aligned. */
export const FILE_START_BYTES = FRAME_FIXED_BYTES + START_BODY_BYTES;

/** Larger chunks create large folios, which make later small writes more expensive. */
const CHUNK_BYTES = 64 << 10;
/** Calls to skip before retrying after the disk was too full for a new file. */
const RETRY_CALLS = 200;
/** Add a file only if this many would fit, since segments have priority for space. */
const FREE_SPACE_FACTOR = 16;
const NAME = /^\d{8}\.batches$/;

export function dataWalFileNames(disk: Disk, directory: string): string[] {
  return disk.list(directory).filter((name) => NAME.test(name));
}

/** Returns null if the file has no valid start frame. */
export function readFileStart(disk: Disk, file: DiskFile): FileStart | null {
  const bytes = Buffer.alloc(FILE_START_BYTES);
  if (disk.readAt(file, 0, bytes, 0, bytes.length) < bytes.length) return null;
  const place = readInt64(bytes, 8);
  const header = readFrameHeader(bytes, 0, place);
  const isStart = header?.kind === KIND_FILE_START && header.bodyBytes === START_BODY_BYTES;
  if (header === null || !isStart) return null;
  return { run: header.segmentBase, place, validFrom: readInt64(bytes, FRAME_FIXED_BYTES) };
}

export class DataWalFiles {
  readonly filesMax: number;
  readonly fileBytes: number;
  /** Identifies this run; higher than that of any existing file. */
  readonly run: number;
  /** Greater than any WAL position in an existing file. */
  readonly firstPlace: WalPosition;
  /** Files in use, oldest first. The last one is current. */
  readonly live: DataWalFile[] = [];
  readonly #disk: Disk;
  readonly #directory: string;
  /** In order of reuse. */
  readonly #free: DataWalFile[] = [];
  /** Files that become free once their start frame is erased, oldest first. */
  readonly #retiring: DiskFile[] = [];
  #canRetire = true;
  #count = 0;
  #isPreparing = false;
  #waitCalls = 0;
  #isClosed = false;

  constructor({ disk, directory, fileBytes, filesMax }: DataWalFilesOptions) {
    this.#disk = disk;
    this.#directory = directory;
    this.fileBytes = fileBytes;
    this.filesMax = filesMax;
    const found = this.#openPresent();
    this.run = 1 + found.reduce((max, { start }) => Math.max(max, start?.run ?? 0), 0);
    // A file with a torn start frame may extend past the others, by less than one file size.
    this.firstPlace = fileBytes + found.reduce((max, { end }) => Math.max(max, end), 0);
    found.sort((a, b) => (a.start?.place ?? -1) - (b.start?.place ?? -1));
    for (const { file } of found) this.#free.push(newFile(file));
    // After a crash, a directory entry may be only in the page cache.
    if (found.length > 0) disk.syncDirectory(directory);
  }

  /** The file that is being written; null before the first one. */
  get current(): DataWalFile | null {
    return this.live.at(-1) ?? null;
  }

  get hasFree(): boolean {
    return this.#free.length > 0;
  }

  /** Switches to the oldest free file. */
  next(place: WalPosition): DataWalFile {
    const file = this.#free.shift() as DataWalFile;
    file.startsAt = place;
    file.usedBytes = 0;
    file.isUnsynced = false;
    file.lastOffsets.clear();
    this.live.push(file);
    return file;
  }

  /** Creates a file, blocking, if none is free. Returns false on failure. */
  ensureFree(): boolean {
    if (this.hasFree) return true;
    const file = this.#tryMake(1);
    if (file === null) return false;
    try {
      this.#disk.syncNow(file);
      this.#disk.syncDirectory(this.#directory);
    } catch {
      this.#disk.close(file);
      return false;
    }
    this.#free.push(newFile(file));
    return true;
  }

  /** Creates a file in the background if none is free and the limit allows it. */
  prepare(): void {
    if (this.hasFree || this.#isPreparing || this.#count >= this.filesMax) return;
    if (--this.#waitCalls > 0) return;
    const file = this.#tryMake(FREE_SPACE_FACTOR);
    if (file === null) return;
    this.#isPreparing = true;
    const end = (isDone: boolean): void => {
      this.#isPreparing = false;
      if (isDone && !this.#isClosed) this.#free.push(newFile(file));
      else this.#disk.close(file);
    };
    this.#disk.syncLater(file, (error) => {
      if (error !== null || this.#isClosed) return end(false);
      this.#syncFolder(end);
    });
  }

  #syncFolder(done: (isDone: boolean) => void): void {
    let folder: DiskFile;
    try {
      folder = this.#disk.openFile(this.#directory, 'read');
    } catch {
      return done(false);
    }
    this.#disk.syncLater(folder, (error) => {
      this.#disk.close(folder);
      done(error === null);
    });
  }

  /** Files that were written since the last call. */
  takeUnsynced(): DataWalFile[] {
    const files = this.live.filter(({ isUnsynced }) => isUnsynced);
    for (const file of files) file.isUnsynced = false;
    return files;
  }

  /** Discards a partition's batches at or after `from`. */
  forget(group: PartitionKey, from: Offset): void {
    for (const { lastOffsets } of this.live) lastOffsets.lower(group, from);
  }

  /** The logs with batches that are in the WAL but not yet in synced segments. */
  ownersBehind(owners: PartitionMap<BatchOwner>): BatchOwner[] {
    const behind = new Set<BatchOwner>();
    for (const { lastOffsets } of this.live) {
      for (const { group, lastOffset } of lastOffsets.values()) {
        const owner = owners.get(group);
        if (owner !== undefined && owner.segmentsSyncedTo <= lastOffset) behind.add(owner);
      }
    }
    return [...behind];
  }

  /** Recycles the oldest full files whose batches are all in synced segments. */
  release(owners: PartitionMap<BatchOwner>): void {
    while (this.live.length > 1) {
      const oldest = this.live[0] as DataWalFile;
      if (isNeeded(oldest, owners)) return;
      // A pending commit would otherwise complete without syncing this file.
      if (oldest.isUnsynced) return;
      this.live.shift();
      this.#retiring.push(oldest.file);
      if (this.#retiring.length === 1) this.#retireNext();
    }
  }

  /**
   * Durably erases a file's start frame before reuse. Otherwise a power failure during the first
   * write could leave the old frame ahead of new data, which looks like corruption. So does a gap
   * in the file sequence, so files are retired one at a time, in order.
   */
  #retireNext(): void {
    const file = this.#retiring[0];
    if (file === undefined) return;
    const free = (error: Error | null): void => {
      this.#canRetire &&= error === null && !this.#isClosed;
      this.#retiring.shift();
      if (this.#canRetire) this.#free.push(newFile(file));
      else this.#disk.close(file);
      this.#retireNext();
    };
    if (!this.#canRetire) return free(null);
    try {
      this.#disk.writeAt(file, 0, Buffer.alloc(FILE_START_BYTES), 0, FILE_START_BYTES);
    } catch (error) {
      return free(error as Error);
    }
    this.#disk.syncLater(file, free);
  }

  close(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    for (const { file } of [...this.live.splice(0), ...this.#free.splice(0)]) {
      this.#disk.close(file);
    }
  }

  #openPresent(): { file: DiskFile; start: FileStart | null; end: WalPosition }[] {
    const found = [];
    for (const name of dataWalFileNames(this.#disk, this.#directory)) {
      const path = `${this.#directory}/${name}`;
      const bytes = this.#disk.fileSize(path);
      this.#count = Math.max(this.#count, Number.parseInt(name, 10) + 1);
      const file = this.#disk.openFile(path, 'existing');
      const start = readFileStart(this.#disk, file);
      // The file's creation was interrupted, or the configured size has grown.
      if (bytes < this.fileBytes && !this.#tryGrow(file, bytes)) continue;
      const end = start === null ? 0 : start.place + Math.max(bytes, this.fileBytes);
      found.push({ file, start, end });
    }
    return found;
  }

  /** Creates a full-size file. Returns null on failure, which is not fatal. */
  #tryMake(freeSpaceFactor: number): DiskFile | null {
    const path = `${this.#directory}/${String(this.#count).padStart(8, '0')}.batches`;
    this.#waitCalls = RETRY_CALLS;
    try {
      if (this.#disk.freeBytes(this.#directory) < this.fileBytes * freeSpaceFactor) return null;
      const file = this.#disk.openFile(path, 'create');
      if (!this.#tryGrow(file, 0)) return null;
      this.#waitCalls = 0;
      this.#count += 1;
      return file;
    } catch {
      return null;
    }
  }

  /** Extends an unused file to full size, or removes it on failure. */
  #tryGrow(file: DiskFile, from: FilePosition): boolean {
    try {
      this.#grow(file, from);
      return true;
    } catch {
      this.#disk.close(file);
      this.#disk.unlink(file.path);
      return false;
    }
  }

  #grow(file: DiskFile, from: FilePosition): void {
    const zeros = Buffer.alloc(CHUNK_BYTES);
    for (let at = from; at < this.fileBytes; ) {
      const length = Math.min(CHUNK_BYTES - (at % CHUNK_BYTES), this.fileBytes - at);
      this.#disk.writeAt(file, at, zeros, 0, length);
      at += length;
    }
  }
}

function isNeeded({ lastOffsets }: DataWalFile, owners: PartitionMap<BatchOwner>): boolean {
  for (const { group, lastOffset } of lastOffsets.values()) {
    const owner = owners.get(group);
    if (owner === undefined || owner.segmentsSyncedTo <= lastOffset) return true;
  }
  return false;
}

function newFile(file: DiskFile): DataWalFile {
  return { file, startsAt: 0, usedBytes: 0, isUnsynced: false, lastOffsets: new LastOffsets() };
}

export type LastOffset = {
  readonly group: PartitionKey;
  /** Base offset of the last batch. */
  lastOffset: Offset;
};

/** The base offset of each partition's last batch in the data WAL or one of its files. */
export class LastOffsets {
  readonly #entries = new PartitionMap<LastOffset>();

  set(group: PartitionKey, lastOffset: Offset): void {
    const entry = this.#entries.get(group);
    if (entry === undefined) this.#entries.set(group, { group, lastOffset });
    else entry.lastOffset = lastOffset;
  }

  /** Discards batches at or after `from`. Returns true if there were any. */
  lower(group: PartitionKey, from: Offset): boolean {
    const entry = this.#entries.get(group);
    if (entry === undefined || entry.lastOffset < from) return false;
    if (from > 0) entry.lastOffset = from - 1;
    else this.#entries.delete(group);
    return true;
  }

  values(): Iterable<LastOffset> {
    return this.#entries.values();
  }

  clear(): void {
    this.#entries.clear();
  }
}
