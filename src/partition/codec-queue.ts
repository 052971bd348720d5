/**
 * The batches of one partition that wait for validation or recompression on the pool. Batches leave
 * in the order of their arrival, including those that need no work, because idempotent producers
 * number them. Shard thread.
 */
import type { Clock } from '../base/clock.js';
import { copyBytes } from '../base/copy-bytes.js';
import { failStop } from '../base/fail-stop.js';
import { CODEC_QUEUE_BYTES_MAX, CODEC_QUEUE_MS_MAX } from '../base/limits.js';
import type { MonotonicMs } from '../base/units.js';
import { crc32c } from '../native/crc32c.js';
import type { BatchCodecs } from '../records/batch-codecs.js';
import { codecOf, replaceBatchPayload } from '../records/batch.js';
import type { RecordSummary } from '../records/record-scanner.js';
import { type Rejection, retriable } from './incoming-batch.js';

/** Few, so that a partition with expensive batches does not starve the others. */
const RUNNING_MAX = 4;
/** Charged for each batch on top of its size, which bounds the number of tiny ones. */
const ENTRY_BYTES = 4_096;

/** `summary` is null for an uncompressed batch that stays as it is. */
export type CheckedBatch = {
  readonly batch: Uint8Array;
  readonly summary: RecordSummary | null;
};

type Outcome = CheckedBatch | Rejection;

type Entry = {
  readonly batch: Uint8Array;
  readonly targetCodec: number | null;
  readonly level: number | undefined;
  readonly deadlineMs: MonotonicMs;
  readonly done: (outcome: Outcome) => void;
  outcome: Outcome | null;
  isStarted: boolean;
};

/** Shared by the partitions of a shard. */
export type CodecQueueContext = {
  readonly codecs: BatchCodecs;
  readonly clock: Clock;
  queuedBytes: number;
};

export class CodecQueue {
  readonly #context: CodecQueueContext;
  readonly #entries: Entry[] = [];

  constructor(context: CodecQueueContext) {
    this.#context = context;
  }

  get isEmpty(): boolean {
    return this.#entries.length === 0;
  }

  /**
   * Takes a batch with a valid header and CRC, and copies it if it has to wait. `done` runs once,
   * possibly before this returns.
   */
  add(
    bytes: Uint8Array,
    targetCodec: number | null,
    done: (outcome: Outcome) => void,
    level?: number,
  ): void {
    const context = this.#context;
    // An empty queue takes any batch, so that every partition makes progress.
    if (!this.isEmpty && context.queuedBytes + bytes.length > CODEC_QUEUE_BYTES_MAX) {
      return done(
        retriable(`over ${CODEC_QUEUE_BYTES_MAX} bytes wait for the compression workers`),
      );
    }
    const batch = this.isEmpty ? bytes : copyBytes(bytes);
    const outcome = targetCodec === null ? this.#checkInline(batch) : null;
    if (outcome !== null && this.isEmpty) return done(outcome);
    context.queuedBytes += batch.length + ENTRY_BYTES;
    this.#entries.push({
      batch: batch === bytes ? copyBytes(bytes) : batch,
      targetCodec,
      level,
      deadlineMs: context.clock.monotonicMs() + CODEC_QUEUE_MS_MAX,
      done,
      outcome,
      isStarted: outcome !== null,
    });
    this.#startNext();
  }

  #checkInline(batch: Uint8Array): Outcome | null {
    if (codecOf(batch) === 0) return { batch, summary: null };
    const scan = this.#context.codecs.scanInline(batch);
    return scan === null || 'error' in scan ? scan : { batch, summary: scan };
  }

  /** Only the front of the queue runs, which also bounds the recompressed output that waits. */
  #startNext(): void {
    for (const entry of this.#entries.slice(0, RUNNING_MAX)) {
      if (entry.isStarted) continue;
      entry.isStarted = true;
      void this.#run(entry)
        .then((outcome) => {
          entry.outcome = outcome;
          this.#release();
        })
        .catch(failStop);
    }
  }

  async #run({ batch, targetCodec, level, deadlineMs }: Entry): Promise<Outcome> {
    const { codecs, clock } = this.#context;
    if (clock.monotonicMs() > deadlineMs) {
      return retriable(
        `the batch waited over ${CODEC_QUEUE_MS_MAX} ms for the compression workers`,
      );
    }
    try {
      const { scan, payload } = await codecs.run({ batch, targetCodec, level });
      if ('error' in scan) return scan;
      if (targetCodec === null || payload === undefined) return { batch, summary: scan };
      return { batch: replaceBatchPayload(batch, targetCodec, payload, crc32c), summary: scan };
    } catch (error) {
      return retriable((error as Error).message);
    }
  }

  #release(): void {
    for (let first = this.#entries[0]; first?.outcome != null; first = this.#entries[0]) {
      this.#entries.shift();
      this.#context.queuedBytes -= first.batch.length + ENTRY_BYTES;
      first.done(first.outcome);
    }
    this.#startNext();
  }
}
