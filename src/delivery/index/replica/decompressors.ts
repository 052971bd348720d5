/** The codecs load native addons, so a thread imports each one when a batch first needs it. */
import type { BlockingCodecs } from '../../../records/batch-codecs.js';

const loaded = new Map<number, BlockingCodecs['decompressBlocks']>();

/** The caller repeats its step after {@link load}. */
export class CodecNotLoaded extends Error {
  readonly #codec: number;

  constructor(codec: number) {
    super(`codec ${codec} is not loaded`);
    this.#codec = codec;
  }

  async load(): Promise<void> {
    const { loadCodec, decompressBlocks } = await import('../../../pool/codecs.js');
    await loadCodec(this.#codec);
    loaded.set(this.#codec, decompressBlocks);
  }
}

/** Throws CodecNotLoaded. */
export function blocksOf(codec: number, payload: Uint8Array): Iterable<Uint8Array> {
  const decompress = loaded.get(codec);
  if (decompress === undefined) throw new CodecNotLoaded(codec);
  return decompress(codec, payload);
}
