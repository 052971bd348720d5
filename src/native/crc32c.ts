/**
 * CRC32C (Castagnoli), the checksum of record batches and internal frames. Runs on the calling
 * thread and uses CPU instructions if available (30 GB/s, against 2 GB/s with tables).
 */
import { native } from './addon.js';

/** Checksum of `bytes[start, start + length)` as uint32; `seed` continues an earlier one. */
export function crc32c(bytes: Uint8Array, start: number, length: number, seed = 0): number {
  return native.crc32c(bytes, start, length, seed);
}

/** The implementations this CPU supports ('sse42', 'armv8', 'table'), the active one first. */
export function crcImplementations(): string[] {
  return native.crcImplementations();
}
