/**
 * The open segment files of a shard, with a bound. Its promise: a descriptor handed out stays open
 * until the turn is over, even when its file was unlinked meanwhile, so that a range given to a
 * socket in the same turn never reads from another file that got the same number. Thread: the
 * shard's.
 */
import type { Clock } from '../../base/clock.js';
import { systemClock } from '../../base/clock.js';
import type { Disk, DiskFile } from './disk.js';

type Entry = {
  readonly file: DiskFile;
  /** Holds bytes that are not synced: not to be closed to make room. */
  isPinned: boolean;
  /** Syncs under way on another thread: not to be closed at all. */
  holds: number;
  usedMs: number;
  /** When it took its place in the order of use. */
  placedMs: number;
  /** Closed as soon as nothing holds it. */
  isDoomed: boolean;
  /** Its path is gone, or means another file. */
  isForgotten: boolean;
};

/** No turn takes as long: for who cannot say when one begins, and for files closed to make room. */
const GRACE_MS = 2_000;
const FILES_MAX = 1_024;
/** The order of use is this rough: to take a new place for each write costs more than the rest. */
const PLACE_MS = 100;
/** So few at a time that whoever needs one of their names again need not wait long. */
const REMOVALS_MAX = 12;

export class FileCache {
  readonly #disk: Disk;
  readonly #clock: Clock;
  readonly #filesMax: number;
  /** By path, least recently used first, see {@link PLACE_MS}. */
  readonly #open = new Map<string, Entry>();
  /** No longer to be found, closed when their turn is over. */
  #leaving: Entry[] = [];
  /** Somebody says when a turn begins. */
  #hasTurns = false;
  readonly #waiting: (() => void)[] = [];
  /** Paths of files that are to go. */
  #doomed: string[] = [];
  #removing = 0;

  constructor(disk: Disk, clock: Clock = systemClock, filesMax = FILES_MAX) {
    this.#disk = disk;
    this.#clock = clock;
    this.#filesMax = filesMax;
  }

  /** An open, readable and writable file that must exist. */
  open(path: string): DiskFile {
    const nowMs = this.#clock.monotonicMs();
    let entry = this.#open.get(path);
    if (entry !== undefined && nowMs - entry.placedMs < PLACE_MS) {
      entry.usedMs = nowMs;
      return entry.file;
    }
    if (entry === undefined) {
      this.#closeOld(nowMs);
      const file = this.#disk.openFile(path, 'existing');
      const state = { isPinned: false, isDoomed: false, isForgotten: false };
      entry = { file, holds: 0, usedMs: nowMs, placedMs: nowMs, ...state };
    } else this.#open.delete(path);
    entry.usedMs = nowMs;
    entry.placedMs = nowMs;
    this.#open.set(path, entry);
    return entry.file;
  }

  /** Keeps a file open: an error of its write-back is only told to who has it open. */
  setPinned(path: string, isPinned: boolean): void {
    const entry = this.#open.get(path);
    if (entry !== undefined) entry.isPinned = isPinned;
  }

  /** Keeps the descriptor of an open path alive until the returned function is called. */
  hold(path: string): () => void {
    const entry = this.#open.get(path);
    if (entry === undefined) return () => {};
    entry.holds += 1;
    return () => {
      entry.holds -= 1;
      if (entry.isDoomed) this.#close(entry);
    };
  }

  /** The path is gone or means another file now. */
  forget(path: string): void {
    const entry = this.#open.get(path);
    if (entry === undefined) return;
    this.#open.delete(path);
    entry.isForgotten = true;
    this.#leaving.push(entry);
  }

  /**
   * A turn begins: no socket is about to be given a range of a file that was forgotten before. The
   * sooner an unlinked file is closed, the less of it the kernel writes to the disk for nothing.
   */
  beginTurn(): void {
    this.#hasTurns = true;
    for (const entry of this.#leaving) this.#close(entry);
    this.#leaving = [];
    for (const run of this.#waiting.splice(0)) run();
    if (this.#doomed.length > 0) this.#removeSome();
  }

  /**
   * Removes a file that nobody will look for under this name, some time after this turn and beside
   * it. On a busy disk a single one takes a tenth of a second, and a node that removed all at once
   * stood still until its peers chose other leaders. Recovery removes what a crash leaves.
   */
  remove(path: string): void {
    if (this.#hasTurns) this.#doomed.push(path);
    else this.#unlink(path);
  }

  /** All that is to go from a folder, now: somebody may want one of the names. */
  removeUnder(directory: string): void {
    for (const path of this.#takeDoomed(directory)) this.#unlink(path);
  }

  #removeSome(): void {
    for (const path of this.#doomed.splice(0, REMOVALS_MAX - this.#removing)) {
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
      // It is left over: recovery removes it.
      if (!isErrno(error)) throw error;
    }
  }

  #takeDoomed(directory: string): string[] {
    const isUnder = (path: string): boolean => path.startsWith(`${directory}/`);
    const taken = this.#doomed.filter(isUnder);
    if (taken.length > 0) this.#doomed = this.#doomed.filter((path) => !isUnder(path));
    return taken;
  }

  /**
   * Runs when the next turn begins, for who found no descriptor free. False, and never, where
   * nobody says when that is.
   */
  runNextTurn(run: () => void): boolean {
    if (this.#hasTurns) this.#waiting.push(run);
    return this.#hasTurns;
  }

  /**
   * Closes everything in a folder. Nobody may still want to read one of its ranges. Of a topic that
   * is being deleted this gives space back, which takes a fifth of a second on a busy disk.
   */
  closeUnder(directory: string): void {
    this.#takeDoomed(directory);
    const prefix = `${directory}/`;
    for (const [path, entry] of this.#open) {
      if (!path.startsWith(prefix)) continue;
      this.#open.delete(path);
      entry.isForgotten = true;
      this.#close(entry);
    }
    this.#leaving = this.#leaving.filter((entry) => {
      const isHere = entry.file.path.startsWith(prefix);
      if (isHere) this.#close(entry);
      return !isHere;
    });
  }

  #close(entry: Entry): void {
    if (entry.holds > 0) entry.isDoomed = true;
    else if (entry.isForgotten) this.#disk.closeLater(entry.file);
    else this.#disk.close(entry.file);
  }

  #closeOld(nowMs: number): void {
    this.#leaving = this.#leaving.filter((entry) => {
      const isOver = nowMs - entry.usedMs > GRACE_MS;
      if (isOver) this.#close(entry);
      return !isOver;
    });
    if (this.#open.size < this.#filesMax) return;
    for (const [path, entry] of this.#open) {
      // The list is in order of use: behind this one everything is younger, or nearly.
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
