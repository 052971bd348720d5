/**
 * The log's file system interface, which the simulator replaces. Methods block and throw errno
 * errors unless they take a callback or are documented otherwise. A Disk belongs to one event loop.
 */
import type { BatchCheck, BatchCheckDone } from '../../native/batch-check.js';

export type DiskFile = {
  readonly fd: number;
  readonly path: string;
};

/** read: read-only. existing: read-write. create: read-write, created if missing. */
export type OpenMode = 'read' | 'existing' | 'create';

export type SyncDone = (error: Error | null) => void;

export type ReadDone = (error: Error | null, count: number) => void;

/** Releases a {@link Disk.hold}. With an error, the held writes fail. */
export type ReleaseHold = (error: Error | null) => void;

export type FileToCreate = {
  readonly path: string;
  /** Bytes to preallocate without changing the file size; may be 0. */
  readonly reservedBytes: number;
};

export interface Disk {
  /** Some writes are still buffered in memory and visible only through this Disk. */
  readonly isBehind: boolean;
  /** The write buffer is filling up, so writes may soon block. */
  readonly isBufferNearlyFull: boolean;
  /** Opens a file; a directory may be opened with 'read' in order to sync it. */
  openFile(path: string, mode: OpenMode): DiskFile;
  close(file: DiskFile): void;
  /** Closes an unlinked file in the background, since freeing its blocks is slow. */
  closeLater(file: DiskFile): void;
  /** Writes all of the bytes or throws; a part may have been written when it throws. */
  writeAt(file: DiskFile, position: number, bytes: Uint8Array, start: number, length: number): void;
  /**
   * A non-blocking {@link writeAt} into allocated space. Later reads and syncs include the write,
   * and the next sync reports any failure. Copies the bytes.
   */
  writeSoon(file: DiskFile, position: number, bytes: Uint8Array): void;
  /** Bytes read: less than `length` only at the end of the file. */
  readAt(
    file: DiskFile,
    position: number,
    bytes: Uint8Array,
    start: number,
    length: number,
  ): number;
  /** A background {@link readAt} of a synced file, which the caller keeps open. */
  readLater(file: DiskFile, position: number, bytes: Uint8Array, done: ReadDone): void;
  truncate(file: DiskFile, length: number): void;
  /** Preallocates space without changing the file size. Throws if the disk is full. */
  reserve(file: DiskFile, from: number, length: number): void;
  /**
   * Creates empty files in the background. `done` reports only whether they exist, since the caller
   * falls back to creating them itself. May call back synchronously.
   */
  createFilesLater(files: readonly FileToCreate[], done: (areCreated: boolean) => void): void;
  /** Unlinks in the background. Always calls `done`, possibly synchronously. */
  unlinkLater(path: string, done: () => void): void;
  /** Files are being created or removed in the directory, so another change would block. */
  isDirectoryBusy(directory: string): boolean;
  /** Size in bytes, or -1 when there is no such file. */
  fileSize(path: string): number;
  /** Position of the first buffered write, or Infinity. Only {@link readAt} sees data past it. */
  writtenTo(file: DiskFile): number;
  /** Calls back, possibly synchronously, once earlier writes reach the page cache or fail. */
  whenWritten(file: DiskFile, done: SyncDone): void;
  /**
   * Buffers further writes to the file until the returned function is called. If a blocking call
   * needs them written sooner, the disk calls `settle`, which must make that safe before it
   * returns. A disk without a buffer calls `settle` immediately.
   */
  hold(file: DiskFile, settle: () => void): ReleaseHold;
  /**
   * Syncs a file or directory; concurrent calls share one fsync. Always calls back asynchronously.
   * Never retry after an error: the kernel has discarded the dirty pages.
   */
  sync(file: DiskFile, done: SyncDone): void;
  /** A background {@link sync} that never delays an acknowledgement. */
  syncLater(file: DiskFile, done: SyncDone): void;
  /**
   * Verifies a file's batches in the background, after earlier writes. The caller keeps the file
   * open. Always calls back asynchronously.
   */
  checkBatches(file: DiskFile, check: BatchCheck, done: BatchCheckDone): void;
  /** Flushes coalesced writes at the end of an event loop iteration. */
  endTurn(): void;
  /** Blocking; for start-up and rare paths. */
  syncNow(file: DiskFile): void;
  /** Blocking: makes creations, renames and removals in a directory durable. */
  syncDirectory(path: string): void;
  rename(from: string, to: string): void;
  /** Removes a file if it exists. */
  unlink(path: string): void;
  /** Creates a directory and its parents if they are missing. */
  makeDirectory(path: string): void;
  /** Names in a directory, sorted; empty when it does not exist. */
  list(path: string): string[];
  exists(path: string): boolean;
  removeTree(path: string): void;
  /**
   * Clears the failure of buffered writes to a file, or to all files under a directory. Returns
   * true if there was one, in which case the caller must rewrite the whole file.
   */
  clearWriteFailure(path: string): boolean;
  /**
   * A background {@link removeTree}, for a path that is never reused. Best effort: `done` is called
   * even if files remain, and process exit may interrupt it.
   */
  removeTreeLater(path: string, done: () => void): void;
  /** Bytes an unprivileged writer may still use. */
  freeBytes(path: string): number;
}

/** A disk that can also write on background threads. */
export interface ThreadedDisk extends Disk {
  /** The last {@link Disk.writeAt} blocked in the kernel, so the next may too. */
  readonly hasStalled: boolean;
  /**
   * A non-blocking {@link Disk.writeAt}. Writes run and complete in order, always asynchronously.
   * Copies the bytes.
   */
  writeLater(file: DiskFile, position: number, bytes: Uint8Array, done: WriteDone): void;
  /** Like {@link writeLater}, on a second, independent thread. */
  writeIndependently(file: DiskFile, position: number, bytes: Uint8Array, done: WriteDone): void;
  /** Blocks until all pending writes have completed and their callbacks have run. */
  finishWrites(): void;
}

/** `hasStalled` as in {@link ThreadedDisk}. */
export type WriteDone = (error: Error | null, hasStalled: boolean) => void;

/** Defaults for a disk without a write buffer. */
export abstract class WriteThrough {
  readonly isBehind = false;
  isBufferNearlyFull = false;

  abstract writeAt(...args: Parameters<Disk['writeAt']>): void;
  abstract unlink(path: string): void;

  writtenTo(): number {
    return Number.POSITIVE_INFINITY;
  }

  whenWritten(_file: DiskFile, done: SyncDone): void {
    done(null);
  }

  createFilesLater(_files: readonly FileToCreate[], done: (areCreated: boolean) => void): void {
    done(false);
  }

  unlinkLater(path: string, done: () => void): void {
    this.unlink(path);
    done();
  }

  isDirectoryBusy(_directory: string): boolean {
    return false;
  }

  clearWriteFailure(_path: string): boolean {
    return false;
  }

  writeSoon(file: DiskFile, position: number, bytes: Uint8Array): void {
    this.writeAt(file, position, bytes, 0, bytes.length);
  }

  hold(_file: DiskFile, settle: () => void): ReleaseHold {
    settle();
    return () => {};
  }
}

/** Parent directory of a path; paths here are absolute or relative, always with "/". */
export function parentOf(path: string): string {
  const slash = path.lastIndexOf('/');
  if (slash < 0) return '.';
  return slash === 0 ? '/' : path.slice(0, slash);
}

/**
 * Creates a directory and its parents durably. Syncs even if it exists, because the process that
 * created it may have been killed before syncing.
 */
export function makeDurableDirectory(disk: Disk, path: string): void {
  const parent = parentOf(path);
  if (!disk.exists(path)) {
    if (!disk.exists(parent)) makeDurableDirectory(disk, parent);
    disk.makeDirectory(path);
  }
  disk.syncDirectory(parent);
}

/** Base class for a Disk decorator, with the methods that are delegated unchanged. */
export abstract class DelegatingDisk<Inner extends Disk> {
  protected readonly inner: Inner;

  constructor(inner: Inner) {
    this.inner = inner;
  }

  openFile(path: string, mode: OpenMode): DiskFile {
    return this.inner.openFile(path, mode);
  }

  readLater(file: DiskFile, position: number, bytes: Uint8Array, done: ReadDone): void {
    this.inner.readLater(file, position, bytes, done);
  }

  reserve(file: DiskFile, from: number, length: number): void {
    this.inner.reserve(file, from, length);
  }

  createFilesLater(files: readonly FileToCreate[], done: (areCreated: boolean) => void): void {
    this.inner.createFilesLater(files, done);
  }

  isDirectoryBusy(directory: string): boolean {
    return this.inner.isDirectoryBusy(directory);
  }

  syncDirectory(path: string): void {
    this.inner.syncDirectory(path);
  }

  makeDirectory(path: string): void {
    this.inner.makeDirectory(path);
  }

  list(path: string): string[] {
    return this.inner.list(path);
  }

  exists(path: string): boolean {
    return this.inner.exists(path);
  }

  freeBytes(path: string): number {
    return this.inner.freeBytes(path);
  }
}
