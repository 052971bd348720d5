/**
 * The production Disk: node:fs for directory operations, the addon for reads, writes and syncs.
 * Urgent syncs, background syncs, buffered writes, and file creation and removal use separate
 * native threads, so that a slow operation of one kind does not delay the others.
 */
import {
  close,
  closeSync,
  constants,
  existsSync,
  ftruncateSync,
  lstatSync,
  mkdirSync,
  openSync,
  read,
  readdirSync,
  renameSync,
  rm,
  rmSync,
  statSync,
} from 'node:fs';
import type { Clock } from '../../base/clock.js';
import type { BatchCheck, BatchCheckDone } from '../../native/batch-check.js';
import {
  allocate,
  freeBytes,
  readAt,
  syncDirectory,
  syncFile,
  writeAt,
} from '../../native/files.js';
import { SyncThread } from '../../native/sync-thread.js';
import type {
  DiskFile,
  FileToCreate,
  OpenMode,
  ReadDone,
  SyncDone,
  ThreadedDisk,
  WriteDone,
} from './disk.js';
import { parentOf, WriteThrough } from './disk.js';
import { IoWatchdog } from './io-watchdog.js';
import { DirectoryThread } from './directory-thread.js';

const FLAGS: Readonly<Record<OpenMode, string | number>> = {
  read: 'r',
  existing: 'r+',
  // No flag string creates a file for positional writes without truncating it.
  create: constants.O_RDWR | constants.O_CREAT,
};

export type NodeDiskOptions = {
  readonly clock: Clock;
  /** Reports the latency of each urgent sync. */
  readonly onSync: (ms: number) => void;
};

export class NodeDisk extends WriteThrough implements ThreadedDisk {
  hasStalled = false;
  readonly #options: NodeDiskOptions | undefined;
  readonly #urgent = new SyncThread();
  /** Started lazily, since a fast disk never needs it. */
  #writer: SyncThread | null = null;
  #independentWriter: SyncThread | null = null;
  readonly #directories = new DirectoryThread();
  readonly #syncWatchdog = new IoWatchdog();
  readonly #writeWatchdog = new IoWatchdog();
  #stalledWrites = 0;
  /** Started lazily, since small clusters rarely need it. */
  #background: SyncThread | null = null;

  constructor(options?: NodeDiskOptions) {
    super();
    this.#options = options;
  }

  openFile(path: string, mode: OpenMode): DiskFile {
    this.#directories.awaitUnlink(path);
    return { fd: openSync(path, FLAGS[mode], 0o644), path };
  }

  close(file: DiskFile): void {
    closeSync(file.fd);
  }

  closeLater(file: DiskFile): void {
    // Errors do not matter for an unlinked file.
    close(file.fd, () => {});
  }

  writeAt(
    file: DiskFile,
    position: number,
    bytes: Uint8Array,
    start: number,
    length: number,
  ): void {
    try {
      this.hasStalled = writeAt(file.fd, position, bytes, start, length);
    } catch (error) {
      throw withPath(error, file);
    }
  }

  writeLater(file: DiskFile, position: number, bytes: Uint8Array, done: WriteDone): void {
    const writer = (this.#writer ??= new SyncThread());
    writer.write(file.fd, position, bytes, (error) => {
      this.#writeWatchdog.completed();
      const { stalledWrites } = writer.counters();
      const hasStalled = stalledWrites > this.#stalledWrites;
      this.#stalledWrites = stalledWrites;
      done(error, hasStalled);
    });
    this.#writeWatchdog.started();
  }

  writeIndependently(file: DiskFile, position: number, bytes: Uint8Array, done: WriteDone): void {
    this.#independentWriter ??= new SyncThread();
    this.#independentWriter.write(file.fd, position, bytes, (error) => {
      this.#writeWatchdog.completed();
      done(error, false);
    });
    this.#writeWatchdog.started();
  }

  finishWrites(): void {
    this.#writer?.finish();
    this.#independentWriter?.finish();
  }

  readAt(file: DiskFile, position: number, bytes: Uint8Array, start: number, length: number) {
    return readAt(file.fd, position, bytes, start, length);
  }

  readLater(file: DiskFile, position: number, bytes: Uint8Array, done: ReadDone): void {
    read(file.fd, bytes, 0, bytes.length, position, (error, count) => {
      if (error !== null || count === 0 || count === bytes.length) return done(error, count);
      this.readLater(file, position + count, bytes.subarray(count), (failure, rest) => {
        done(failure, count + rest);
      });
    });
  }

  truncate(file: DiskFile, length: number): void {
    ftruncateSync(file.fd, length);
  }

  reserve(file: DiskFile, from: number, length: number): void {
    allocate(file.fd, from, length, true);
  }

  /** Creating a file can block for two seconds while the file system's journal is busy. */
  override createFilesLater(files: readonly FileToCreate[], done: (are: boolean) => void): void {
    this.#directories.make(files, done);
  }

  override unlinkLater(path: string, done: () => void): void {
    this.#directories.remove(path, done);
  }

  override isDirectoryBusy(directory: string): boolean {
    return this.#directories.isChanging(directory);
  }

  fileSize(path: string): number {
    return statSync(path, { throwIfNoEntry: false })?.size ?? -1;
  }

  sync(file: DiskFile, done: SyncDone): void {
    const options = this.#options;
    if (options === undefined) {
      this.#urgent.sync(file.fd, done);
      return;
    }
    const { clock, onSync } = options;
    const startMs = clock.monotonicMs();
    this.#urgent.sync(file.fd, (error) => {
      this.#syncWatchdog.completed();
      onSync(clock.monotonicMs() - startMs);
      done(error);
    });
    this.#syncWatchdog.started();
  }

  /** Call on every tick. Returns for how many ticks writes or urgent syncs have not progressed. */
  countStalledTicks(): number {
    return Math.max(this.#syncWatchdog.tick(), this.#writeWatchdog.tick());
  }

  get #backgroundThread(): SyncThread {
    return (this.#background ??= new SyncThread({ isApart: true }));
  }

  syncLater(file: DiskFile, done: SyncDone): void {
    this.#backgroundThread.sync(file.fd, done);
  }

  checkBatches(file: DiskFile, check: BatchCheck, done: BatchCheckDone): void {
    this.#backgroundThread.check(file.fd, check, done);
  }

  endTurn(): void {
    // This disk does not buffer writes.
  }

  syncNow(file: DiskFile): void {
    try {
      syncFile(file.fd);
    } catch (error) {
      throw withPath(error, file);
    }
  }

  syncDirectory(path: string): void {
    syncDirectory(path);
  }

  rename(from: string, to: string): void {
    this.#directories.awaitUnlink(to);
    freeInBackground(to, () => renameSync(from, to));
  }

  unlink(path: string): void {
    // Most calls find no file, and the error of a failed open costs more than this check.
    if (lstatSync(path, { throwIfNoEntry: false }) === undefined) return;
    freeInBackground(path, () => rmSync(path, { force: true }));
  }

  makeDirectory(path: string): void {
    mkdirSync(path, { recursive: true });
  }

  list(path: string): string[] {
    try {
      return readdirSync(path).sort();
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code === 'ENOENT') return [];
      throw error;
    }
  }

  exists(path: string): boolean {
    return existsSync(path);
  }

  removeTree(path: string): void {
    rmSync(path, { recursive: true, force: true });
    if (this.exists(parentOf(path))) syncDirectory(parentOf(path));
  }

  removeTreeLater(path: string, done: () => void): void {
    // The next startup removes any leftovers.
    rm(path, { recursive: true, force: true }, () => done());
  }

  freeBytes(path: string): number {
    return freeBytes(path);
  }

  /** Number of syncs performed by this disk's threads. */
  get syncCount(): number {
    return this.#urgent.counters().syncs + (this.#background?.counters().syncs ?? 0);
  }

  /** Finishes the syncs in flight and ends the threads. */
  async shutDown(): Promise<void> {
    await this.#writer?.close();
    await this.#independentWriter?.close();
    await this.#directories.close();
    await this.#urgent.close();
    await this.#background?.close();
  }
}

/**
 * Keeps a file open while it is unlinked or replaced, so that its blocks are freed by a background
 * close. Freeing them can take 100 ms on a busy disk.
 */
function freeInBackground(path: string, remove: () => void): void {
  const fd = tryOpen(path);
  try {
    remove();
  } finally {
    if (fd !== null) close(fd, () => {});
  }
}

/** The addon knows only the descriptor. */
function withPath(error: unknown, { path }: DiskFile): Error {
  return Object.assign(error as Error, { path });
}

function tryOpen(path: string): number | null {
  try {
    return openSync(path, 'r');
  } catch {
    // The file is missing or no descriptor is free. The operation still works, but may block.
    return null;
  }
}
