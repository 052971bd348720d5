/** Adapts the native CRC32C to the `Checksum` type that the pure record encoders take. */
import { crc32c } from './crc32c.js';
import type { Checksum } from '../records/batch.js';

export const recordChecksum: Checksum = (bytes, start, length) => crc32c(bytes, start, length);
