/**
 * Stores each page of the aborted index as `<lastOffset>.aborted` in the replica's folder: an
 * int64 table of producer id, first offset and marker offset. The files are derived from the log
 * and never synced; the index keeps their CRCs. Runs on the shard thread.
 */
import { encodeTable, TableReader } from '../../base/int64-table.js';
import { readWhole, writeWhole } from '../../base/small-file.js';
import type { Offset } from '../../base/units.js';
import type { Disk } from '../../log/disk/disk.js';
import { asStorageError, attemptIo } from '../../log/disk/storage-error.js';
import { crc32c } from '../../native/crc32c.js';
import type { AbortedTransaction } from '../../records/transaction-marker.js';
import { ABORTED_COLUMNS, type AbortedPage, type PageStore } from './aborted-index.js';

const SUFFIX = '.aborted';

export class AbortedFiles implements PageStore {
  readonly #disk: Disk;
  readonly #directory: string;
  /** A consumer reads the same page in many fetches. */
  #lastRead: { page: AbortedPage; entries: readonly AbortedTransaction[] } | null = null;

  constructor(disk: Disk, directory: string) {
    this.#disk = disk;
    this.#directory = directory;
  }

  write(lastOffset: Offset, entries: readonly AbortedTransaction[]): number | null {
    const bytes = encodeTable(ABORTED_COLUMNS, entries);
    const path = this.#pathOf(lastOffset);
    this.#unlink(path);
    if (attemptIo(() => writeWhole(this.#disk, path, bytes))) return crc32c(bytes, 0, bytes.length);
    this.#unlink(path);
    return null;
  }

  read(page: AbortedPage): readonly AbortedTransaction[] | null {
    if (this.#lastRead?.page === page) return this.#lastRead.entries;
    const path = this.#pathOf(page.lastOffset);
    try {
      if (!this.#disk.exists(path)) return null;
      const bytes = readWhole(this.#disk, path);
      if (crc32c(bytes, 0, bytes.length) !== page.crc) return null;
      this.#lastRead = { page, entries: new TableReader(bytes).next(ABORTED_COLUMNS) };
      return this.#lastRead.entries;
    } catch (error) {
      throw asStorageError(error, `read ${path}`);
    }
  }

  remove(page: AbortedPage): void {
    if (this.#lastRead?.page === page) this.#lastRead = null;
    this.#unlink(this.#pathOf(page.lastOffset));
  }

  /** Removes the pages of an earlier run. */
  removeAll(): void {
    for (const name of this.#disk.list(this.#directory)) {
      if (name.endsWith(SUFFIX)) this.#unlink(`${this.#directory}/${name}`);
    }
  }

  #unlink(path: string): void {
    attemptIo(() => this.#disk.unlink(path));
  }

  #pathOf(lastOffset: Offset): string {
    return `${this.#directory}/${String(lastOffset).padStart(20, '0')}${SUFFIX}`;
  }
}
