/**
 * Decompresses the payload of a record batch, whole or in chunks. The output is bounded: a small
 * batch that expands to gigabytes is refused. Runs on the calling thread.
 *
 * Every function throws LograftError: INVALID_REQUEST for an unknown codec, CORRUPT for invalid or
 * oversized data (see {@link isOversized}). Codecs are numbered as in a batch's attributes.
 */
import { createGunzip, gunzipSync } from 'node:zlib';
import { asBuffer } from '../base/as-buffer.js';
import { LograftError } from '../base/errors.js';
import { PLAIN_BYTES_MAX } from '../records/batch-codecs.js';
import { decodeLz4, decodeLz4Transient } from './lz4.js';
import { SizeLimitError } from './size-limit.js';
import { decodeSnappy } from './snappy.js';
import { decodeZstd, loadZstd } from './zstd.js';

const CHUNK_BYTES_MAX = 128 * 1024;

type Codec = {
  readonly name: string;
  /** Yields blocks. The caller counts them; `bytesMax` only stops a large allocation early. */
  decode(payload: Uint8Array, bytesMax: number): Iterable<Uint8Array>;
  /** Like `decode`, but reuses the memory of its blocks. */
  decodeTransient?(payload: Uint8Array): Iterable<Uint8Array>;
  /** For a codec whose synchronous decoder cannot stream. */
  stream?(payload: Uint8Array): AsyncIterable<Uint8Array>;
  load?(): Promise<unknown>;
};

const CODECS: readonly Codec[] = [
  { name: 'plain', decode: (payload) => [payload] },
  {
    name: 'gzip',
    decode: decodeGzip,
    stream: (payload) => createGunzip({ chunkSize: CHUNK_BYTES_MAX }).end(payload),
  },
  { name: 'snappy', decode: decodeSnappy },
  { name: 'lz4', decode: decodeLz4, decodeTransient: decodeLz4Transient },
  { name: 'zstd', decode: decodeZstd, load: loadZstd },
];

/** Loads the fastest decoder of a codec, so that {@link decompress} can use it. */
export async function loadCodec(codec: number): Promise<void> {
  await codecAt(codec).load?.();
}

/** All records in one buffer. */
export function decompress(codec: number, payload: Uint8Array, bytesMax = PLAIN_BYTES_MAX): Buffer {
  const blocks = [...decompressBlocks(codec, payload, bytesMax)];
  return blocks.length === 1 ? asBuffer(blocks[0] as Uint8Array) : Buffer.concat(blocks);
}

/** The records in the codec's own blocks, decoded on demand. A gzip payload is one block. */
export function decompressBlocks(
  codec: number,
  payload: Uint8Array,
  bytesMax = PLAIN_BYTES_MAX,
): Generator<Uint8Array, void> {
  return boundedBlocks(codec, payload, bytesMax, false);
}

/** Like {@link decompressBlocks}, but a block is valid only until the next one is decoded. */
export function decompressTransient(
  codec: number,
  payload: Uint8Array,
  bytesMax: number,
): Generator<Uint8Array, void> {
  return boundedBlocks(codec, payload, bytesMax, true);
}

function* boundedBlocks(
  codec: number,
  payload: Uint8Array,
  bytesMax: number,
  isTransient: boolean,
): Generator<Uint8Array, void> {
  const { name, decode, decodeTransient = decode } = codecAt(codec);
  let plainBytes = 0;
  try {
    for (const block of (isTransient ? decodeTransient : decode)(payload, bytesMax)) {
      plainBytes += block.length;
      if (plainBytes > bytesMax) throw new SizeLimitError(bytesMax);
      yield block;
    }
  } catch (cause) {
    throw corrupt(name, cause);
  }
}

/**
 * The records in chunks of at most 128 KiB, decoded one block at a time as the caller asks for
 * them. A chunk stays valid and may be a view of a larger block. The caller may stop early.
 */
export async function* decompressChunks(
  codec: number,
  payload: Uint8Array,
): AsyncGenerator<Uint8Array, void> {
  const { name, decode, stream } = codecAt(codec);
  await loadCodec(codec);
  let plainBytes = 0;
  try {
    for await (const block of stream?.(payload) ?? decode(payload, PLAIN_BYTES_MAX)) {
      plainBytes += block.length;
      if (plainBytes > PLAIN_BYTES_MAX) throw new SizeLimitError(PLAIN_BYTES_MAX);
      for (let at = 0; at < block.length; at += CHUNK_BYTES_MAX) {
        yield block.subarray(at, at + CHUNK_BYTES_MAX);
      }
    }
  } catch (cause) {
    throw corrupt(name, cause);
  }
}

/** Whether decompression failed only because the output exceeded its limit. */
export function isOversized(error: unknown): boolean {
  return error instanceof LograftError && error.cause instanceof SizeLimitError;
}

function codecAt(codec: number): Codec {
  const found = CODECS[codec];
  if (found !== undefined) return found;
  throw new LograftError(
    'INVALID_REQUEST',
    `these records are compressed with codec ${codec}, which Kafka does not define`,
    'the producer wrote a reserved value; the broker should have refused it',
  );
}

function corrupt(name: string, cause: unknown): LograftError {
  const text = `the ${name} batch cannot be decompressed: ${(cause as Error).message}`;
  return new LograftError('CORRUPT', text, undefined, { cause });
}

function decodeGzip(payload: Uint8Array, bytesMax: number): Uint8Array[] {
  try {
    return [gunzipSync(payload, { maxOutputLength: bytesMax })];
  } catch (error) {
    const isTooLarge = (error as NodeJS.ErrnoException).code === 'ERR_BUFFER_TOO_LARGE';
    throw isTooLarge ? new SizeLimitError(bytesMax) : error;
  }
}
