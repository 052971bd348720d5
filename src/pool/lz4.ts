/**
 * Decodes an LZ4 frame block by block (4 MiB at most each). The framing is read here, and the addon
 * decodes the blocks. All numbers are little-endian.
 *
 *   magic 4 | flags 1 | block size 1 | content size 0/8 | header checksum 1 |
 *   (length 4 | block | checksum 0/4) … | zero 4 | content checksum 0/4
 */
import { asBuffer } from '../base/as-buffer.js';
import { native } from '../native/addon.js';
import { XxHash32 } from './xxhash32.js';

const MAGIC = 0x184d2204;
/** The version, a reserved bit and the dictionary bit; only version 1 is defined. */
const FIXED_FLAGS_MASK = 0xc3;
const FIXED_FLAGS = 0x40;
const INDEPENDENT_BIT = 0x20;
const BLOCK_CHECKSUM_BIT = 0x10;
const CONTENT_SIZE_BIT = 0x08;
const CONTENT_CHECKSUM_BIT = 0x04;
/** In a block's length: the block is not compressed. */
const STORED_BIT = 0x80000000;
const WINDOW_BYTES = 64 * 1024;

/** Reused, because a buffer per block makes V8 run a full collection every 64 MB. */
let scratch = Buffer.alloc(0);

type FrameHeader = {
  readonly flags: number;
  readonly blockBytesMax: number;
  readonly contentBytes: number | null;
  readonly end: number;
};

export function* decodeLz4(payload: Uint8Array): Generator<Uint8Array> {
  for (const block of decodeLz4Transient(payload)) yield Buffer.from(block);
}

/** Each block is valid only until this thread decodes another one, of any frame. */
export function* decodeLz4Transient(payload: Uint8Array): Generator<Uint8Array> {
  const bytes = asBuffer(payload);
  const { flags, blockBytesMax, contentBytes, end } = readHeader(bytes);
  const contentHash = (flags & CONTENT_CHECKSUM_BIT) === 0 ? null : new XxHash32();
  let window = (flags & INDEPENDENT_BIT) === 0 ? Buffer.alloc(0) : null;
  let plainBytes = 0;
  let at = end;
  for (;;) {
    const prefix = bytes.readUInt32LE(at);
    at += 4;
    if (prefix === 0) break;
    const length = prefix & ~STORED_BIT;
    if (length > Math.min(blockBytesMax, bytes.length - at)) {
      throw new Error(`a block of ${length} bytes does not fit its frame`);
    }
    const block = bytes.subarray(at, at + length);
    at += length;
    if ((flags & BLOCK_CHECKSUM_BIT) !== 0) at = verify(new XxHash32().update(block), bytes, at);
    const plain = prefix >= STORED_BIT ? block : decodeBlock(block, blockBytesMax, window);
    if (window !== null) window = Buffer.concat([window, plain]).subarray(-WINDOW_BYTES);
    contentHash?.update(plain);
    plainBytes += plain.length;
    yield plain;
  }
  if (contentHash !== null) at = verify(contentHash, bytes, at);
  if (plainBytes !== (contentBytes ?? plainBytes)) throw new Error('wrong content size');
  if (at !== bytes.length) throw new Error(`${bytes.length - at} bytes follow the frame`);
}

function readHeader(bytes: Buffer): FrameHeader {
  if (bytes.readUInt32LE(0) !== MAGIC) throw new Error('not an LZ4 frame');
  const flags = bytes.readUInt8(4);
  // Bits 6 to 4 hold a number from 4 (64 KiB) to 7 (4 MiB); the others are reserved.
  const sizeCode = bytes.readUInt8(5);
  if ((flags & FIXED_FLAGS_MASK) !== FIXED_FLAGS || (sizeCode & 0xcf) !== 0x40) {
    throw new Error('unsupported frame descriptor');
  }
  const contentBytes = (flags & CONTENT_SIZE_BIT) === 0 ? null : Number(bytes.readBigUInt64LE(6));
  const checksumAt = contentBytes === null ? 6 : 14;
  const checksum = (new XxHash32().update(bytes.subarray(4, checksumAt)).digest() >>> 8) & 0xff;
  if (checksum !== bytes.readUInt8(checksumAt)) throw new Error('wrong header checksum');
  return { flags, blockBytesMax: 256 * 4 ** (sizeCode >> 4), contentBytes, end: checksumAt + 1 };
}

/** Returns a view of `scratch`. */
function decodeBlock(block: Buffer, blockBytesMax: number, window: Buffer | null): Buffer {
  const start = window?.length ?? 0;
  const capacity = start + blockBytesMax;
  if (scratch.length < capacity) scratch = Buffer.allocUnsafeSlow(WINDOW_BYTES + blockBytesMax);
  window?.copy(scratch);
  const length = native.decodeLz4Block(block, scratch.subarray(0, capacity), start);
  if (length < 0) throw new Error(`a block is invalid, or longer than ${blockBytesMax} bytes`);
  return scratch.subarray(start, start + length);
}

/** Returns the position after the checksum. */
function verify(hash: XxHash32, bytes: Buffer, at: number): number {
  if (hash.digest() !== bytes.readUInt32LE(at)) throw new Error('wrong checksum');
  return at + 4;
}
