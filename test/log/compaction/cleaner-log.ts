/** A log of plain files for the cleaner's tests: builds jobs, and adopts their results. */
import { crc32c } from '#src/native/crc32c.js';
import type { CleanJob, CleanResult } from '#src/log/compaction/clean-job.js';
import { NEVER_CLEANED } from '#src/log/compaction/cleaner-state.js';
import { CleaningPass } from '#src/log/compaction/cleaning-pass.js';
import { type CleaningSource, readSource } from '#src/log/compaction/cleaning-plan.js';
import { writerOptions } from '#src/log/compaction/prefix-writer.js';
import type { Disk } from '#src/log/disk/disk.js';
import { DEFAULT_LOG_CONFIG } from '#src/log/log-config.js';
import { segmentPath } from '#src/log/segment/names.js';
import { decompress } from '#src/pool/codecs.js';
import { loadBlockingCodecs } from '#src/pool/compressors.js';
import {
  BATCH_HEADER_BYTES,
  type BatchInput,
  encodeBatch,
  nextOffsetOf,
  readBatchHeader,
  replaceBatchPayload,
  stampLeader,
} from '#src/records/batch.js';
import { iterateRecords } from '#src/records/records.js';
import { MemoryDisk } from '#src/testing/memory-disk.js';

const codecs = await loadBlockingCodecs();

export function batchOf(input: BatchInput, codec = 0): Buffer {
  const plain = encodeBatch(input, crc32c);
  if (codec === 0) return plain;
  const payload = codecs.compress(codec, plain.subarray(BATCH_HEADER_BYTES));
  return replaceBatchPayload(plain, codec, payload, crc32c);
}

/** Each record with the header fields that compaction must preserve. */
export function entriesOf(batch: Buffer) {
  const { crc, sizeBytes, recordCount, maxTimestamp, ...header } = readBatchHeader(batch, 0);
  const text = (bytes: Uint8Array | null) => bytes && Buffer.from(bytes).toString();
  return Array.from(iterateRecords(batch, 0, decompress), (record) => ({
    ...header,
    ...record,
    key: text(record.key),
    value: text(record.value),
    headers: record.headers.map(({ key, value }) => [key, text(value)]),
  }));
}

export class CleanerLog {
  sources: CleaningSource[] = [];
  state = NEVER_CLEANED;
  endOffset = 0;
  readonly #disk: Disk;
  readonly #folder: string;
  #generation = 0;

  constructor(disk: Disk = new MemoryDisk(), folder = '/data') {
    this.#disk = disk;
    this.#folder = folder;
  }

  /** Assigns offsets in place, and writes one segment. */
  append(...batches: Buffer[]): void {
    const baseOffset = this.endOffset;
    for (const batch of batches) {
      stampLeader(batch, 0, this.endOffset, 1);
      this.endOffset = nextOffsetOf(readBatchHeader(batch, 0));
    }
    const bytes = Buffer.concat(batches);
    const path = segmentPath(this.#folder, baseOffset, 'log');
    const file = this.#disk.openFile(path, 'create');
    this.#disk.writeAt(file, 0, bytes, 0, bytes.length);
    this.#disk.close(file);
    const range = { baseOffset, nextOffset: this.endOffset, sizeBytes: bytes.length };
    const epochs = [{ epoch: 1, start: { offset: 0, marks: 0 } }];
    this.sources.push({ ...range, path, maxTimestamp: 0, filePosition: 0, epochs });
  }

  job(overrides: Partial<CleanJob> = {}, endOffset = this.endOffset): CleanJob {
    const folder = `${this.#folder}/${++this.#generation}`;
    this.#disk.makeDirectory(folder);
    const output = writerOptions(folder, DEFAULT_LOG_CONFIG);
    const sources = this.sources.filter(({ baseOffset }) => baseOffset < endOffset);
    return {
      plan: { output, startOffset: 0, endOffset, sources },
      state: this.state,
      aborted: [],
      horizonOffset: endOffset,
      nowMs: 0,
      deleteRetentionMs: 100,
      keyMapBytesMax: 128_000_000,
      bytesPerSecondMax: Number.MAX_SAFE_INTEGER,
      ...overrides,
    };
  }

  clean(job = this.job()): CleanResult {
    const steps = new CleaningPass(this.#disk, job).run();
    for (;;) {
      const step = steps.next(codecs);
      if (step.done === true) return this.adopt(job, step.value);
    }
  }

  adopt({ plan }: CleanJob, result: CleanResult): CleanResult {
    const cleaned = result.segments.map((segment) => ({
      ...segment,
      path: segmentPath(plan.output.folder, segment.baseOffset, 'log'),
    }));
    this.sources.splice(0, plan.sources.length, ...cleaned);
    this.state = result.state;
    return result;
  }

  batches(): Buffer[] {
    const chunks = this.sources.flatMap((source) => [...readSource(this.#disk, source)]);
    const batches: Buffer[] = [];
    for (let rest = Buffer.concat(chunks); rest.length > 0; ) {
      const { sizeBytes } = readBatchHeader(rest, 0);
      batches.push(rest.subarray(0, sizeBytes));
      rest = rest.subarray(sizeBytes);
    }
    return batches;
  }

  offsets(): number[] {
    return this.batches().flatMap((batch) => entriesOf(batch).map(({ offset }) => offset));
  }
}
