/**
 * Validates and recompresses the incoming batches of one thread. Small batches are validated
 * inline, which is cheaper than a round trip to a worker; all other work goes to the pool. Codec
 * libraries and workers load on first use.
 */
import { systemClock } from '../base/clock.js';
import type { BatchCodecs, CodecResult, CodecTask } from '../records/batch-codecs.js';
import { codecOf } from '../records/batch.js';
import type { RecordScan } from '../records/record-scanner.js';
import type { scanSmallBatch } from './batch-scan.js';
import { LazyPool } from './lazy-pool.js';

const WAITING_MAX = 4_096;
const THREADS_MAX = 2;
const INLINE_BATCH_BYTES_MAX = 64 * 1024;
/** LZ4 decodes several times faster than the others, and allocates nothing. */
const INLINE_LZ4_BYTES_MAX = 512 * 1024;
const LZ4 = 3;
/** Bounds the decompressed records, as a multiple of the limits above. */
const INLINE_EXPANSION_MAX = 4;
/** One request may hold thousands of small batches, so inline work gets a share of each period. */
const INLINE_MS_MAX = 25;
const PERIOD_MS = 50;

export class CodecPool implements BatchCodecs {
  readonly #pool = new LazyPool<CodecTask, CodecResult>({
    file: new URL('./codec-worker.js', import.meta.url),
    name: 'check',
    threadsMax: THREADS_MAX,
    waitingMax: WAITING_MAX,
  });
  /** By codec, once its decoder is loaded on this thread. */
  readonly #scanners = new Map<number, typeof scanSmallBatch>();
  #periodEndMs = 0;
  #inlineMs = 0;

  scanInline(batch: Uint8Array): RecordScan | null {
    const codec = codecOf(batch);
    const scanner = this.#scanners.get(codec);
    const bytesMax = codec === LZ4 ? INLINE_LZ4_BYTES_MAX : INLINE_BATCH_BYTES_MAX;
    if (scanner === undefined || batch.length > bytesMax) return null;
    const startMs = systemClock.monotonicMs();
    if (startMs >= this.#periodEndMs) {
      this.#periodEndMs = startMs + PERIOD_MS;
      this.#inlineMs = 0;
    }
    if (this.#inlineMs >= INLINE_MS_MAX) return null;
    const scan = scanner(batch, bytesMax * INLINE_EXPANSION_MAX);
    this.#inlineMs += systemClock.monotonicMs() - startMs;
    return scan;
  }

  async run(task: CodecTask): Promise<CodecResult> {
    const codec = codecOf(task.batch);
    if (task.targetCodec === null && !this.#scanners.has(codec)) {
      await (await import('./codecs.js')).loadCodec(codec);
      this.#scanners.set(codec, (await import('./batch-scan.js')).scanSmallBatch);
      const scan = this.scanInline(task.batch);
      if (scan !== null) return { scan };
    }
    return await this.#pool.run(task);
  }
}
