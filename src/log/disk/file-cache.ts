/**
 * A bounded cache of a shard's open segment files. A descriptor stays open until the end of the
 * event loop iteration even if its file is unlinked, so a range passed to a socket never reads from
 * another file that reused the descriptor. Runs on the shard thread.
 */
import type { Clock } from '../../base/clock.js';
import { systemClock } from '../../base/clock.js';
import type { Disk, DiskFile } from './disk.js';

type Entry = {
  readonly file: DiskFile;
  /** Has unsynced data and must not be evicted. */
  isPinned: boolean;
  /** Operations in progress on other threads. The file must stay open until they complete. */
  holds: number;
  usedMs: number;
  /** When the entry was last moved in the LRU order. */
  reorderedMs: number;
  /** Closed as soon as nothing holds it. */
  isClosePending: boolean;
  /** The file was unlinked or replaced. */
  isForgotten: boolean;
};

/** Minimum idle time before an eviction; longer than any event loop iteration. */
const GRACE_MS = 2_000;
const FILES_MAX = 1_024;
/** Granularity of the LRU order. Reordering on every access would dominate its cost. */
const REORDER_MS = 100;
/** Concurrent unlinks. Kept low because reusing one of the paths waits for all of them. */
const REMOVALS_MAX = 12;

export class FileCache {
  readonly #disk: Disk;
  readonly #clock: Clock;
  readonly #filesMax: number;
  /** By path, least recently used first, see {@link REORDER_MS}. */
  readonly #open = new Map<string, Entry>();
  /** Removed from the cache, and closed in the next iteration. */
  #closing: Entry[] = [];
  /** The owner calls {@link beginTurn}. */
  #hasTurns = false;
  readonly #waiting: (() => void)[] = [];
  /** Paths waiting to be unlinked. */
  #pendingUnlinks: string[] = [];
  #removing = 0;
  /** Changes whenever a pinned file may have left the cache. */
  generation = 0;

  constructor(disk: Disk, clock: Clock = systemClock, filesMax = FILES_MAX) {
    this.#disk = disk;
    this.#clock = clock;
    this.#filesMax = filesMax;
  }

  /** An open, readable and writable file that must exist. */
  open(path: string): DiskFile {
    const nowMs = this.#clock.monotonicMs();
    let entry = this.#open.get(path);
    if (entry !== undefined && nowMs - entry.reorderedMs < REORDER_MS) {
      entry.usedMs = nowMs;
      return entry.file;
    }
    if (entry === undefined) {
      this.#closeOld(nowMs);
      const file = this.#disk.openFile(path, 'existing');
      const state = { isPinned: false, isClosePending: false, isForgotten: false };
      entry = { file, holds: 0, usedMs: nowMs, reorderedMs: nowMs, ...state };
    } else this.#open.delete(path);
    entry.usedMs = nowMs;
    entry.reorderedMs = nowMs;
    this.#open.set(path, entry);
    return entry.file;
  }

  /** Keeps a file open, since writeback errors are reported only to open descriptors. */
  setPinned(path: string, isPinned: boolean): void {
    const entry = this.#open.get(path);
    if (entry === undefined) return;
    entry.isPinned = isPinned;
    // The owner of a pinned file uses it without calling `open`.
    entry.usedMs = this.#clock.monotonicMs();
  }

  /** Keeps the descriptor of an open path alive until the returned function is called. */
  hold(path: string): () => void {
    const entry = this.#open.get(path);
    if (entry === undefined) return () => {};
    entry.holds += 1;
    return () => {
      entry.holds -= 1;
      if (entry.isClosePending) this.#close(entry);
    };
  }

  /** Call when the file is unlinked or replaced. */
  forget(path: string): void {
    const entry = this.#open.get(path);
    if (entry === undefined) return;
    this.#open.delete(path);
    entry.isForgotten = true;
    this.generation += 1;
    this.#closing.push(entry);
  }

  /**
   * Starts an event loop iteration. No range of a forgotten file is in use any more, so those files
   * are closed. Closing an unlinked file early avoids useless writeback.
   */
  beginTurn(): void {
    this.#hasTurns = true;
    for (const entry of this.#closing) this.#close(entry);
    this.#closing = [];
    for (const run of this.#waiting.splice(0)) run();
    if (this.#pendingUnlinks.length > 0) this.#removeSome();
  }

  /**
   * Unlinks a file in the background after this iteration. An unlink can take 100 ms on a busy
   * disk, so many blocking ones would trigger elections. Recovery removes any left by a crash.
   */
  remove(path: string): void {
    if (this.#hasTurns) this.#pendingUnlinks.push(path);
    else this.#unlink(path);
  }

  /** Runs a directory's pending unlinks now, so that the paths can be reused. */
  removeUnder(directory: string): void {
    for (const path of this.#takePendingUnlinks(directory)) this.#unlink(path);
  }

  #removeSome(): void {
    for (const path of this.#pendingUnlinks.splice(0, REMOVALS_MAX - this.#removing)) {
      this.forget(path);
      this.#removing += 1;
      this.#disk.unlinkLater(path, () => {
        this.#removing -= 1;
      });
    }
  }

  #unlink(path: string): void {
    this.forget(path);
    try {
      this.#disk.unlink(path);
    } catch (error) {
      // Recovery removes the leftover file.
      if (!isErrno(error)) throw error;
    }
  }

  #takePendingUnlinks(directory: string): string[] {
    const isUnder = (path: string): boolean => path.startsWith(`${directory}/`);
    const taken = this.#pendingUnlinks.filter(isUnder);
    if (taken.length > 0)
      this.#pendingUnlinks = this.#pendingUnlinks.filter((path) => !isUnder(path));
    return taken;
  }

  /**
   * Schedules a retry after running out of file descriptors. Returns false, and never calls `run`,
   * if the owner does not call {@link beginTurn}.
   */
  runNextTurn(run: () => void): boolean {
    if (this.#hasTurns) this.#waiting.push(run);
    return this.#hasTurns;
  }

  /**
   * Closes all files in a directory; none of their ranges may be in use. Closing happens in the
   * background, since freeing a deleted topic's space can take 200 ms.
   */
  closeUnder(directory: string): void {
    this.#takePendingUnlinks(directory);
    const prefix = `${directory}/`;
    for (const [path, entry] of this.#open) {
      if (!path.startsWith(prefix)) continue;
      this.#open.delete(path);
      entry.isForgotten = true;
      this.generation += 1;
      this.#close(entry);
    }
    this.#closing = this.#closing.filter((entry) => {
      const isHere = entry.file.path.startsWith(prefix);
      if (isHere) this.#close(entry);
      return !isHere;
    });
  }

  #close(entry: Entry): void {
    if (entry.holds > 0) entry.isClosePending = true;
    else if (entry.isForgotten) this.#disk.closeLater(entry.file);
    else this.#disk.close(entry.file);
  }

  #closeOld(nowMs: number): void {
    this.#closing = this.#closing.filter((entry) => {
      const isOver = nowMs - entry.usedMs > GRACE_MS;
      if (isOver) this.#close(entry);
      return !isOver;
    });
    if (this.#open.size < this.#filesMax) return;
    for (const [path, entry] of this.#open) {
      // The map is in approximate LRU order, so the remaining entries are newer.
      if (nowMs - entry.usedMs <= GRACE_MS) return;
      if (entry.isPinned || entry.holds > 0) continue;
      this.#open.delete(path);
      this.#disk.close(entry.file);
      if (this.#open.size < this.#filesMax) return;
    }
  }
}

function isErrno(error: unknown): boolean {
  return typeof (error as NodeJS.ErrnoException).code === 'string';
}
