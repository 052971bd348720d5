/** Writes formatted records to stdout. Once a write resolves, they may be acknowledged. */
import { fstatSync, writeFileSync } from 'node:fs';
import type { Pieces } from './record-format.js';

const WRITE_BYTES = 256 * 1024;
const UTF8_BYTES_PER_UNIT_MAX = 3;

export class RecordWriter {
  readonly #buffer = Buffer.allocUnsafe(WRITE_BYTES);
  readonly #isFile = fstatSync(process.stdout.fd).isFile();

  /** Formats while it writes: as JSON a record can be six times its own size. */
  async write(records: readonly Pieces[]): Promise<void> {
    const buffer = this.#buffer;
    let length = 0;
    for (const pieces of records) {
      for (const piece of pieces) {
        const bytesMax = piece.length * (typeof piece === 'string' ? UTF8_BYTES_PER_UNIT_MAX : 1);
        if (length + bytesMax > buffer.length) {
          await this.#writeOut(buffer.subarray(0, length));
          length = 0;
        }
        if (bytesMax > buffer.length) await this.#writeOut(piece);
        else if (typeof piece === 'string') length += buffer.write(piece, length);
        else {
          buffer.set(piece, length);
          length += piece.length;
        }
      }
    }
    await this.#writeOut(buffer.subarray(0, length));
  }

  /** Never resolves after a failure of the stream: main.ts ends the process then. */
  async #writeOut(piece: string | Uint8Array): Promise<void> {
    // process.stdout ignores a short write to a file, as happens when the disk fills up.
    if (this.#isFile) return writeFileSync(process.stdout.fd, piece);
    return new Promise((resolve) => {
      process.stdout.write(piece, (error) => {
        if (error == null) resolve();
      });
    });
  }
}
