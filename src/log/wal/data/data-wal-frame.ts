/**
 * Encodes and decodes the frames of the data WAL (see `data-wal.ts`). Pure.
 *
 *  0       4        8      16         24     25        26        28          32            40
 *  | crc32c | length | place | syncedTo | kind | version | textLen | partition | segmentBase |
 *  40             44          48
 *  | filePosition | bodyBytes | topic id … | body: the batch as it lies in its segment …
 *
 * Integers are big-endian and frames are 8-byte aligned. `place` is the frame's WAL position. It is
 * never reused, so stale frames in a recycled file are detected. `syncedTo` is the synced WAL
 * position when the frame was written. `crc32c` covers the following bytes through the batch's own
 * checksum, which covers the rest.
 */
import type { PartitionKey } from '../../../base/partition-key.js';
import { readInt64, readUint32, writeInt64, writeUint32 } from '../../../base/int64.js';
import type { FilePosition, Offset } from '../../../base/units.js';
import { crc32c } from '../../../native/crc32c.js';

export const FRAME_FIXED_BYTES = 48;
/** The batch prefix that its own checksum does not cover, including the checksum field. */
export const COVERED_BODY_BYTES = 21;
/** Limit on the topic id, which is normally a 22-character UUID. */
const TEXT_BYTES_MAX = 64;
export const FRAME_HEADER_BYTES_MAX = FRAME_FIXED_BYTES + TEXT_BYTES_MAX;
const FRAME_VERSION = 1;
const ALIGNMENT = 8;

export const KIND_FILE_START = 1;
export const KIND_FILE_END = 2;
/** Carries only its `syncedTo`. */
export const KIND_NOOP = 3;
export const KIND_BATCH = 4;
/** A truncation: cancels the partition's earlier frames from offset `segmentBase` on. */
export const KIND_TRUNCATE = 5;

export type FrameKind =
  | typeof KIND_FILE_START
  | typeof KIND_FILE_END
  | typeof KIND_NOOP
  | typeof KIND_BATCH
  | typeof KIND_TRUNCATE;

/** A byte position in the concatenation of all files that the WAL has ever written. */
export type WalPosition = number;

export type FrameHeader = {
  readonly kind: number;
  readonly place: WalPosition;
  readonly syncedTo: WalPosition;
  /** The frame with its body, not aligned. */
  readonly length: number;
  readonly bodyBytes: number;
  /** By frame kind: the segment's base offset, the truncation offset, or the run number. */
  readonly segmentBase: Offset;
  readonly filePosition: FilePosition;
  readonly group: PartitionKey;
};

/** The header fields that do not depend on the frame's position. */
export type FrameFields = {
  readonly kind: FrameKind;
  readonly group: PartitionKey;
  readonly segmentBase: number;
  readonly filePosition: FilePosition;
  readonly bodyBytes: number;
};

/** Bytes from one frame's start to the next one's. */
export function frameBytes(group: PartitionKey, bodyBytes: number): number {
  return align(FRAME_FIXED_BYTES + group.topicId.length + bodyBytes);
}

export function align(length: number): number {
  return Math.ceil(length / ALIGNMENT) * ALIGNMENT;
}

/**
 * Writes a frame header to `into` and returns its length. Also copies the checksummed prefix of
 * `body` after it; the caller writes the body.
 */
export function writeFrameHeader(
  into: Uint8Array,
  at: number,
  fields: FrameFields,
  place: WalPosition,
  syncedTo: WalPosition,
  body: Uint8Array,
  bodyStart: number,
): number {
  const { topicId, partition } = fields.group;
  const headerBytes = FRAME_FIXED_BYTES + topicId.length;
  writeUint32(into, headerBytes + fields.bodyBytes, at + 4);
  writeInt64(into, place, at + 8);
  writeInt64(into, syncedTo, at + 16);
  into[at + 24] = fields.kind;
  into[at + 25] = FRAME_VERSION;
  into[at + 26] = 0;
  into[at + 27] = topicId.length;
  writeUint32(into, partition, at + 28);
  writeInt64(into, fields.segmentBase, at + 32);
  writeUint32(into, fields.filePosition, at + 40);
  writeUint32(into, fields.bodyBytes, at + 44);
  for (let i = 0; i < topicId.length; i++) {
    into[at + FRAME_FIXED_BYTES + i] = topicId.charCodeAt(i);
  }
  const covered = Math.min(COVERED_BODY_BYTES, fields.bodyBytes);
  for (let i = 0; i < covered; i++) into[at + headerBytes + i] = body[bodyStart + i] as number;
  writeUint32(into, crc32c(into, at + 4, headerBytes - 4 + covered), at);
  return headerBytes;
}

/**
 * Returns the header at `at`, or null if it is invalid or its WAL position is not `place`. `bytes`
 * needs to contain only the checksummed prefix of the body.
 */
export function readFrameHeader(
  bytes: Uint8Array,
  at: number,
  place: WalPosition,
): FrameHeader | null {
  if (at + FRAME_FIXED_BYTES > bytes.length) return null;
  if (readInt64(bytes, at + 8) !== place || bytes[at + 25] !== FRAME_VERSION) return null;
  const textBytes = bytes[at + 27] as number;
  const bodyBytes = readUint32(bytes, at + 44);
  const headerBytes = FRAME_FIXED_BYTES + textBytes;
  const length = readUint32(bytes, at + 4);
  if (textBytes > TEXT_BYTES_MAX || length !== headerBytes + bodyBytes) return null;
  const covered = headerBytes + Math.min(COVERED_BODY_BYTES, bodyBytes);
  if (at + covered > bytes.length) return null;
  if (crc32c(bytes, at + 4, covered - 4) !== readUint32(bytes, at)) return null;
  const text = at + FRAME_FIXED_BYTES;
  const topicId = Buffer.from(bytes.buffer, bytes.byteOffset + text, textBytes).toString('latin1');
  return {
    kind: bytes[at + 24] as number,
    place,
    syncedTo: readInt64(bytes, at + 16),
    length,
    bodyBytes,
    segmentBase: readInt64(bytes, at + 32),
    filePosition: readUint32(bytes, at + 40),
    group: { topicId, partition: readUint32(bytes, at + 28) },
  };
}
