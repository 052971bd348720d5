/**
 * The files of a batch log (see `batch-wal.ts`): which are free, current or live, what each holds,
 * and how new ones are made. Promise: a file is handed out only when it is as long as it will ever
 * be and both it and its name are on disk, so that taking a batch needs no new space and its sync
 * changes no metadata. Thread: the shard's.
 */
import type { GroupKey } from '../../../base/group.js';
import { GroupMap } from '../../../base/group-map.js';
import { readInt64 } from '../../../base/int64.js';
import type { FilePosition, Offset } from '../../../base/units.js';
import { FRAME_FIXED_BYTES, KIND_FILE_START, type Place, readFrameHeader } from './batch-frame.js';
import type { BatchOwner } from './batch-wal.js';
import type { Disk, DiskFile } from '../../disk/disk.js';

export type BatchFile = {
  readonly file: DiskFile;
  /** Place of its first byte. */
  startsAt: Place;
  usedBytes: number;
  isUnsynced: boolean;
  /** Base offset of the last batch in here that counts, by group. */
  readonly lastOffsets: LastOffsets;
};

export type BatchFilesOptions = {
  readonly disk: Disk;
  readonly directory: string;
  readonly fileBytes: number;
  readonly filesMax: number;
};

/** The first frame of a file. What lies before `validFrom` is in synced segments, or void. */
export type FileStart = { readonly run: number; readonly place: Place; readonly validFrom: Place };

const START_BODY_BYTES = 8;
/** Bytes of the first frame, aligned. */
export const FILE_START_BYTES = FRAME_FIXED_BYTES + START_BODY_BYTES;

/** Larger chunks make large folios, and those make each later small write dearer. */
const CHUNK_BYTES = 64 << 10;
/** After the disk was too full for another file, it is tried again so many calls later. */
const RETRY_CALLS = 200;
/** A file is made only where so many of them would fit: the room is for records first. */
const ROOM_FILES = 16;
const NAME = /^\d{8}\.batches$/;

/** Names of the files of a batch log. */
export function batchFileNames(disk: Disk, directory: string): string[] {
  return disk.list(directory).filter((name) => NAME.test(name));
}

/** What a file's first frame says; null when it has none. */
export function readFileStart(disk: Disk, file: DiskFile): FileStart | null {
  const bytes = Buffer.alloc(FILE_START_BYTES);
  if (disk.readAt(file, 0, bytes, 0, bytes.length) < bytes.length) return null;
  const place = readInt64(bytes, 8);
  const header = readFrameHeader(bytes, 0, place);
  const isStart = header?.kind === KIND_FILE_START && header.bodyBytes === START_BODY_BYTES;
  if (header === null || !isStart) return null;
  return { run: header.segmentBase, place, validFrom: readInt64(bytes, FRAME_FIXED_BYTES) };
}

export class BatchFiles {
  readonly filesMax: number;
  readonly fileBytes: number;
  /** Number of this run, above that of every file found. */
  readonly run: number;
  /** Behind every place that a file found may hold. */
  readonly firstPlace: Place;
  /** Full, or current: the last one. Oldest first. */
  readonly live: BatchFile[] = [];
  readonly #disk: Disk;
  readonly #directory: string;
  /** To be used next first. */
  readonly #free: BatchFile[] = [];
  /** To be free when their first frame is gone, oldest first. */
  readonly #retiring: DiskFile[] = [];
  #canRetire = true;
  #count = 0;
  #isPreparing = false;
  #waitCalls = 0;
  #isClosed = false;

  constructor({ disk, directory, fileBytes, filesMax }: BatchFilesOptions) {
    this.#disk = disk;
    this.#directory = directory;
    this.fileBytes = fileBytes;
    this.filesMax = filesMax;
    const found = this.#openPresent();
    this.run = 1 + found.reduce((max, { start }) => Math.max(max, start?.run ?? 0), 0);
    // One whose head is torn may hold places behind the others' ends, by less than a file.
    this.firstPlace = fileBytes + found.reduce((max, { end }) => Math.max(max, end), 0);
    found.sort((a, b) => (a.start?.place ?? -1) - (b.start?.place ?? -1));
    for (const { file } of found) this.#free.push(newFile(file));
    // A name may have been in the page cache only, when the process was killed.
    if (found.length > 0) disk.syncDirectory(directory);
  }

  /** The file that is being written; null before the first one. */
  get current(): BatchFile | null {
    return this.live.at(-1) ?? null;
  }

  get hasFree(): boolean {
    return this.#free.length > 0;
  }

  /** Goes on in the oldest free file. */
  next(place: Place): BatchFile {
    const file = this.#free.shift() as BatchFile;
    file.startsAt = place;
    file.usedBytes = 0;
    file.isUnsynced = false;
    file.lastOffsets.clear();
    this.live.push(file);
    return file;
  }

  /** Makes a file to go on in, blocking, if none is free. False when the disk does not let us. */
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

  /** Makes another file, in the background, when none is free and there may be one more. */
  prepare(): void {
    if (this.hasFree || this.#isPreparing || this.#count >= this.filesMax) return;
    if (--this.#waitCalls > 0) return;
    const file = this.#tryMake(ROOM_FILES);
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
  takeUnsynced(): BatchFile[] {
    const files = this.live.filter(({ isUnsynced }) => isUnsynced);
    for (const file of files) file.isUnsynced = false;
    return files;
  }

  /** Batches of a group at and behind `from` count no more. */
  forget(group: GroupKey, from: Offset): void {
    for (const { lastOffsets } of this.live) lastOffsets.lower(group, from);
  }

  /** Owners of what files hold and segments do not. */
  ownersBehind(owners: GroupMap<BatchOwner>): BatchOwner[] {
    const behind = new Set<BatchOwner>();
    for (const { lastOffsets } of this.live) {
      for (const { group, lastOffset } of lastOffsets.values()) {
        const owner = owners.get(group);
        if (owner !== undefined && owner.segmentsSyncedTo <= lastOffset) behind.add(owner);
      }
    }
    return [...behind];
  }

  /** Lets go of the oldest full files, as long as all their batches are in synced segments. */
  release(owners: GroupMap<BatchOwner>): void {
    while (this.live.length > 1) {
      const oldest = this.live[0] as BatchFile;
      if (isNeeded(oldest, owners)) return;
      // Somebody may wait for its sync, which would then be said to be done without it.
      if (oldest.isUnsynced) return;
      this.live.shift();
      this.#retiring.push(oldest.file);
      if (this.#retiring.length === 1) this.#retireNext();
    }
  }

  /**
   * A file is free when its first frame is gone from the disk: power that goes in the first write
   * of its next use could leave that frame before new bytes, which looks like damage. So does a
   * file that is gone behind one that is not, so they go one after the other.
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

  #openPresent(): { file: DiskFile; start: FileStart | null; end: Place }[] {
    const found = [];
    for (const name of batchFileNames(this.#disk, this.#directory)) {
      const path = `${this.#directory}/${name}`;
      const bytes = this.#disk.fileSize(path);
      this.#count = Math.max(this.#count, Number.parseInt(name, 10) + 1);
      const file = this.#disk.openFile(path, 'existing');
      const start = readFileStart(this.#disk, file);
      // Not finished when the process ended, or of a smaller size than is wanted now.
      if (bytes < this.fileBytes && !this.#tryGrow(file, bytes)) continue;
      const end = start === null ? 0 : start.place + Math.max(bytes, this.fileBytes);
      found.push({ file, start, end });
    }
    return found;
  }

  /** Another file at full length; null when the disk does not let us, which is no loss. */
  #tryMake(roomFiles: number): DiskFile | null {
    const path = `${this.#directory}/${String(this.#count).padStart(8, '0')}.batches`;
    this.#waitCalls = RETRY_CALLS;
    try {
      if (this.#disk.freeBytes(this.#directory) < this.fileBytes * roomFiles) return null;
      const file = this.#disk.openFile(path, 'create');
      if (!this.#tryGrow(file, 0)) return null;
      this.#waitCalls = 0;
      this.#count += 1;
      return file;
    } catch {
      return null;
    }
  }

  /** Brings a file that holds nothing to full length, or removes it. */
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

function isNeeded({ lastOffsets }: BatchFile, owners: GroupMap<BatchOwner>): boolean {
  for (const { group, lastOffset } of lastOffsets.values()) {
    const owner = owners.get(group);
    if (owner === undefined || owner.segmentsSyncedTo <= lastOffset) return true;
  }
  return false;
}

function newFile(file: DiskFile): BatchFile {
  return { file, startsAt: 0, usedBytes: 0, isUnsynced: false, lastOffsets: new LastOffsets() };
}

export type LastOffset = {
  readonly group: GroupKey;
  /** Base offset of the last batch. */
  lastOffset: Offset;
};

/** How far the batches of each group reach in one file of a batch log. Pure; no thread. */
export class LastOffsets {
  readonly #entries = new GroupMap<LastOffset>();

  set(group: GroupKey, lastOffset: Offset): void {
    const entry = this.#entries.get(group);
    if (entry === undefined) this.#entries.set(group, { group, lastOffset });
    else entry.lastOffset = lastOffset;
  }

  /** Batches at and behind `from` count no more. True when there were any. */
  lower(group: GroupKey, from: Offset): boolean {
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
