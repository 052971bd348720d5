/**
 * Frees the deleted records at the head of a log's first segment, by copying the rest to a new
 * segment that starts at the log start. Runs on the shard thread; the copy is asynchronous.
 *
 *   0.log    [ deleted | rest ]
 *   350.log            [ rest ]     written as 350.log.tmp, synced, renamed
 *
 * The rename is the commit point. From then on the old file lies below the log start, so recovery
 * in every release removes it, as after retention.
 */
import { LograftError } from '../../base/errors.js';
import { TEMPORARY_SUFFIX } from '../../base/small-file.js';
import type { FilePosition } from '../../base/units.js';
import type { DiskFile } from '../disk/disk.js';
import { attemptIo } from '../disk/storage-error.js';
import type { Boundary } from '../log-types.js';
import { segmentPath } from './names.js';
import type { Segment, SegmentContext } from './segment.js';

const CHUNK_BYTES = 1 << 20;

export type HeadRemovalOptions = {
  readonly home: SegmentContext;
  /** Sealed and synced. */
  readonly segment: Segment;
  /** The first batch to keep. */
  readonly from: Boundary;
  /** The copy is abandoned if it would leave less free space. */
  readonly freeBytesMin: number;
  /** False once the log has changed the segment, or has ended. */
  readonly isCurrent: () => boolean;
  readonly isClosed: () => boolean;
  /** Swaps in the synced copy. */
  readonly publish: (path: string) => void;
  /** An error leaves the log as it was, unless `publish` has failed it. */
  readonly done: (error: Error | null) => void;
};

export class HeadRemoval {
  readonly #options: HeadRemovalOptions;
  readonly #path: string;
  readonly #files: DiskFile[] = [];
  readonly #chunk = Buffer.allocUnsafe(CHUNK_BYTES);

  constructor(options: HeadRemovalOptions) {
    this.#options = options;
    this.#path = segmentPath(options.home.directory, options.from.offset, `log${TEMPORARY_SUFFIX}`);
  }

  start(): void {
    const { home, segment, from } = this.#options;
    this.#step(null, () => {
      const source = this.#open(segment.path, 'read');
      home.disk.unlink(this.#path);
      this.#copy(source, this.#open(this.#path, 'create'), from.filePosition);
    });
  }

  #open(path: string, mode: 'read' | 'create'): DiskFile {
    const file = this.#options.home.disk.openFile(path, mode);
    this.#files.push(file);
    return file;
  }

  #copy(source: DiskFile, target: DiskFile, at: FilePosition): void {
    const { home, segment, from, freeBytesMin } = this.#options;
    const { disk, directory } = home;
    const leftBytes = segment.sizeBytes - at;
    if (leftBytes === 0) return this.#finish(target);
    if (disk.freeBytes(directory) - leftBytes < freeBytesMin) {
      throw new LograftError('STORAGE_FULL', `copy ${segment.path}: no space left`);
    }
    const chunk = this.#chunk.subarray(0, Math.min(CHUNK_BYTES, leftBytes));
    disk.readLater(source, at, chunk, (error, count) => {
      this.#step(error, () => {
        if (count < chunk.length) throw new LograftError('CORRUPT', `${segment.path} is too short`);
        disk.writeAt(target, at - from.filePosition, chunk, 0, count);
        this.#copy(source, target, at + count);
      });
    });
  }

  #finish(target: DiskFile): void {
    this.#options.home.disk.syncLater(target, (error) => {
      this.#step(error, () => {
        this.#options.publish(this.#path);
        this.#end(null);
      });
    });
  }

  #step(error: Error | null, run: () => void): void {
    if (error !== null || !this.#options.isCurrent()) return this.#end(error);
    try {
      run();
    } catch (thrown) {
      if ((thrown as NodeJS.ErrnoException).code === undefined) throw thrown;
      this.#end(thrown as Error);
    }
  }

  #end(error: Error | null): void {
    const { home, isClosed, done } = this.#options;
    for (const file of this.#files.splice(0)) home.disk.closeLater(file);
    // A closed log's folder may have a new owner. Recovery removes temporary files.
    if (!isClosed()) attemptIo(() => home.disk.unlink(this.#path));
    done(error);
  }
}
