/** One file's queue of buffered writes, oldest first, and the callbacks waiting for them. */
import { LograftError } from '../../base/errors.js';
import type { DiskFile } from './disk.js';
import type { PooledCopy } from './write-buffer-pool.js';

/** Maximum size of a merged write. */
const WRITE_BYTES_MAX = 4 << 20;

export type BufferedWrite = PooledCopy & { readonly file: DiskFile; readonly position: number };

/** Keeps the writes in memory. `settle` blocks until it is safe to issue them. */
export type Hold = { readonly settle: () => void };

type Waiter = {
  /** The count of completed writes at which to run. */
  readonly after: number;
  readonly run: (error: Error | null) => void;
};

export class WriteQueue {
  /** The first {@link inFlight} are being written. */
  readonly pieces: BufferedWrite[] = [];
  inFlight = 0;
  /** Uses the second writer thread, independently of other files. */
  isIndependent = false;
  /** Set when a write fails. Later writes are rejected. */
  failure: LograftError | null = null;
  /** Nothing is written while a hold exists. */
  readonly holds = new Set<Hold>();
  /** Number of completed writes. */
  #written = 0;
  readonly #waiters: Waiter[] = [];

  get isHeld(): boolean {
    return this.holds.size > 0;
  }

  get isDone(): boolean {
    return this.pieces.length === 0 && this.failure === null;
  }

  /** The lowest buffered position. */
  get writtenTo(): number {
    let end = Number.POSITIVE_INFINITY;
    for (const { position } of this.pieces) end = Math.min(end, position);
    return end;
  }

  /** The end of the highest buffered write. */
  get end(): number {
    const ends = this.pieces.map(({ position, bytes }) => position + bytes.length);
    return Math.max(0, ...ends);
  }

  /** Overlays buffered writes on `count` bytes read at `position`. Returns the new count. */
  overlay(
    position: number,
    bytes: Uint8Array,
    start: number,
    length: number,
    count: number,
  ): number {
    let known = count;
    for (const piece of this.pieces) {
      const from = Math.max(position, piece.position);
      const to = Math.min(position + length, piece.position + piece.bytes.length);
      if (from >= to) continue;
      const at = from - position;
      if (at > known) bytes.fill(0, start + known, start + at);
      bytes.set(piece.bytes.subarray(from - piece.position, to - piece.position), start + at);
      known = Math.max(known, to - position);
    }
    return known;
  }

  /** The oldest contiguous writes. */
  next(): readonly BufferedWrite[] {
    const { pieces } = this;
    const { file, position, bytes } = pieces[0] as BufferedWrite;
    let length = bytes.length;
    let count = 1;
    for (; count < pieces.length; count++) {
      const piece = pieces[count] as BufferedWrite;
      const isNext = piece.file.fd === file.fd && piece.position === position + length;
      if (!isNext || length + piece.bytes.length > WRITE_BYTES_MAX) break;
      length += piece.bytes.length;
    }
    return pieces.slice(0, count);
  }

  /** Dequeues `count` completed writes. */
  takeWritten(count: number): readonly BufferedWrite[] {
    this.#written += count;
    return this.pieces.splice(0, count);
  }

  /** Marks the file as failed. Buffered bytes remain readable. */
  fail(cause: Error): void {
    // Even ENOSPC is fatal here, because the write was already accepted.
    const what = `buffered data cannot be written: ${cause.message}`;
    const hint = 'check the disk, then restart the node';
    this.failure = new LograftError('STORAGE_FAILED', what, hint, { cause });
    this.inFlight = 0;
  }

  /** Registers a callback for when all writes queued so far have completed or failed. */
  await(run: (error: Error | null) => void): void {
    this.#waiters.push({ after: this.#written + this.pieces.length, run });
  }

  /** Dequeues the callbacks that are ready to run. */
  *due(): Iterable<(error: Error | null) => void> {
    const waiters = this.#waiters;
    while (waiters[0] !== undefined) {
      if (this.failure === null && waiters[0].after > this.#written) return;
      yield (waiters.shift() as Waiter).run;
    }
  }
}
