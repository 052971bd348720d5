/**
 * Decodes both snappy formats that Kafka clients write. librdkafka writes one raw block, which can
 * only be decoded whole. Java writes xerial's stream:
 *
 *   magic 8 | version i32 | compatible version i32 | (length i32 | raw block) …
 */
import { uncompressSync } from 'snappy';
import { asBuffer } from '../base/as-buffer.js';
import { SizeLimitError } from './size-limit.js';

export const XERIAL_MAGIC = Buffer.from([0x82, 0x53, 0x4e, 0x41, 0x50, 0x50, 0x59, 0]);
const XERIAL_HEADER_BYTES = 16;
/** The densest element copies 64 bytes and takes three. */
const RATIO_MAX = 22;
/** A copy is freed by the garbage collector; the library's own buffer waits for the event loop. */
const COPY_BYTES_MAX = 1024 * 1024;

export function* decodeSnappy(payload: Uint8Array, bytesMax: number): Generator<Uint8Array> {
  const bytes = asBuffer(payload);
  if (!bytes.subarray(0, XERIAL_MAGIC.length).equals(XERIAL_MAGIC)) {
    yield decodeBlock(bytes, bytesMax);
    return;
  }
  for (let at = XERIAL_HEADER_BYTES; at < bytes.length; ) {
    const length = bytes.readInt32BE(at);
    const start = at + 4;
    at = start + length;
    if (length < 0 || at > bytes.length) throw new Error(`truncated block of ${length} bytes`);
    yield decodeBlock(bytes.subarray(start, at), bytesMax);
  }
}

/** The library allocates whatever length the block declares, so that is checked first. */
export function decodeBlock(block: Buffer, bytesMax: number): Buffer {
  const length = declaredLength(block);
  if (length > block.length * RATIO_MAX) {
    throw new Error(`a block of ${block.length} bytes declares ${length} bytes`);
  }
  if (length > bytesMax) throw new SizeLimitError(bytesMax);
  return uncompressSync(block, {
    asBuffer: true,
    copyOutputData: length <= COPY_BYTES_MAX,
  }) as Buffer;
}

function declaredLength(block: Buffer): number {
  let length = 0;
  for (let i = 0; i < 5; i++) {
    const byte = block.readUInt8(i);
    length += (byte & 0x7f) * 2 ** (7 * i);
    if (byte < 0x80) return length;
  }
  throw new Error('a block does not start with its length');
}
