/**
 * The compression work that a partition needs for produce and compaction; src/pool does it.
 * Every batch passed here is whole and has a valid header and CRC.
 */
import type { RecordScan } from './record-scanner.js';

/** Limit on the decompressed records of one batch. */
export const PLAIN_BYTES_MAX = 256 * 1024 * 1024;

/** Codecs that run on the calling thread, numbered as in a batch's attributes. */
export type BlockingCodecs = {
  /** Throws LograftError for an invalid payload. Blocks stay valid. */
  decompressBlocks(codec: number, payload: Uint8Array): Iterable<Uint8Array>;
  compress(codec: number, plain: Uint8Array): Uint8Array;
};

export type CodecTask = {
  readonly batch: Uint8Array;
  /** The codec to recompress with, 0 for none; null only validates. */
  readonly targetCodec: number | null;
  /** The compression level for `targetCodec`, if not its default. */
  readonly level?: number | undefined;
};

export type CodecResult = {
  readonly scan: RecordScan;
  /** The recompressed records, if they were asked for and are valid. */
  readonly payload?: Uint8Array;
};

export type BatchCodecs = {
  /** Validates a compressed batch on this thread; null when that would take too long. */
  scanInline(batch: Uint8Array): RecordScan | null;
  /** Rejects only when the pool is overloaded or fails, never because of the batch. */
  run(task: CodecTask): Promise<CodecResult>;
};
