/**
 * Holds disk space in the file `.reserve`, for a start on a full disk: replay, indexes, the log
 * file. The space is preallocated, so the file's size is 0. Runs on the main thread.
 */
import { RESERVE_FILE } from '../../base/full-disk.js';
import type { Disk } from '../../log/disk/disk.js';
import { attemptIo } from '../../log/disk/storage-error.js';

const RESERVE_BYTES = 8 << 20;
const CHECK_INTERVAL_TICKS = 20;

export class StartReserve {
  readonly #disk: Disk;
  readonly #directory: string;
  readonly #path: string;
  readonly #freeBytesMin: number;
  #isHeld = false;
  #ticks = 0;

  /** Releases the reserve if the disk is full, so call it before any write. */
  constructor(disk: Disk, directory: string, freeBytesMin: number) {
    this.#disk = disk;
    this.#directory = directory;
    this.#path = `${directory}/${RESERVE_FILE}`;
    this.#freeBytesMin = freeBytesMin;
    if (disk.freeBytes(directory) < RESERVE_BYTES) this.release();
  }

  /** Takes the reserve once that leaves the node well above log.free.bytes.min. */
  tick(): void {
    if (this.#ticks++ % CHECK_INTERVAL_TICKS !== 0) return;
    // The CLI deletes the file if it needs the space.
    if (this.#isHeld && this.#disk.exists(this.#path)) return;
    if (this.#disk.freeBytes(this.#directory) < this.#freeBytesMin + 2 * RESERVE_BYTES) return;
    this.#isHeld = attemptIo(() => {
      const file = this.#disk.openFile(this.#path, 'create');
      try {
        this.#disk.reserve(file, 0, RESERVE_BYTES);
      } finally {
        this.#disk.close(file);
      }
    });
  }

  release(): void {
    this.#isHeld = false;
    if (!this.#disk.exists(this.#path)) return;
    attemptIo(() => {
      const file = this.#disk.openFile(this.#path, 'existing');
      try {
        // An unlink alone frees the blocks only in the background.
        this.#disk.truncate(file, 0);
        this.#disk.syncNow(file);
      } finally {
        this.#disk.close(file);
      }
      this.#disk.unlink(this.#path);
    });
  }
}
