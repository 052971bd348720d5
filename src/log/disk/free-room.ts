/**
 * How much room a disk had a moment ago: to ask the system costs as much as a small write, and some
 * ask for each of those. Thread: its owner's.
 */
import type { Clock } from '../../base/clock.js';
import type { MonotonicMs } from '../../base/units.js';
import type { Disk } from './disk.js';

/** In this time a disk does not take what {@link FreeRoom}'s owners keep in reserve. */
const LOOK_MS = 10;

export class FreeRoom {
  readonly #disk: Pick<Disk, 'freeBytes'>;
  readonly #clock: Clock;
  #bytes = 0;
  #lookedMs: MonotonicMs = Number.NEGATIVE_INFINITY;

  constructor(disk: Pick<Disk, 'freeBytes'>, clock: Clock) {
    this.#disk = disk;
    this.#clock = clock;
  }

  /** Free on the disk that holds `path`. */
  bytesAt(path: string): number {
    const nowMs = this.#clock.monotonicMs();
    if (nowMs - this.#lookedMs < LOOK_MS) return this.#bytes;
    this.#lookedMs = nowMs;
    this.#bytes = this.#disk.freeBytes(path);
    return this.#bytes;
  }
}
