/** Fixtures: a log with a compacted prefix, and a cleaner that removes whole batches. */
import * as assert from 'uvu/assert';
import { readSource } from '#src/log/compaction/cleaning-plan.js';
import type { Cleaning } from '#src/log/compaction/compacted-prefix.js';
import type { PrefixExport } from '#src/log/compaction/prefix-transfer.js';
import { PrefixWriter } from '#src/log/compaction/prefix-writer.js';
import type { StagedPrefix } from '#src/log/compaction/staged-prefix.js';
import { readBatchHeader } from '#src/records/batch.js';
import { MemoryDisk } from '#src/testing/memory-disk.js';
import { Bench, DIRECTORY, type OpenOptions, sync } from '../support.js';

export const CONFIG = { segmentBytes: 500, indexIntervalBytes: 100 };

export function baseOf(batch: Buffer): number {
  return readBatchHeader(batch, 0).baseOffset;
}

function split(bytes: Buffer): Buffer[] {
  if (bytes.length === 0) return [];
  const { sizeBytes } = readBatchHeader(bytes, 0);
  return [bytes.subarray(0, sizeBytes), ...split(bytes.subarray(sizeBytes))];
}

export class PrefixBench extends Bench {
  declare readonly disk: MemoryDisk;

  /** Batches of two records, five to a segment, in a new epoch every eight. */
  static filled(batches: number, options: OpenOptions = {}, disk = new MemoryDisk()): PrefixBench {
    const bench = new PrefixBench(disk, DIRECTORY, 8 << 10).open({ config: CONFIG, ...options });
    for (let i = 0; i < batches; i++) {
      if (i % 8 === 0) bench.startEpoch(1 + i / 8);
      bench.append({ records: 2 });
    }
    sync(bench, disk);
    return bench;
  }

  /** Offsets 0 to 40. The prefix has every other batch below 24, which is inside a segment. */
  static compacted(options: OpenOptions = {}, disk = new MemoryDisk()): PrefixBench {
    const bench = PrefixBench.filled(20, options, disk);
    bench.compact(24, (offset) => offset % 4 === 2);
    return bench;
  }

  /** Runs an asynchronous call to its end, and throws its error. */
  finish<T>(start: (done: (error: Error | null, value?: T | null) => void) => void): T {
    const results: [Error | null, T][] = [];
    start((error, value) => results.push([error, value as T]));
    this.disk.drain();
    assert.is(results.length, 1);
    const [error, value] = results[0] as [Error | null, T];
    if (error !== null) throw error;
    return value;
  }

  begin(endOffset: number): Cleaning {
    return this.finish<Cleaning>((done) => this.log.beginCleaning(endOffset, done));
  }

  clean({ plan, staged }: Cleaning, isKept = (_baseOffset: number) => true): StagedPrefix {
    const writer = new PrefixWriter(this.disk, plan.output);
    try {
      for (const source of structuredClone(plan.sources)) {
        for (const batch of [...readSource(this.disk, source)].flatMap(split)) {
          if (isKept(baseOf(batch))) writer.append(batch);
        }
      }
      const state = Buffer.from(`state at ${plan.endOffset}`);
      const contents = { segments: writer.finish(), cleanedTo: plan.endOffset, state };
      this.finish((done) => staged.seal(contents, done));
      return staged;
    } catch (error) {
      writer.close();
      staged.abort();
      throw error;
    }
  }

  compact(endOffset: number, isKept: (baseOffset: number) => boolean): void {
    assert.ok(this.log.swapPrefix(this.clean(this.begin(endOffset), isKept)));
    this.disk.drain();
  }

  stream(exported: PrefixExport, chunkBytes = 333): Buffer {
    const bytes = Buffer.alloc(exported.sizeBytes);
    for (let at = 0; at < bytes.length; ) {
      const chunk = this.finish<Uint8Array>((done) => exported.read(at, chunkBytes, done));
      assert.ok(chunk.length > 0 && chunk.length <= chunkBytes);
      bytes.set(chunk, at);
      at += chunk.length;
    }
    exported.release();
    return bytes;
  }

  receive(stream: Buffer): StagedPrefix {
    const install = this.log.prefix.stageInstall();
    for (let at = 0; at < stream.length; at += 211) install.write(stream.subarray(at, at + 211));
    this.finish((done) => install.finish(done));
    return install.staged;
  }

  /** The batches that a consumer gets. */
  read(from = this.log.logStartOffset, end = this.log.logEnd.offset, maxBytes = 300): Buffer[] {
    const range = this.log.locate(from, maxBytes, end);
    if (range === null) return [];
    const batches = split(this.disk.readFd(range.fd, range.filePosition, range.length));
    assert.ok(range.length <= maxBytes || batches.length === 1);
    return [...batches, ...this.read(range.nextOffset, end, maxBytes)];
  }

  folders(): string[] {
    return this.disk.list(DIRECTORY).filter((name) => name.startsWith('compacted-'));
  }

  scrub(): void {
    this.log.scrub.restart();
    while (this.log.scrub.scan(1 << 20, (error) => assert.is(error, null))) this.disk.drain();
  }
}
