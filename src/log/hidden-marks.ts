/**
 * A write barrier after log-start and voters control entries. These do not change the epoch, so
 * recovery could not detect from later batches that one was lost, and all later positions would be
 * wrong. Later batches are therefore buffered until the entry is synced, or is in the page cache if
 * the topic tolerates losing it. Blocking instead would stall the shard for seconds on a busy disk.
 */
import type { Disk, DiskFile, LetGo } from './disk/disk.js';
import type { Wal } from './wal/state/wal.js';

export type HiddenMarksOptions = {
  readonly disk: Disk;
  readonly wal: Wal;
};

export class HiddenMarks {
  readonly #o: HiddenMarksOptions;
  /** Ids of the entries that are not yet persisted. */
  #unkept: readonly number[] = [];
  #count = 0;
  /** Holds on the segments written meanwhile. */
  #held: readonly { readonly path: string; readonly letGo: LetGo }[] = [];

  constructor(options: HiddenMarksOptions) {
    this.#o = options;
  }

  get isEmpty(): boolean {
    return this.#unkept.length === 0;
  }

  /** Call after appending an entry to the state WAL. `isLoose`: the page cache suffices. */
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

  /** Call before writing a batch to `file`. */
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
