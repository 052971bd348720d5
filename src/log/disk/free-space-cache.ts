/** Caches a disk's free space, because querying it costs as much as a small write. */
import type { Clock } from '../../base/clock.js';
import type { MonotonicMs } from '../../base/units.js';
import type { Disk } from './disk.js';

/** Too short for writes to use up the margin that callers keep. */
const TTL_MS = 10;

export class FreeSpaceCache {
  readonly #disk: Pick<Disk, 'freeBytes'>;
  readonly #clock: Clock;
  #bytes = 0;
  #refreshedMs: MonotonicMs = Number.NEGATIVE_INFINITY;

  constructor(disk: Pick<Disk, 'freeBytes'>, clock: Clock) {
    this.#disk = disk;
    this.#clock = clock;
  }

  /** Free bytes on the file system that contains `path`. */
  bytesAt(path: string): number {
    const nowMs = this.#clock.monotonicMs();
    if (nowMs - this.#refreshedMs < TTL_MS) return this.#bytes;
    this.#refreshedMs = nowMs;
    this.#bytes = this.#disk.freeBytes(path);
    return this.#bytes;
  }
}
