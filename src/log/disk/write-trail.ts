/** What waits for one file, oldest first, and who waits with it. Thread: its owner's. */
import { LograftError } from '../../base/errors.js';
import type { DiskFile } from './disk.js';
import type { WaitingCopy } from './waiting-bytes.js';

/** A thread is given so much at once. */
const WRITE_BYTES_MAX = 4 << 20;

export type Piece = WaitingCopy & { readonly file: DiskFile; readonly position: number };

/** Somebody for whom the pieces stay in memory; `settle`, blocking, sees to it that they may go. */
export type Hold = { readonly settle: () => void };

type Waiter = {
  /** Runs when so many pieces were written. */
  readonly after: number;
  readonly run: (error: Error | null) => void;
};

export class WriteTrail {
  /** The first `underWay` of them are being written. */
  readonly pieces: Piece[] = [];
  underWay = 0;
  /** Its writes wait for no others, and no others for them. */
  isApart = false;
  /** A write failed: the file takes nothing more. */
  failure: LograftError | null = null;
  /** While there are any, nothing is written. */
  readonly holds = new Set<Hold>();
  /** Pieces written since the trail began. */
  #written = 0;
  readonly #waiters: Waiter[] = [];

  get isHeld(): boolean {
    return this.holds.size > 0;
  }

  /** Everything is in the file. */
  get isDone(): boolean {
    return this.pieces.length === 0 && this.failure === null;
  }

  /** What waits begins here. */
  get writtenTo(): number {
    let end = Number.POSITIVE_INFINITY;
    for (const { position } of this.pieces) end = Math.min(end, position);
    return end;
  }

  /** Behind the last piece. */
  get end(): number {
    const ends = this.pieces.map(({ position, bytes }) => position + bytes.length);
    return Math.max(0, ...ends);
  }

  /** Puts what waits over `count` bytes read at `position`; returns how many there are then. */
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

  /** The oldest pieces, as many as lie one behind the other. */
  next(): readonly Piece[] {
    const { pieces } = this;
    const { file, position, bytes } = pieces[0] as Piece;
    let length = bytes.length;
    let count = 1;
    for (; count < pieces.length; count++) {
      const piece = pieces[count] as Piece;
      const isNext = piece.file.fd === file.fd && piece.position === position + length;
      if (!isNext || length + piece.bytes.length > WRITE_BYTES_MAX) break;
      length += piece.bytes.length;
    }
    return pieces.slice(0, count);
  }

  /** So many of the oldest are in the file. */
  takeWritten(count: number): readonly Piece[] {
    this.#written += count;
    return this.pieces.splice(0, count);
  }

  /** The bytes stay readable; nothing else of the file counts any more. */
  fail(cause: Error): void {
    // Also on a full disk: what was taken can not be refused any more.
    const what = `what was taken cannot be written: ${cause.message}`;
    const hint = 'check the disk, then restart the node';
    this.failure = new LograftError('STORAGE_FAILED', what, hint, { cause });
    this.underWay = 0;
  }

  /** `run` is for when everything that waits now was written, or failed. */
  await(run: (error: Error | null) => void): void {
    this.#waiters.push({ after: this.#written + this.pieces.length, run });
  }

  /** Takes who has waited long enough. */
  *due(): Iterable<(error: Error | null) => void> {
    const waiters = this.#waiters;
    while (waiters[0] !== undefined) {
      if (this.failure === null && waiters[0].after > this.#written) return;
      yield (waiters.shift() as Waiter).run;
    }
  }
}
