/** Compressed connections. Input is decompressed on demand, so its expansion is bounded. */
import { constants, createInflateRaw, deflateRawSync } from 'node:zlib';
import { compressSync } from 'snappy';
import { crc32c } from '../../native/crc32c.js';
import { decodeBlock } from '../../pool/snappy.js';
import { InputBuffer } from '../input-buffer.js';
import { invalid } from './nsq-error.js';

export type Compression = {
  /** Input that has not been decompressed yet. */
  readonly pendingBytes: number;
  /** Whether `read` may yet return more without further input. */
  readonly isWorking?: boolean;
  /** Copies the bytes. */
  push(bytes: Buffer): void;
  /** The next piece of input, if there is one. Throws NsqError. */
  read(): Buffer | null;
  encode(bytes: Buffer): Buffer;
  close?(): void;
};

export class DeflateStream implements Compression {
  readonly #inflater = createInflateRaw();
  readonly #level: number;
  readonly #onProgress: () => void;

  constructor(level: number, onProgress: () => void) {
    this.#level = level;
    this.#onProgress = onProgress;
    this.#inflater.on('readable', onProgress).on('error', onProgress).on('end', onProgress);
  }

  get pendingBytes(): number {
    return this.#inflater.writableLength;
  }

  get isWorking(): boolean {
    return this.pendingBytes > 0;
  }

  push(bytes: Buffer): void {
    this.#inflater.write(Buffer.from(bytes), this.#onProgress);
  }

  read(): Buffer | null {
    const { errored, readableEnded } = this.#inflater;
    if (errored || readableEnded) throw invalid('the deflate stream is corrupt or has ended');
    return this.#inflater.read();
  }

  /** Flushed blocks concatenate to a valid stream, so a connection keeps no compressor. */
  encode(bytes: Buffer): Buffer {
    return deflateRawSync(bytes, { level: this.#level, finishFlush: constants.Z_SYNC_FLUSH });
  }

  close(): void {
    this.#inflater.destroy();
  }
}

const STREAM_IDENTIFIER = Buffer.from('\xff\x06\x00\x00sNaPpY', 'latin1');
const CHUNK_TYPES = { compressed: 0, uncompressed: 1, firstSkippable: 0x80 };
const BLOCK_BYTES_MAX = 65_536;

/** Snappy's framing format, little-endian: type:1 | size:3 | masked CRC-32C:4 | block. */
export class SnappyStream implements Compression {
  readonly #input = new InputBuffer();
  #hasStarted = false;

  get pendingBytes(): number {
    return this.#input.length;
  }

  push(bytes: Buffer): void {
    this.#input.push(bytes);
  }

  read(): Buffer | null {
    while (this.#input.length >= 4) {
      const size = this.#input.peek().readUIntLE(1, 3);
      if (size > 2 * BLOCK_BYTES_MAX) throw invalid(`snappy chunk too big ${size}`);
      const chunk = this.#input.take(4 + size);
      if (chunk === null) break;
      if (chunk.readUInt8() < CHUNK_TYPES.firstSkippable) return decodeChunk(chunk);
    }
    return null;
  }

  encode(bytes: Buffer): Buffer {
    const parts: Buffer[] = this.#hasStarted ? [] : [STREAM_IDENTIFIER];
    this.#hasStarted = true;
    for (let at = 0; at < bytes.length; at += BLOCK_BYTES_MAX) {
      const plain = bytes.subarray(at, at + BLOCK_BYTES_MAX);
      const block = compressSync(plain, { copyOutputData: true });
      const head = Buffer.of(CHUNK_TYPES.compressed, 0, 0, 0, 0, 0, 0, 0);
      head.writeUIntLE(4 + block.length, 1, 3);
      head.writeUInt32LE(maskedChecksum(plain), 4);
      parts.push(head, block);
    }
    return Buffer.concat(parts);
  }
}

function decodeChunk(chunk: Buffer): Buffer {
  const type = chunk.readUInt8();
  if (type > CHUNK_TYPES.uncompressed || chunk.length < 8) throw invalid('invalid snappy chunk');
  let plain = chunk.subarray(8);
  try {
    if (type === CHUNK_TYPES.compressed) plain = decodeBlock(plain, BLOCK_BYTES_MAX);
  } catch (error) {
    throw invalid(`invalid snappy block: ${(error as Error).message}`);
  }
  if (maskedChecksum(plain) !== chunk.readUInt32LE(4)) throw invalid('wrong snappy checksum');
  return plain;
}

function maskedChecksum(bytes: Buffer): number {
  const crc = crc32c(bytes, 0, bytes.length);
  return (((crc >>> 15) | (crc << 17)) + 0xa282ead8) >>> 0;
}
