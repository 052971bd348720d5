/**
 * Stores sealed chunks as `attributes/<baseOffset>.chunk` in a replica's folder. The files are
 * derived from the log and never synced, and none stays open. Runs on the shard thread.
 */
import { isResourceExhausted } from '../../../base/resource-exhaustion.js';
import { writeWhole } from '../../../base/small-file.js';
import type { Offset } from '../../../base/units.js';
import type { Disk } from '../../../log/disk/disk.js';
import { asStorageError, attemptIo } from '../../../log/disk/storage-error.js';
import { encodeChunk, type ReadChunk } from '../chunks/chunk-format.js';
import type { Chunk } from '../chunks/chunk.js';
import type { PageCaches } from '../chunks/page-cache.js';
import { openSealedChunk } from '../chunks/sealed-chunk.js';

const FILE_NAME = /^\d{20}\.chunk$/;

export class ChunkFiles {
  readonly #disk: Disk;
  readonly #directory: string;
  readonly #caches: PageCaches;

  constructor(disk: Disk, replicaDirectory: string, caches: PageCaches) {
    this.#disk = disk;
    this.#directory = `${replicaDirectory}/attributes`;
    this.#caches = caches;
  }

  /** The base offsets, ascending. */
  list(): Offset[] {
    let names: string[] = [];
    attemptIo(() => {
      names = this.#disk.list(this.#directory);
    });
    return names.filter((name) => FILE_NAME.test(name)).map((name) => Number.parseInt(name, 10));
  }

  /** Null if the file is unreadable. */
  load(baseOffset: Offset): Chunk | null {
    const path = this.#pathOf(baseOffset);
    let chunk = null as Chunk | null;
    attemptIo(() => {
      const read: ReadChunk = (start, end) => this.#read(path, start, end);
      chunk = openSealedChunk(read, this.#disk.fileSize(path), this.#caches);
    });
    return chunk?.span.baseOffset === baseOffset ? chunk : null;
  }

  /** On a full disk the encoded chunk stays in memory, so that consumers can still drain it. */
  seal(open: Chunk): Chunk {
    const { baseOffset } = open.span;
    const bytes = encodeChunk(open);
    this.remove(baseOffset);
    attemptIo(() => {
      this.#disk.makeDirectory(this.#directory);
      writeWhole(this.#disk, this.#pathOf(baseOffset), bytes);
    });
    const stored = this.load(baseOffset);
    if (stored?.span.endOffset === open.span.endOffset) return stored;
    this.remove(baseOffset);
    return openSealedChunk(bytes.subarray.bind(bytes), bytes.length, this.#caches) as Chunk;
  }

  remove(baseOffset: Offset): void {
    attemptIo(() => this.#disk.unlink(this.#pathOf(baseOffset)));
  }

  /** In the background, so only for a base offset that will not be used again soon. */
  removeLater(baseOffset: Offset): void {
    attemptIo(() => this.#disk.unlinkLater(this.#pathOf(baseOffset), () => {}));
  }

  #read(path: string, start: number, end: number): Uint8Array {
    const bytes = Buffer.allocUnsafe(end - start);
    try {
      const file = this.#disk.openFile(path, 'read');
      try {
        return bytes.subarray(0, this.#disk.readAt(file, start, bytes, 0, bytes.length));
      } finally {
        this.#disk.close(file);
      }
    } catch (error) {
      if (isResourceExhausted(error)) throw asStorageError(error, `read ${path}`);
      return new Uint8Array();
    }
  }

  #pathOf(baseOffset: Offset): string {
    return `${this.#directory}/${String(baseOffset).padStart(20, '0')}.chunk`;
  }
}
