/**
 * Creates, grows and writes the two state WAL files and their mirrors. Once they are open, their
 * directory entries are durable and writes within their size need no new disk space.
 */
import type { FilePosition } from '../../../base/units.js';
import type { Disk, DiskFile } from '../../disk/disk.js';
import { WalMirror } from './wal-mirror.js';

/** Larger chunks create large folios, which make later small writes more expensive. */
const CHUNK_BYTES = 64 << 10;

export class WalFiles {
  readonly #disk: Disk;
  readonly #directory: string;
  readonly #paths: readonly string[];
  readonly #copy: WalMirror;
  readonly #files: DiskFile[] = [];
  readonly #sizes: number[] = [];

  constructor(disk: Disk, directory: string, paths: readonly string[]) {
    this.#disk = disk;
    this.#directory = directory;
    this.#paths = paths;
    this.#copy = new WalMirror(disk, paths);
  }

  /** Opens or creates both files with at least `fileBytes` each. */
  open(fileBytes: number): void {
    for (const path of this.#paths) {
      const size = this.#disk.fileSize(path);
      this.#files.push(this.#disk.openFile(path, 'create'));
      this.#sizes.push(Math.max(0, size));
    }
    for (const slot of this.#paths.keys()) this.#grow(slot, fileBytes);
    // Sync even if the files existed: a crashed process may have just created them.
    this.#disk.syncDirectory(this.#directory);
  }

  /** New descriptors, without the failures of the old ones. */
  reopen(): void {
    this.close();
    for (const path of this.#paths) {
      this.#disk.clearWriteFailure(path);
      this.#files.push(this.#disk.openFile(path, 'existing'));
    }
  }

  at(slot: number): DiskFile {
    return this.#files[slot] as DiskFile;
  }

  sizeOf(slot: number): number {
    return this.#sizes[slot] ?? 0;
  }

  write(slot: number, position: FilePosition, bytes: Uint8Array): void {
    // Even a small write can block for 2 s on a busy file system.
    this.#disk.writeSoon(this.at(slot), position, bytes);
    this.#copy.write(slot, position, bytes);
  }

  /**
   * Makes a recovered file durable. After a crash, the latest state may be only in the page cache,
   * with the previous state in the file to be overwritten next. The bytes are rewritten because a
   * sync alone succeeds even if an earlier failed sync dropped pages.
   */
  rewrite(slot: number, bytes: Uint8Array): void {
    this.#disk.writeAt(this.at(slot), 0, bytes, 0, bytes.length);
    this.#disk.syncNow(this.at(slot));
  }

  /** Keeps the file well above the snapshot size, or the WAL would switch files constantly. */
  ensureCapacity(slot: number, stateBytes: number): void {
    if (this.sizeOf(slot) >= stateBytes * 2) return;
    try {
      this.#grow(slot, stateBytes * 4);
    } catch (error) {
      // A full disk does not matter as long as the state itself fits.
      if (this.sizeOf(slot) < stateBytes) throw error;
    }
  }

  close(): void {
    this.#copy.close();
    for (const file of this.#files.splice(0)) this.#disk.close(file);
  }

  #grow(slot: number, size: number): void {
    const zeros = Buffer.alloc(CHUNK_BYTES);
    for (let at = this.sizeOf(slot); at < size; ) {
      const length = Math.min(CHUNK_BYTES - (at % CHUNK_BYTES), size - at);
      this.#disk.writeAt(this.at(slot), at, zeros, 0, length);
      at += length;
      this.#sizes[slot] = at;
    }
  }
}
