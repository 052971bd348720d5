/**
 * Creates and unlinks files in order on a lazily started background thread. Call
 * {@link DirectoryThread.awaitUnlink} before reusing a path, or a pending unlink may remove the
 * new file.
 */
import { SyncThread } from '../../native/sync-thread.js';
import { type FileToCreate, parentOf } from './disk.js';

export class DirectoryThread {
  #thread: SyncThread | null = null;
  readonly #removing = new Set<string>();
  /** Number of pending operations per directory. */
  readonly #changing = new Map<string, number>();

  /** `done` reports whether all files were created. */
  make(files: readonly FileToCreate[], done: (areCreated: boolean) => void): void {
    let left = files.length;
    let areCreated = true;
    for (const { path, reservedBytes } of files) {
      const end = this.#begin(path);
      this.#running.make(path, reservedBytes, (error) => {
        end();
        areCreated &&= error === null;
        if (--left === 0) done(areCreated);
      });
    }
  }

  /** Ignores errors: the next startup removes leftover files. */
  remove(path: string, done: () => void): void {
    const end = this.#begin(path);
    this.#removing.add(path);
    this.#running.remove(path, () => {
      end();
      this.#removing.delete(path);
      done();
    });
  }

  isChanging(directory: string): boolean {
    return this.#changing.has(directory);
  }

  /** Blocks until a pending unlink of `path` completes. */
  awaitUnlink(path: string): void {
    if (this.#removing.size > 0 && this.#removing.has(path)) this.#thread?.finish();
  }

  async close(): Promise<void> {
    await this.#thread?.close();
  }

  get #running(): SyncThread {
    return (this.#thread ??= new SyncThread());
  }

  #begin(path: string): () => void {
    const directory = parentOf(path);
    const changing = this.#changing;
    changing.set(directory, (changing.get(directory) ?? 0) + 1);
    return () => {
      const left = (changing.get(directory) ?? 0) - 1;
      if (left > 0) changing.set(directory, left);
      else changing.delete(directory);
    };
  }
}
