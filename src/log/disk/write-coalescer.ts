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
/** Files whose runs are kept for reuse. */
const RUNS_MAX = 256;

export type CoalescedWrite = {
  readonly file: DiskFile;
  readonly position: number;
  readonly bytes: Buffer;
};

type Run = {
  file: DiskFile;
  /** The run has ended unless this is the coalescer's current generation. */
  generation: number;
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
  /** The runs that have been given a buffer in this generation. */
  #holding: Run[] = [];
  /** Advancing it ends all runs. Clearing the map would allocate a table in every iteration. */
  #generation = 0;
  #heldBytes = 0;

  get heldBytes(): number {
    return this.#heldBytes;
  }

  /** Records a direct write that ended at `end`. A write starting there may be coalesced. */
  note(file: DiskFile, end: number): void {
    const run = this.#runs.get(file.fd);
    const generation = this.#generation;
    if (run === undefined) {
      this.#runs.set(file.fd, { file, generation, end, buffer: null, length: 0 });
      return;
    }
    run.file = file;
    run.generation = generation;
    run.end = end;
  }

  /** Whether {@link hold} may be called for this write. */
  fits(file: DiskFile, position: number, length: number): boolean {
    const run = this.#runs.get(file.fd);
    if (run?.generation !== this.#generation || run.end !== position) return false;
    return length <= WRITE_BYTES_MAX && run.length + length <= RUN_BYTES_MAX;
  }

  hold(file: DiskFile, bytes: Uint8Array, start: number, length: number): void {
    const run = this.#runs.get(file.fd) as Run;
    if (run.buffer === null) {
      run.buffer = this.#spares.pop() ?? Buffer.allocUnsafeSlow(RUN_BYTES_MAX);
      this.#holding.push(run);
    }
    run.buffer.set(new Uint8Array(bytes.buffer, bytes.byteOffset + start, length), run.length);
    run.length += length;
    run.end += length;
    this.#heldBytes += length;
  }

  /** Passes all buffered writes to `write` and resets. `bytes` is valid only during the call. */
  take(write: (held: CoalescedWrite) => void): void {
    this.#generation = (this.#generation + 1) | 0;
    if (this.#runs.size > RUNS_MAX || this.#generation === 0) this.#runs.clear();
    const runs = this.#holding;
    if (runs.length === 0) return;
    this.#holding = [];
    for (const run of runs) this.#emit(run, write);
  }

  /** Like {@link take}, for one file. */
  takeOf({ fd }: DiskFile, write: (held: CoalescedWrite) => void): void {
    const run = this.#runs.get(fd);
    if (run !== undefined) this.#emit(run, write);
  }

  #emit(run: Run, write: (held: CoalescedWrite) => void): void {
    const { file, end, buffer, length } = run;
    run.end = -1;
    if (buffer === null) return;
    run.buffer = null;
    run.length = 0;
    this.#heldBytes -= length;
    write({ file, position: end - length, bytes: buffer.subarray(0, length) });
    if (this.#spares.length < SPARES_MAX) this.#spares.push(buffer);
  }
}
