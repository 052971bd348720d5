/**
 * Log-start and voters marks that are not kept yet. Promise: no batch behind one is written before
 * the mark is where it must be: on the disk, or, for those that a topic may lose with the power, in
 * the page cache. Its epoch would not tell that a mark is missing, and every position behind would
 * be wrong. So batches that come meanwhile wait in memory, and nobody waits for the disk (measured
 * while it was busy: up to four seconds, in which the shard said nothing). Thread: the shard's.
 */
import type { Disk, DiskFile, LetGo } from './disk/disk.js';
import type { Wal } from './wal/state/wal.js';

export type HiddenMarksOptions = {
  readonly disk: Disk;
  readonly wal: Wal;
};

export class HiddenMarks {
  readonly #o: HiddenMarksOptions;
  /** Numbers of marks that are not kept yet. */
  #unkept: readonly number[] = [];
  #count = 0;
  /** Of the segments that were written to since. */
  #held: readonly { readonly path: string; readonly letGo: LetGo }[] = [];

  constructor(options: HiddenMarksOptions) {
    this.#o = options;
  }

  get isEmpty(): boolean {
    return this.#unkept.length === 0;
  }

  /** A mark went to the write-ahead log; `isLoose`: a power cut may take it. */
  add(isLoose: boolean): void {
    const { wal } = this.#o;
    const number = ++this.#count;
    this.#unkept = [...this.#unkept, number];
    const done = (error: Error | null): void => {
      if (error === null) this.#unkept = this.#unkept.filter((other) => other !== number);
      this.#letGo(error);
    };
    if (isLoose) wal.write(done);
    else wal.flush(done);
  }

  /** A batch is about to be written to this file. */
  holdBack(file: DiskFile): void {
    if (this.isEmpty || this.#held.some(({ path }) => path === file.path)) return;
    const letGo = this.#o.disk.hold(file, () => {
      this.#o.wal.flushNow();
      this.#unkept = [];
      this.#letGo(null);
    });
    if (!this.isEmpty) this.#held = [...this.#held, { path: file.path, letGo }];
  }

  #letGo(error: Error | null): void {
    if (error === null && !this.isEmpty) return;
    const held = this.#held;
    this.#held = [];
    for (const { letGo } of held) letGo(error);
  }
}
