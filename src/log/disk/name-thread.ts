/**
 * Makes and removes files beside its owner's thread, in the order asked. Its promise: a file that
 * is made under a name that is still being removed does not go with it, as long as its maker calls
 * {@link NameThread.settle} first. Thread: its owner's, and one of its own, begun when needed.
 */
import { SyncThread } from '../../native/sync-thread.js';
import { type FileToMake, parentOf } from './disk.js';

export class NameThread {
  #thread: SyncThread | null = null;
  readonly #removing = new Set<string>();
  /** Changes under way, by folder. */
  readonly #changing = new Map<string, number>();

  /** `done` hears whether all of them are there. */
  make(files: readonly FileToMake[], done: (areThere: boolean) => void): void {
    let left = files.length;
    let areThere = true;
    for (const { path, reservedBytes } of files) {
      const end = this.#begin(path);
      this.#running.make(path, reservedBytes, (error) => {
        end();
        areThere &&= error === null;
        if (--left === 0) done(areThere);
      });
    }
  }

  /** One that is left over is found again at the next start. */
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

  /** Blocks while this name is being removed, which is rare: somebody wants it again. */
  settle(path: string): void {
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
