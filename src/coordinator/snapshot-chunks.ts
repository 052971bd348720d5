/**
 * The snapshot of a delta state machine in the log: consecutive records, one per chunk.
 *
 *     key:   │ 0xFFFF: uint16 │ index: uint32 │ count: uint32 │     big-endian
 *     value: the chunk's bytes
 *
 * Kafka's coordinator keys start with a non-negative int16 version, so the prefix cannot collide.
 */
import { asBuffer } from '../base/as-buffer.js';
import { LograftError } from '../base/errors.js';
import type { CoordinatorRecord } from './coordinator-log.js';

const INDEX_AT = 2;
const COUNT_AT = 6;
const KEY_BYTES = 10;

export function isChunkKey(key: Uint8Array): boolean {
  return key[0] === 0xff && key[1] === 0xff;
}

/** An empty snapshot has one empty chunk. */
export function encodeChunks(snapshot: Buffer, chunkBytes: number): CoordinatorRecord[] {
  const count = Math.max(1, Math.ceil(snapshot.length / chunkBytes));
  return Array.from({ length: count }, (_, index) => {
    const key = Buffer.alloc(KEY_BYTES, 0xff);
    key.writeUInt32BE(index, INDEX_AT);
    key.writeUInt32BE(count, COUNT_AT);
    return { key, value: snapshot.subarray(index * chunkBytes, (index + 1) * chunkBytes) };
  });
}

/** Reassembles snapshots. An interrupted snapshot is a prefix of its chunks, and is ignored. */
export class ChunkAssembler {
  #chunks: Buffer[] = [];

  /** Returns the snapshot if this chunk completes it. */
  add(key: Uint8Array, value: Uint8Array | null): Buffer | null {
    if (key.length !== KEY_BYTES || value === null) {
      throw new LograftError('CORRUPT', 'malformed snapshot chunk in the coordinator log');
    }
    const index = asBuffer(key).readUInt32BE(INDEX_AT);
    const count = asBuffer(key).readUInt32BE(COUNT_AT);
    if (index === 0) this.#chunks = [];
    if (index !== this.#chunks.length) return null;
    this.#chunks.push(Buffer.from(value));
    return this.#chunks.length === count ? Buffer.concat(this.#chunks.splice(0)) : null;
  }
}
