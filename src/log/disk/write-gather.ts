/**
 * Small writes that follow each other in a file, held for the rest of a turn: one call to the
 * system then does what twenty would have done. Promise: {@link WriteGather.take} gives every byte
 * that was held, in the order of each file. It writes nothing itself. Thread: its owner's.
 *
 *   the first write of a turn is only noted ─▶ the next ones, right behind it, are held
 *
 * A file that is written once in a turn is therefore written at once, and no byte is copied for it.
 */
import type { DiskFile } from './disk.js';

/** Larger writes gain nothing from company. */
const WRITE_BYTES_MAX = 16 << 10;
const RUN_BYTES_MAX = 64 << 10;
/** Buffers kept for the next turns. */
const SPARES_MAX = 16;

export type Held = { readonly file: DiskFile; readonly position: number; readonly bytes: Buffer };

type Run = {
  readonly file: DiskFile;
  /** Only a write that begins here belongs to it. */
  end: number;
  /** Null while nothing is held; `length` bytes are. */
  buffer: Buffer | null;
  length: number;
};

export class WriteGather {
  /** By descriptor. */
  readonly #runs = new Map<number, Run>();
  readonly #spares: Buffer[] = [];
  #heldBytes = 0;

  get heldBytes(): number {
    return this.#heldBytes;
  }

  /** The file was written up to `end`: what comes there may be held. */
  note(file: DiskFile, end: number): void {
    const run = this.#runs.get(file.fd);
    if (run === undefined) this.#runs.set(file.fd, { file, end, buffer: null, length: 0 });
    else run.end = end;
  }

  /** Whether {@link hold} may be called for this write. */
  fits(file: DiskFile, position: number, length: number): boolean {
    const run = this.#runs.get(file.fd);
    if (run === undefined || run.end !== position || length > WRITE_BYTES_MAX) return false;
    return run.length + length <= RUN_BYTES_MAX;
  }

  hold(file: DiskFile, bytes: Uint8Array, start: number, length: number): void {
    const run = this.#runs.get(file.fd) as Run;
    run.buffer ??= this.#spares.pop() ?? Buffer.allocUnsafeSlow(RUN_BYTES_MAX);
    run.buffer.set(bytes.subarray(start, start + length), run.length);
    run.length += length;
    run.end += length;
    this.#heldBytes += length;
  }

  /** Forgets everything, and shows what was held; `bytes` are good for the call only. */
  take(write: (held: Held) => void): void {
    if (this.#runs.size === 0) return;
    if (this.#heldBytes === 0) return this.#runs.clear();
    const runs = [...this.#runs.values()];
    this.#runs.clear();
    for (const run of runs) this.#show(run, write);
  }

  /** The same for one file. */
  takeOf({ fd }: DiskFile, write: (held: Held) => void): void {
    const run = this.#runs.get(fd);
    if (run === undefined) return;
    this.#runs.delete(fd);
    this.#show(run, write);
  }

  #show({ file, end, buffer, length }: Run, write: (held: Held) => void): void {
    if (buffer === null) return;
    this.#heldBytes -= length;
    write({ file, position: end - length, bytes: buffer.subarray(0, length) });
    if (this.#spares.length < SPARES_MAX) this.#spares.push(buffer);
  }
}
