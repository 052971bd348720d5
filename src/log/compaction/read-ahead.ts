/**
 * Loads the blocks ahead of a consumer into the page cache in the background, so that verifying
 * them does not block the shard thread on the disk. The bytes and any error are discarded: the
 * consumer's own read finds both. Shard thread.
 */
import type { FilePosition } from '../../base/units.js';
import type { DiskFile } from '../disk/disk.js';
import type { SegmentContext } from '../segment/segment.js';

const WINDOW_BYTES = 2 << 20;
/** The window that a consumer is in, and the next. */
const WINDOWS_AHEAD = 2;
/** Enough for a few consumers at different offsets. */
const RECENT_MAX = 16;

/** Shared by concurrent reads, since nothing uses its contents. */
let sink: Buffer | null = null;

export class ReadAhead {
  readonly #home: SegmentContext;
  /** Windows that have been requested, oldest first. */
  readonly #recent: string[] = [];
  #pendingReads = 0;

  constructor(home: SegmentContext) {
    this.#home = home;
  }

  /** `file` must be in the file cache. */
  request(file: DiskFile, from: FilePosition, fileBytes: number): void {
    const first = Math.floor(from / WINDOW_BYTES);
    for (let window = first; window < first + WINDOWS_AHEAD; window++) {
      const start = Math.max(from, window * WINDOW_BYTES);
      const end = Math.min(fileBytes, (window + 1) * WINDOW_BYTES);
      if (start >= end || this.#pendingReads >= WINDOWS_AHEAD) return;
      const key = `${window}:${file.path}`;
      if (this.#recent.includes(key)) continue;
      if (this.#recent.push(key) > RECENT_MAX) this.#recent.shift();
      this.#read(file, start, end - start);
    }
  }

  #read(file: DiskFile, position: FilePosition, length: number): void {
    const release = this.#home.files.hold(file.path);
    sink ??= Buffer.allocUnsafeSlow(WINDOW_BYTES);
    this.#pendingReads += 1;
    this.#home.disk.readLater(file, position, sink.subarray(0, length), () => {
      this.#pendingReads -= 1;
      release();
    });
  }
}
