/**
 * Splits zstd data into frames and blocks without decoding it, to learn how much memory a decoder
 * would need. Pure. (RFC 8878, section 3.1)
 *
 *   magic 4 | descriptor 1 | window 0..1 | dictionary 0..4 | content size 0..8 | blocks | checksum
 *   descriptor: bits 7–6 content size, 5 single segment, 2 checksum, 1–0 dictionary
 *   block: 3 bytes, little-endian: bit 0 last, bits 2–1 type, the rest size | content
 */

const MAGIC = 0xfd2fb528;
/** The first of the 16 magic numbers of skippable frames. */
const SKIPPABLE_MAGIC = 0x184d2a50;
const SINGLE_SEGMENT_BIT = 0x20;
const CHECKSUM_BIT = 0x04;
const CHECKSUM_BYTES = 4;
const BLOCK_HEADER_BYTES = 3;
const BLOCK_RLE = 1;
const BLOCK_COMPRESSED = 2;
const BLOCK_BYTES_MAX = 128 * 1024;
const DICTIONARY_BYTES = [0, 1, 2, 4] as const;
const CONTENT_SIZE_BYTES = [0, 2, 4, 8] as const;

export type ZstdFrame = {
  readonly bytes: Buffer;
  readonly headerBytes: number;
  readonly windowBytes: number;
  /** The decoded size, if the header declares it. */
  readonly contentBytes: number | null;
  /** An upper bound on the decoded size. */
  readonly contentBytesMax: number;
  readonly blockCount: number;
};

type ZstdBlock = { readonly end: number; readonly bytesMax: number; readonly isLast: boolean };

/** Throws when the bytes are not whole frames. */
export function* zstdFrames(bytes: Buffer): Generator<ZstdFrame> {
  for (let at = 0; at < bytes.length; ) {
    const magic = bytes.readUInt32LE(at);
    if ((magic & ~0x0f) >>> 0 === SKIPPABLE_MAGIC) {
      at += 8 + bytes.readUInt32LE(at + 4);
      if (at > bytes.length) throw new Error('truncated frame');
      continue;
    }
    if (magic !== MAGIC) throw new Error('no zstd frame');
    const frame = readFrame(bytes.subarray(at));
    at += frame.bytes.length;
    yield frame;
  }
}

/** The blocks of a frame whose header ends at `start`. */
export function* zstdBlocks(bytes: Buffer, start: number): Generator<ZstdBlock> {
  for (let end = start, isLast = false; !isLast; ) {
    const header = bytes.readUIntLE(end, BLOCK_HEADER_BYTES);
    const type = (header >> 1) & 3;
    const size = header >> 3;
    if (size > BLOCK_BYTES_MAX) throw new Error(`a block of ${size} bytes`);
    isLast = (header & 1) !== 0;
    end += BLOCK_HEADER_BYTES + (type === BLOCK_RLE ? 1 : size);
    yield { end, isLast, bytesMax: type === BLOCK_COMPRESSED ? BLOCK_BYTES_MAX : size };
  }
}

function readFrame(bytes: Buffer): ZstdFrame {
  const descriptor = bytes.readUInt8(4);
  const { headerBytes, windowBytes, contentBytes } = readHeader(bytes, 5, descriptor);
  let end = headerBytes;
  let blockCount = 0;
  let bytesMax = 0;
  for (const block of zstdBlocks(bytes, headerBytes)) {
    end = block.end;
    blockCount += 1;
    bytesMax += block.bytesMax;
  }
  if ((descriptor & CHECKSUM_BIT) !== 0) end += CHECKSUM_BYTES;
  if (end > bytes.length) throw new Error('truncated frame');
  const contentBytesMax = contentBytes ?? bytesMax;
  if (contentBytesMax > bytesMax) throw new Error('wrong content size');
  return {
    bytes: bytes.subarray(0, end),
    headerBytes,
    windowBytes,
    contentBytes,
    contentBytesMax,
    blockCount,
  };
}

function readHeader(
  bytes: Buffer,
  start: number,
  descriptor: number,
): Pick<ZstdFrame, 'headerBytes' | 'windowBytes' | 'contentBytes'> {
  const isSingle = (descriptor & SINGLE_SEGMENT_BIT) !== 0;
  const sizeFlag = descriptor >> 6;
  const sizeBytes = isSingle && sizeFlag === 0 ? 1 : (CONTENT_SIZE_BYTES[sizeFlag] as number);
  const sizeAt = start + (isSingle ? 0 : 1) + (DICTIONARY_BYTES[descriptor & 3] as number);
  const contentBytes = sizeBytes === 0 ? null : readSize(bytes, sizeAt, sizeBytes);
  const windowBytes = isSingle ? (contentBytes ?? 0) : windowOf(bytes.readUInt8(start));
  return { headerBytes: sizeAt + sizeBytes, windowBytes, contentBytes };
}

function readSize(bytes: Buffer, at: number, size: number): number {
  if (size === 8) return bytes.readUInt32LE(at) + bytes.readUInt32LE(at + 4) * 2 ** 32;
  // The two-byte form is offset by 256.
  return bytes.readUIntLE(at, size) + (size === 2 ? 256 : 0);
}

/** Five bits of exponent, three of mantissa. */
function windowOf(byte: number): number {
  const base = 2 ** (10 + (byte >> 3));
  return base + (base / 8) * (byte & 7);
}
