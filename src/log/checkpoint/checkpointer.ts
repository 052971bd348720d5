/**
 * Writes a replica's checkpoint atomically: write a temporary file, sync, rename, sync the
 * directory. Only then are its operations dropped from the state WAL. Requests made during a write
 * are coalesced into one more write. Runs on the shard thread.
 */
import { isCausedByNoSpace, isResourceExhausted } from '../../base/resource-exhaustion.js';
import { writeAtomically } from '../../base/small-file.js';
import type { Disk, DiskFile } from '../disk/disk.js';
import { REPLICA_STATE } from '../segment/names.js';
import { type Checkpoint, encodeCheckpoint } from './replica-state.js';
import type { SyncItem } from '../segment/segment-list.js';

export type CheckpointerHost = {
  readonly disk: Disk;
  readonly directory: string;
  /** Returns the current state to write. */
  capture(): Checkpoint;
  /** Files to sync before the checkpoint is written: truncated segments and the directory. */
  filesToSyncFirst(): SyncItem[];
  /** Called once the checkpoint is durable. */
  written(checkpoint: Checkpoint): void;
  failed(error: Error): void;
};

export class Checkpointer {
  readonly #host: CheckpointerHost;
  #isRunning = false;
  #isWanted = false;
  /** Incremented by a blocking write, which cancels an asynchronous write in progress. */
  #generation = 0;
  #isClosed = false;

  constructor(host: CheckpointerHost) {
    this.#host = host;
  }

  /** Starts writing a checkpoint, or schedules another if one is in progress. */
  write(): void {
    if (this.#isClosed) return;
    this.#isWanted = true;
    if (this.#isRunning) return;
    this.#isRunning = true;
    this.#next();
  }

  /** Writes a checkpoint, blocking. Throws errno errors. */
  writeNow(): void {
    const { disk, directory } = this.#host;
    this.#generation += 1;
    this.#isRunning = false;
    for (const { file, settle } of this.#host.filesToSyncFirst()) {
      disk.syncNow(file);
      settle(null);
    }
    const checkpoint = this.#host.capture();
    writeAtomically(disk, directory, REPLICA_STATE, encodeCheckpoint(checkpoint));
    this.#host.written(checkpoint);
  }

  /** Abandons the write in progress and ignores further requests. */
  close(): void {
    this.#isClosed = true;
  }

  #next(): void {
    if (!this.#isWanted || this.#isClosed) {
      this.#isRunning = false;
      return;
    }
    this.#isWanted = false;
    this.#guard(() => this.#syncFirst());
  }

  #syncFirst(): void {
    const files = this.#host.filesToSyncFirst();
    let left = files.length;
    if (left === 0) return this.#writeState();
    for (const { file, settle } of files) {
      this.#syncLater(file, settle, () => {
        left -= 1;
        if (left === 0) this.#writeState();
      });
    }
  }

  #writeState(): void {
    const { disk, directory } = this.#host;
    const checkpoint = this.#host.capture();
    const file = this.#writeTemporary(checkpoint);
    const close = () => disk.close(file);
    this.#syncLater(file, close, () => {
      disk.rename(file.path, `${directory}/${REPLICA_STATE}`);
      const folder = disk.openFile(directory, 'read');
      const closeFolder = () => disk.close(folder);
      this.#syncLater(folder, closeFolder, () => {
        this.#host.written(checkpoint);
        this.#next();
      });
    });
  }

  #writeTemporary(checkpoint: Checkpoint): DiskFile {
    const { disk, directory } = this.#host;
    const bytes = encodeCheckpoint(checkpoint);
    const path = `${directory}/${REPLICA_STATE}.tmp`;
    disk.clearWriteFailure(path);
    const file = disk.openFile(path, 'create');
    try {
      disk.truncate(file, 0);
      disk.writeAt(file, 0, bytes, 0, bytes.length);
    } catch (error) {
      disk.close(file);
      throw error;
    }
    return file;
  }

  #syncLater(file: DiskFile, settle: SyncItem['settle'], then: () => void): void {
    const generation = this.#generation;
    this.#host.disk.syncLater(file, (error) => {
      settle(error);
      if (this.#isClosed || generation !== this.#generation) return;
      if (error !== null) {
        this.#isRunning = false;
        // The next checkpoint writes the temporary file again in full.
        const isRetried = file.path.endsWith('.tmp') && isCausedByNoSpace(error);
        if (!isRetried) this.#host.failed(error);
      } else this.#guard(then);
    });
  }

  /** Ignores a lack of space or file descriptors, since the next checkpoint retries. */
  #guard(step: () => void): void {
    try {
      step();
    } catch (error) {
      this.#isRunning = false;
      if (!isResourceExhausted(error)) this.#host.failed(error as Error);
    }
  }
}
