/** Writes that may wait, over a disk in memory. */
import * as assert from 'uvu/assert';
import type { DiskFile } from '#src/log/disk/disk.js';
import { WriteBehind } from '#src/log/disk/write-behind.js';
import { MemoryDisk } from '#src/testing/memory-disk.js';

export const PATH = '/data/a';

export class Bench {
  readonly inner = new MemoryDisk();
  readonly told: boolean[] = [];
  readonly disk: WriteBehind;
  nowMs = 0;
  readonly #syncsBefore = this.inner.counters.syncs;

  constructor() {
    const clock = { monotonicMs: () => this.nowMs, wallMs: () => 0 };
    const onSlow = (isSlow: boolean): void => void this.told.push(isSlow);
    this.disk = new WriteBehind({ disk: this.inner, clock, onSlow });
  }

  /** A file in which `first` was written, slowly: from now on writes wait. */
  begin(first = 'first '): DiskFile {
    const file = this.disk.openFile(PATH, 'create');
    this.inner.hasStalled = true;
    this.write(file, first, 0);
    return file;
  }

  write(file: DiskFile, text: string, position: number): void {
    const bytes = Buffer.from(`<${text}>`);
    this.disk.writeAt(file, position, bytes, 1, text.length);
    bytes.fill('x');
  }

  /** As readers of this disk see it. */
  read(file: DiskFile, length = 100, position = 0): string {
    const bytes = Buffer.alloc(length + 2, '_');
    const count = this.disk.readAt(file, position, bytes, 1, length);
    assert.is(bytes[0], '_'.charCodeAt(0));
    assert.is(bytes[count + 1], '_'.charCodeAt(0));
    return bytes.toString('utf8', 1, count + 1);
  }

  /** Syncs of files. */
  get syncs(): number {
    return this.inner.counters.syncs - this.#syncsBefore;
  }

  get inFile(): string {
    return this.inner.contents(PATH).toString('utf8');
  }
}
