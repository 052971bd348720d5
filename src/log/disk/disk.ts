/**
 * Everything the log does to a disk goes through this, so that the simulator can own it. Calls
 * block and throw errno errors (`code` is set) except the two syncs with a callback, which run on
 * threads of their own. Thread: the owner's; a Disk belongs to one event loop.
 */
import type { BatchCheck, BatchCheckDone } from '../../native/batch-check.js';

export type DiskFile = {
  readonly fd: number;
  readonly path: string;
};

/** read: must exist. existing: read and write, must exist. create: as existing, made if absent. */
export type OpenMode = 'read' | 'existing' | 'create';

export type SyncDone = (error: Error | null) => void;

/** What was waited for is durable, or never will be: then whatever was held back fails. */
export type LetGo = (error: Error | null) => void;

export type FileToMake = {
  readonly path: string;
  /** Room that it has from the start, without being longer: 0 for none. */
  readonly reservedBytes: number;
};

export interface Disk {
  /** Something that was written is not in its file yet: only this disk's own calls see it. */
  readonly isBehind: boolean;
  /** So much of it waits that before long a write would have to wait, too. */
  readonly isCrowded: boolean;
  /** Opens a file; a directory may be opened with 'read' in order to sync it. */
  openFile(path: string, mode: OpenMode): DiskFile;
  close(file: DiskFile): void;
  /**
   * As {@link close}, for a file whose name is gone: giving back what it held takes long, and
   * nobody waits for it.
   */
  closeLater(file: DiskFile): void;
  /** Writes all of the bytes or throws; a part may have been written when it throws. */
  writeAt(file: DiskFile, position: number, bytes: Uint8Array, start: number, length: number): void;
  /**
   * As {@link writeAt} into room that the file has already, without blocking: later reads and syncs
   * cover it, and who syncs hears of a failure. The bytes are taken.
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
  truncate(file: DiskFile, length: number): void;
  /** Keeps room for a file to grow into without changing its size; throws when there is none. */
  reserve(file: DiskFile, from: number, length: number): void;
  /**
   * Makes empty files beside whoever asks, which takes long on a busy disk. `done` hears whether
   * they are there; who needs them then hears of errors himself. May call back at once.
   */
  makeFilesLater(files: readonly FileToMake[], done: (areThere: boolean) => void): void;
  /** As {@link unlink}, beside whoever asks; `done` runs in any case, perhaps at once. */
  unlinkLater(path: string, done: () => void): void;
  /** Files are being made or removed in a folder: who changes a name in it now has to wait. */
  isChangingNames(directory: string): boolean;
  /** Size in bytes, or -1 when there is no such file. */
  fileSize(path: string): number;
  /** What waits for the file begins here, and only {@link readAt} sees it; Infinity: nothing. */
  writtenTo(file: DiskFile): number;
  /** Tells that the file has what was written before, or why not. May call back at once. */
  whenWritten(file: DiskFile, done: SyncDone): void;
  /**
   * What is written to the file from now on stays in memory until the returned function is called.
   * Who needs it in the file before, blocking, has `settle` see to it that it may go there; a disk
   * that keeps nothing in memory does so at once.
   */
  hold(file: DiskFile, settle: () => void): LetGo;
  /**
   * Makes a file (or directory) durable without blocking; calls in flight share the work. `done`
   * never runs before this returns. After an error the pages are lost: never call it again.
   */
  sync(file: DiskFile, done: SyncDone): void;
  /** As {@link sync} for what nobody waits for: never delays an acknowledgement. */
  syncLater(file: DiskFile, done: SyncDone): void;
  /**
   * Looks at batches of a file without blocking, and sees what was written before. Keep the file
   * open; `done` never runs before this returns.
   */
  checkBatches(file: DiskFile, check: BatchCheck, done: BatchCheckDone): void;
  /** Nothing more is written for a moment: what was held back for company is written now. */
  endTurn(): void;
  /** Blocking; for start-up and rare paths. */
  syncNow(file: DiskFile): void;
  /** Blocking: makes creations, renames and removals in a directory durable. */
  syncDirectory(path: string): void;
  rename(from: string, to: string): void;
  /** Removes a file; an absent one is fine. */
  unlink(path: string): void;
  /** Makes a directory and its parents; an existing one is fine. */
  makeDirectory(path: string): void;
  /** Names in a directory, sorted; empty when it does not exist. */
  list(path: string): string[];
  exists(path: string): boolean;
  removeTree(path: string): void;
  /**
   * For who begins a file anew, or all in a directory: what was taken, and then could not be
   * written, counts against them no more. True when there was such a thing: who wrote only what was
   * new writes everything again.
   */
  forgetLost(path: string): boolean;
  /**
   * As {@link removeTree}, without blocking, for a name that nobody uses again: gigabytes take
   * long. The end of the process may leave some of it. `done` runs when as much is gone as will go.
   */
  removeTreeLater(path: string, done: () => void): void;
  /** Bytes an unprivileged writer may still use. */
  freeBytes(path: string): number;
}

/** A disk that can also write on a thread of its own, so that its owner need not wait. */
export interface ThreadedDisk extends Disk {
  /** The system made the last {@link Disk.writeAt} wait, and the next one may wait, too. */
  readonly hasStalled: boolean;
  /**
   * As {@link Disk.writeAt}, without blocking: in the order asked, told in that order. `done` never
   * runs before this returns. The bytes are taken: they may change afterwards.
   */
  writeLater(file: DiskFile, position: number, bytes: Uint8Array, done: WriteDone): void;
  /** As {@link writeLater}, on yet another thread: neither waits for the other. */
  writeApart(file: DiskFile, position: number, bytes: Uint8Array, done: WriteDone): void;
  /** Blocks until every write that was asked for is done and told. */
  finishWrites(): void;
}

/** `hasStalled` as in {@link ThreadedDisk}. */
export type WriteDone = (error: Error | null, hasStalled: boolean) => void;

/** What a disk says that keeps nothing in memory: every write is in its file at once. */
export abstract class WriteThrough {
  readonly isBehind = false;
  isCrowded = false;

  abstract writeAt(...args: Parameters<Disk['writeAt']>): void;
  abstract unlink(path: string): void;

  writtenTo(): number {
    return Number.POSITIVE_INFINITY;
  }

  whenWritten(_file: DiskFile, done: SyncDone): void {
    done(null);
  }

  makeFilesLater(_files: readonly FileToMake[], done: (areThere: boolean) => void): void {
    done(false);
  }

  unlinkLater(path: string, done: () => void): void {
    this.unlink(path);
    done();
  }

  isChangingNames(_directory: string): boolean {
    return false;
  }

  forgetLost(_path: string): boolean {
    return false;
  }

  writeSoon(file: DiskFile, position: number, bytes: Uint8Array): void {
    this.writeAt(file, position, bytes, 0, bytes.length);
  }

  hold(_file: DiskFile, settle: () => void): LetGo {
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
 * Makes a directory and what it lies in, durably. One that is there already may have been made by a
 * process that was killed before its name was on disk.
 */
export function makeDurableDirectory(disk: Disk, path: string): void {
  const parent = parentOf(path);
  if (!disk.exists(path)) {
    if (!disk.exists(parent)) makeDurableDirectory(disk, parent);
    disk.makeDirectory(path);
  }
  disk.syncDirectory(parent);
}

/** What a disk in front of another one passes on as it is. Thread: its owner's. */
export abstract class DiskInFront<Behind extends Disk> {
  protected readonly behind: Behind;

  constructor(behind: Behind) {
    this.behind = behind;
  }

  openFile(path: string, mode: OpenMode): DiskFile {
    return this.behind.openFile(path, mode);
  }

  reserve(file: DiskFile, from: number, length: number): void {
    this.behind.reserve(file, from, length);
  }

  makeFilesLater(files: readonly FileToMake[], done: (areThere: boolean) => void): void {
    this.behind.makeFilesLater(files, done);
  }

  isChangingNames(directory: string): boolean {
    return this.behind.isChangingNames(directory);
  }

  syncDirectory(path: string): void {
    this.behind.syncDirectory(path);
  }

  makeDirectory(path: string): void {
    this.behind.makeDirectory(path);
  }

  list(path: string): string[] {
    return this.behind.list(path);
  }

  exists(path: string): boolean {
    return this.behind.exists(path);
  }

  freeBytes(path: string): number {
    return this.behind.freeBytes(path);
  }
}
