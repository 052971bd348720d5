/**
 * A write barrier after log-start and voters control entries. These do not change the epoch, so
 * recovery could not detect from later batches that one was lost, and all later positions would be
 * wrong. Later batches are therefore buffered until the entry is synced, or is in the page cache if
 * the topic tolerates losing it. Blocking instead would stall the shard for seconds on a busy disk.
 */
import type { Disk, DiskFile, ReleaseHold } from './disk/disk.js';
import type { Wal } from './wal/state/wal.js';

export type ControlBarrierOptions = {
  readonly disk: Disk;
  readonly wal: Wal;
};

export class ControlBarrier {
  readonly #o: ControlBarrierOptions;
  /** Ids of the entries that are not yet persisted. */
  #pending: readonly number[] = [];
  #count = 0;
  /** Holds on the segments written meanwhile. */
  #held: readonly { readonly path: string; readonly release: ReleaseHold }[] = [];

  constructor(options: ControlBarrierOptions) {
    this.#o = options;
  }

  get isEmpty(): boolean {
    return this.#pending.length === 0;
  }

  /** Call after appending an entry to the state WAL. `isCacheOnly`: the page cache suffices. */
  add(isCacheOnly: boolean): void {
    const { wal } = this.#o;
    const number = ++this.#count;
    this.#pending = [...this.#pending, number];
    const done = (error: Error | null): void => {
      if (error === null) this.#pending = this.#pending.filter((other) => other !== number);
      this.#release(error);
    };
    if (isCacheOnly) wal.write(done);
    else wal.flush(done);
  }

  /** Call before writing a batch to `file`. */
  holdBack(file: DiskFile): void {
    if (this.isEmpty || this.#held.some(({ path }) => path === file.path)) return;
    const release = this.#o.disk.hold(file, () => {
      this.#o.wal.flushNow();
      this.#pending = [];
      this.#release(null);
    });
    if (!this.isEmpty) this.#held = [...this.#held, { path: file.path, release }];
  }

  #release(error: Error | null): void {
    if (error === null && !this.isEmpty) return;
    const held = this.#held;
    this.#held = [];
    for (const { release } of held) release(error);
  }
}
