/**
 * Decodes zstd frames with one of two libraries, because Node 20 has no zstd. libzstd (WebAssembly)
 * is fast but decodes a frame only whole. fzstd streams, but moves its whole window after every
 * block. So large frames with a usual window are streamed, and all others are decoded whole.
 */
import { Decompress as ZstdStream } from 'fzstd';
import { asBuffer } from '../base/as-buffer.js';
import { assert } from '../base/assert.js';
import { SizeLimitError } from './size-limit.js';
import { type ZstdFrame, zstdBlocks, zstdFrames } from './zstd-frames.js';

/** The default limit of zstd's own streaming decoder, and so of consumers. */
const WINDOW_BYTES_MAX = 128 * 1024 * 1024;
/** Also the largest window of compression levels up to 19. */
const WHOLE_BYTES_MAX = 8 * 1024 * 1024;
/** Bounds the time that fzstd spends moving its window for one payload. */
const STREAMED_BLOCKS_MAX = 4_096;
/** How the library reports ZSTD_error_dstSize_tooSmall. */
const OUTPUT_FULL = /code -70$/;

type LibZstd = typeof import('@bokuweb/zstd-wasm');
let loading: Promise<LibZstd> | null = null;
let libzstd: LibZstd | null = null;

/** Initializes the library once: a second `init` resolves before it is ready. */
export function loadZstd(): Promise<LibZstd> {
  loading ??= import('@bokuweb/zstd-wasm').then(async ({ default: library }) => {
    await library.init();
    libzstd = library;
    return library;
  });
  return loading;
}

export function mustGetZstd(): LibZstd {
  assert(libzstd !== null, 'libzstd is loaded');
  return libzstd;
}

/** Streams every frame until {@link loadZstd} has finished. */
export function* decodeZstd(payload: Uint8Array, bytesMax: number): Generator<Uint8Array> {
  let blocks = 0;
  for (const frame of zstdFrames(asBuffer(payload))) {
    const { contentBytes, contentBytesMax, windowBytes } = frame;
    if ((contentBytes ?? 0) > bytesMax) throw new SizeLimitError(bytesMax);
    if (windowBytes > WINDOW_BYTES_MAX) throw new Error(`a window of ${windowBytes} bytes`);
    blocks += frame.blockCount;
    const isStreamed =
      Math.min(contentBytesMax, bytesMax) > WHOLE_BYTES_MAX &&
      windowBytes <= WHOLE_BYTES_MAX &&
      blocks <= STREAMED_BLOCKS_MAX;
    if (libzstd === null || isStreamed) yield* decodeBlocks(frame);
    else yield decodeWhole(libzstd, frame, bytesMax);
  }
}

function decodeWhole(library: LibZstd, frame: ZstdFrame, bytesMax: number): Uint8Array {
  const { bytes, contentBytesMax } = frame;
  try {
    return library.decompress(bytes, { defaultHeapSize: Math.min(contentBytesMax, bytesMax) });
  } catch (cause) {
    const isFull = contentBytesMax > bytesMax && OUTPUT_FULL.test((cause as Error).message);
    throw isFull ? new SizeLimitError(bytesMax) : new Error('invalid frame', { cause });
  }
}

function* decodeBlocks(frame: ZstdFrame): Generator<Uint8Array> {
  const decoded: Uint8Array[] = [];
  let plainBytes = 0;
  const stream = new ZstdStream((block) => {
    plainBytes += block.length;
    decoded.push(block);
  });
  let at = 0;
  for (const { end, isLast } of zstdBlocks(frame.bytes, frame.headerBytes)) {
    stream.push(frame.bytes.subarray(at, isLast ? undefined : end), isLast);
    at = end;
    yield* decoded.splice(0);
  }
  if (plainBytes !== (frame.contentBytes ?? plainBytes)) throw new Error('wrong content size');
}
