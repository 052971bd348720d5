/**
 * The two files of a write-ahead log, with their copies: how they are made, grow and are written.
 * Promise: once open, their names are on disk, and what fits into a file needs no new disk space.
 * Thread: the owner's of the log.
 */
import type { FilePosition } from '../../../base/units.js';
import type { Disk, DiskFile } from '../../disk/disk.js';
import { WalCopy } from './wal-copy.js';

/** Larger chunks make large folios, and those make each later small write dearer. */
const CHUNK_BYTES = 64 << 10;

export class WalFiles {
  readonly #disk: Disk;
  readonly #directory: string;
  readonly #paths: readonly string[];
  readonly #copy: WalCopy;
  readonly #files: DiskFile[] = [];
  readonly #sizes: number[] = [];

  constructor(disk: Disk, directory: string, paths: readonly string[]) {
    this.#disk = disk;
    this.#directory = directory;
    this.#paths = paths;
    this.#copy = new WalCopy(disk, paths);
  }

  /** Opens or makes both files, each at least this long. */
  open(fileBytes: number): void {
    for (const path of this.#paths) {
      const size = this.#disk.fileSize(path);
      this.#files.push(this.#disk.openFile(path, 'create'));
      this.#sizes.push(Math.max(0, size));
    }
    for (const slot of this.#paths.keys()) this.#grow(slot, fileBytes);
    // Also where the files were found: a process that was killed may just have made them.
    this.#disk.syncDirectory(this.#directory);
  }

  at(slot: number): DiskFile {
    return this.#files[slot] as DiskFile;
  }

  sizeOf(slot: number): number {
    return this.#sizes[slot] ?? 0;
  }

  write(slot: number, position: FilePosition, bytes: Uint8Array): void {
    // Even a few bytes wait for a file system that is busy with something else (up to 2 s seen).
    this.#disk.writeSoon(this.at(slot), position, bytes);
    this.#copy.write(slot, position, bytes);
  }

  /**
   * A process that was killed may have left the newest state in the page cache only, and the one
   * before it in the file that is written next. It is written again, since a sync alone goes well
   * without pages that an earlier one has lost.
   */
  renew(slot: number, bytes: Uint8Array): void {
    this.#disk.writeAt(this.at(slot), 0, bytes, 0, bytes.length);
    this.#disk.syncNow(this.at(slot));
  }

  /** The state must fill only a part of a file, or files would take turns all the time. */
  makeRoom(slot: number, stateBytes: number): void {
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
