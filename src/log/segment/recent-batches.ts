/**
 * A bounded ring of the active segment's latest batch boundaries, so that tail reads need no
 * index lookup or file read. It grows with the first appends, since most logs are idle.
 */
import type { FilePosition, Offset } from '../../base/units.js';
import type { Boundary } from '../log-types.js';

const ENTRIES = 64;
const NOTHING: number[] = [];

export class RecentBatches {
  #offsets = NOTHING;
  #positions = NOTHING;
  /** Batches seen since the ring was cleared; the newest is number `#count - 1`. */
  #count = 0;

  push(baseOffset: Offset, filePosition: FilePosition): void {
    if (this.#offsets === NOTHING) {
      this.#offsets = [];
      this.#positions = [];
    }
    this.#offsets[this.#count % ENTRIES] = baseOffset;
    this.#positions[this.#count % ENTRIES] = filePosition;
    this.#count += 1;
  }

  clear(): void {
    this.#count = 0;
  }

  /** The start of the batch that contains `offset` (below the log end), if still in the ring. */
  find(offset: Offset): Boundary | null {
    return this.#lastNotAbove(this.#offsets, offset);
  }

  /** The last known boundary at or before `filePosition`. */
  findBefore(filePosition: FilePosition): Boundary | null {
    return this.#lastNotAbove(this.#positions, filePosition);
  }

  #lastNotAbove(column: readonly number[], limit: number): Boundary | null {
    let low = Math.max(0, this.#count - ENTRIES);
    if (this.#count === 0 || (column[low % ENTRIES] as number) > limit) return null;
    let high = this.#count;
    while (high - low > 1) {
      const middle = (low + high) >>> 1;
      if ((column[middle % ENTRIES] as number) > limit) high = middle;
      else low = middle;
    }
    const at = low % ENTRIES;
    return {
      offset: this.#offsets[at] as number,
      filePosition: this.#positions[at] as number,
    };
  }
}
