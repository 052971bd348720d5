/**
 * Coalesces small contiguous writes within one event loop iteration to save system calls.
 * {@link WriteCoalescer.take} returns all buffered bytes in file order; the caller does the I/O.
 *
 * The first write to a file in an iteration is only recorded, so a file that is written once is
 * written immediately and without a copy.
 */
import type { DiskFile } from './disk.js';

/** Larger writes do not benefit from coalescing. */
const WRITE_BYTES_MAX = 16 << 10;
const RUN_BYTES_MAX = 64 << 10;
/** Buffers kept for reuse. */
const SPARES_MAX = 16;

export type CoalescedWrite = {
  readonly file: DiskFile;
  readonly position: number;
  readonly bytes: Buffer;
};

type Run = {
  readonly file: DiskFile;
  /** The position at which the next write must start. */
  end: number;
  /** Holds `length` bytes; null while empty. */
  buffer: Buffer | null;
  length: number;
};

export class WriteCoalescer {
  /** By descriptor. */
  readonly #runs = new Map<number, Run>();
  readonly #spares: Buffer[] = [];
  #heldBytes = 0;

  get heldBytes(): number {
    return this.#heldBytes;
  }

  /** Records a direct write that ended at `end`. A write starting there may be coalesced. */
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

  /** Passes all buffered writes to `write` and resets. `bytes` is valid only during the call. */
  take(write: (held: CoalescedWrite) => void): void {
    if (this.#runs.size === 0) return;
    if (this.#heldBytes === 0) return this.#runs.clear();
    const runs = [...this.#runs.values()];
    this.#runs.clear();
    for (const run of runs) this.#emit(run, write);
  }

  /** Like {@link take}, for one file. */
  takeOf({ fd }: DiskFile, write: (held: CoalescedWrite) => void): void {
    const run = this.#runs.get(fd);
    if (run === undefined) return;
    this.#runs.delete(fd);
    this.#emit(run, write);
  }

  #emit({ file, end, buffer, length }: Run, write: (held: CoalescedWrite) => void): void {
    if (buffer === null) return;
    this.#heldBytes -= length;
    write({ file, position: end - length, bytes: buffer.subarray(0, length) });
    if (this.#spares.length < SPARES_MAX) this.#spares.push(buffer);
  }
}
