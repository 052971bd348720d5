/**
 * Reads a log range into memory, for callers that cannot use sendfile. An I/O error fails only that
 * read. Runs on the shard thread.
 */
import { copyBytes } from '../base/copy-bytes.js';
import { LograftError } from '../base/errors.js';
import type { LogRange } from '../log/log-types.js';
import { asStorageError } from '../log/disk/storage-error.js';
import {
  BATCH_HEADER_BYTES,
  type Checksum,
  isPlausible,
  hasValidCrc,
  readBatchHeader,
} from '../records/batch.js';

/** Reads a file range into a new buffer, which can be transferred to another thread. */
export type ReadRange = (
  fd: number,
  filePosition: number,
  length: number,
) => Uint8Array<ArrayBuffer>;

export function readBytes(range: LogRange, readRange: ReadRange): Uint8Array<ArrayBuffer> {
  const { fd, filePosition, length } = range;
  const waiting = range.readBuffered();
  if (waiting !== null) return copyBytes(waiting);
  try {
    return readRange(fd, filePosition, length);
  } catch (error) {
    throw asStorageError(error, 'a range of the log cannot be read');
  }
}

/** Like {@link readBytes}, and verifies the CRC of every batch. */
export function readVerifiedBytes(
  range: LogRange,
  readRange: ReadRange,
  crc: Checksum,
): Uint8Array {
  const bytes = readBytes(range, readRange);
  const at = validBatchBytes(bytes, crc);
  if (at === bytes.length) return bytes;
  const message = `corrupt batch ${at} bytes after offset ${range.baseOffset}`;
  throw new LograftError('CORRUPT', message, 'a peer repairs the replica');
}

/** The length of the leading batches that are whole and have a valid CRC. */
export function validBatchBytes(bytes: Uint8Array, crc: Checksum): number {
  let at = 0;
  while (at + BATCH_HEADER_BYTES <= bytes.length) {
    const header = readBatchHeader(bytes, at);
    const isWhole = isPlausible(header) && at + header.sizeBytes <= bytes.length;
    if (!isWhole || !hasValidCrc(bytes, at, header.sizeBytes, crc)) break;
    at += header.sizeBytes;
  }
  return at;
}
