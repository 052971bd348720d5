/** Compresses records in the formats that Kafka's broker writes, which every client can read. */
import { asBuffer } from '../base/as-buffer.js';
import * as zlib from 'node:zlib';
import { compressFrameSync } from 'lz4-napi';
import { compressSync } from 'snappy';
import { assert } from '../base/assert.js';
import type { BlockingCodecs } from '../records/batch-codecs.js';
import { decompressBlocks, loadCodec } from './codecs.js';
import { XERIAL_MAGIC } from './snappy.js';
import { loadZstd, mustGetZstd } from './zstd.js';

type Compressor = (plain: Uint8Array, level?: number) => Uint8Array;

/** Kafka's default for compression.zstd.level. */
const ZSTD_LEVEL = 3;
/** ZSTD_c_compressionLevel, which Node 20 has no constant for. */
const ZSTD_LEVEL_PARAMETER = 100;
/** Java's block size. Larger blocks compress slightly better but need larger reader buffers. */
const XERIAL_BLOCK_BYTES = 32 * 1024;
/** Version 1, readable by version 1. */
const XERIAL_VERSIONS = Buffer.from([0, 0, 0, 1, 0, 0, 0, 1]);

/** By the codec's number in a batch's attributes. */
const COMPRESSORS: readonly (Compressor | null)[] = [
  null,
  (plain, level) => zlib.gzipSync(plain, { level }),
  compressSnappy,
  (plain) => compressFrameSync(asBuffer(plain)),
  compressZstd,
];

/** `level` applies to gzip and zstd; without it, each uses Kafka's default. */
export async function compress(
  codec: number,
  plain: Uint8Array,
  level?: number,
): Promise<Uint8Array> {
  await loadCodec(codec);
  return compressNow(codec, plain, level);
}

export async function loadBlockingCodecs(): Promise<BlockingCodecs> {
  await loadZstd();
  return { decompressBlocks, compress: compressNow };
}

function compressNow(codec: number, plain: Uint8Array, level?: number): Uint8Array {
  const compressor = COMPRESSORS[codec] ?? null;
  assert(compressor !== null, 'the codec has a compressor', { codec });
  return compressor(plain, level);
}

function compressSnappy(plain: Uint8Array): Buffer {
  const parts: Buffer[] = [XERIAL_MAGIC, XERIAL_VERSIONS];
  for (let at = 0; at < plain.length; at += XERIAL_BLOCK_BYTES) {
    const block = compressSync(asBuffer(plain.subarray(at, at + XERIAL_BLOCK_BYTES)));
    const length = Buffer.alloc(4);
    length.writeInt32BE(block.length);
    parts.push(length, block);
  }
  return Buffer.concat(parts);
}

function compressZstd(plain: Uint8Array, level = ZSTD_LEVEL): Uint8Array {
  // Node has it from 22.15 on.
  const { zstdCompressSync } = zlib as {
    zstdCompressSync?: (bytes: Uint8Array, options: object) => Buffer;
  };
  if (zstdCompressSync !== undefined) {
    return zstdCompressSync(plain, { params: { [ZSTD_LEVEL_PARAMETER]: level } });
  }
  return mustGetZstd().compress(plain, level);
}
