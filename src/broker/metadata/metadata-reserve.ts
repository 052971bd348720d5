/**
 * Preallocates disk space after the end of the metadata log, so that topics can be changed and
 * nodes can register while the disk is full. Runs on the main thread.
 */
import { isResourceExhausted } from '../../base/resource-exhaustion.js';
import type { Disk } from '../../log/disk/disk.js';
import { segmentOffsets, segmentPath } from '../../log/segment/names.js';

const RESERVE_BYTES = 1 << 20;
const CHECK_INTERVAL_TICKS = 20;

export class MetadataReserve {
  readonly #disk: Disk;
  readonly #directory: string;
  #path = '';
  #sizeBytes = 0;
  #reservedTo = 0;
  #ticks = 0;

  /** `directory` is the folder of the open metadata log. */
  constructor(disk: Disk, directory: string) {
    this.#disk = disk;
    this.#directory = directory;
    this.#tryExtend();
  }

  tick(): void {
    this.#ticks = (this.#ticks + 1) % CHECK_INTERVAL_TICKS;
    if (this.#ticks === 0) this.#tryExtend();
  }

  #tryExtend(): void {
    try {
      this.#extend();
    } catch (error) {
      // The disk is already full, or no descriptor is free. The next check retries.
      if (!isResourceExhausted(error)) throw error;
    }
  }

  #extend(): void {
    const baseOffset = segmentOffsets(this.#disk.list(this.#directory)).at(-1);
    if (baseOffset === undefined) return;
    const path = segmentPath(this.#directory, baseOffset, 'log');
    const sizeBytes = this.#disk.fileSize(path);
    // Truncating a file releases its preallocation.
    const isOther = path !== this.#path || sizeBytes < this.#sizeBytes;
    const isLow = this.#reservedTo - sizeBytes < RESERVE_BYTES / 2;
    this.#path = path;
    this.#sizeBytes = sizeBytes;
    if (!isOther && !isLow) return;
    this.#reservedTo = 0;
    this.#reserve(path, sizeBytes);
    this.#reservedTo = sizeBytes + RESERVE_BYTES;
  }

  #reserve(path: string, from: number): void {
    const file = this.#disk.openFile(path, 'existing');
    try {
      this.#disk.reserve(file, from, RESERVE_BYTES);
    } finally {
      this.#disk.close(file);
    }
  }
}
