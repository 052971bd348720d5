/** The native batch check agrees with the TypeScript one that simulated disks use. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { Prng } from '#src/base/prng.js';
import type { DiskFile } from '#src/log/disk/disk.js';
import { NodeDisk } from '#src/log/disk/node-disk.js';
import type { BatchCheck, BatchReport } from '#src/native/batch-check.js';
import { tempDir } from '../../support/temp-dir.js';
import { checkBatchesInMemory } from '#src/testing/memory-batch-check.js';
import { MemoryDisk } from '#src/testing/memory-disk.js';
import { Bench, DIRECTORY } from '../support.js';

const SEGMENT = '00000000000000000000';
const SUFFIXES = ['log', 'index', 'timeindex'];
const directory = tempDir('batch-check');
const disk = new NodeDisk();

/** Batches in three epochs, one of them perhaps huge, with an index entry for nearly each. */
function segment(hugeBytes: number): Buffer[] {
  const memory = new MemoryDisk();
  const bench = new Bench(memory).open({ config: { indexIntervalBytes: 0 } });
  for (let i = 0; i < 40; i++) {
    if (i % 15 === 0) bench.startEpoch(1 + i / 15);
    const valueBytes = i === 20 ? hugeBytes : 1 + ((i * 37) % 300);
    bench.append({ records: 1 + (i % 3), valueBytes, timestamp: 5_000 + i * 7 });
  }
  bench.closeCleanly();
  return SUFFIXES.map((suffix) => memory.contents(`${DIRECTORY}/${SEGMENT}.${suffix}`));
}

function lookNatively(file: DiskFile, check: BatchCheck): Promise<BatchReport> {
  return new Promise((resolve, reject) => {
    disk.checkBatches(file, check, (error, report) => {
      if (report === null) reject(error);
      else resolve(report);
    });
  });
}

test('both checks agree on valid and corrupt files', async () => {
  const random = new Prng(7);
  // More than what is read at once, in a few of the runs.
  const [small, huge] = [segment(10), segment(300_000)];
  const seen = new Set<string>();
  for (let run = 0; run < 200; run++) {
    const memory = new MemoryDisk({ root: directory });
    const files = run % 20 === 0 ? huge : small;
    const victim = random.pick([0, 0, 0, 1, 2]);
    for (const [i, bytes] of files.entries()) {
      const suffix = SUFFIXES[i] as string;
      const copy = Buffer.from(bytes);
      const at = random.int(0, Math.min(copy.length, 3_000));
      const isHit = i === victim && run > 0;
      if (isHit) copy.writeUInt8(copy.readUInt8(at) ^ (1 << random.int(0, 8)), at);
      const kept = random.chance(0.9) ? copy : copy.subarray(0, random.int(0, copy.length));
      memory.createDurableFile(join(directory, `s.${suffix}`), kept);
      writeFileSync(join(directory, `s.${suffix}`), kept);
    }
    const path = join(directory, 's.log');
    const [own, real] = [memory.openFile(path, 'read'), disk.openFile(path, 'read')];
    const indexes = {
      offsetPath: join(directory, 's.index'),
      timePath: join(directory, 's.timeindex'),
    };
    const size = files[0]?.length ?? 0;
    let place = { end: 0, nextOffset: 0, offsetEntry: 0, timeEntry: 0 };
    for (let look = 0; look < 60; look++) {
      const { offsetEntry, timeEntry } = place;
      const check = {
        from: place.end,
        to: Math.min(size, place.end + random.int(1, 2_000) * (random.chance(0.2) ? 1_000 : 1)),
        baseOffset: place.nextOffset,
        untilOffset: random.chance(0.5) ? Number.MAX_SAFE_INTEGER : random.int(0, 80),
        segmentBase: 0,
        indexes: random.chance(0.9) ? { ...indexes, offsetEntry, timeEntry } : null,
      };
      const report = await lookNatively(real, check);
      assert.equal(report, checkBatchesInMemory(memory, own, check), `run ${run}, look ${look}`);
      const { damage, isOffsetIndexValid, isTimeIndexValid } = report;
      seen.add(String(damage)).add(`${isOffsetIndexValid} ${isTimeIndexValid}`);
      if (damage !== null && damage !== 'torn-tail') break;
      place = check.indexes === null ? { ...place, ...report, offsetEntry, timeEntry } : report;
    }
    disk.close(real);
  }
  for (const kind of ['null', 'torn-tail', 'bad-header', 'bad-crc', 'hole', 'false true']) {
    assert.ok(seen.has(kind), `${kind} was never met`);
  }
});

test('an unreadable file fails only its own check', async () => {
  const check = { from: 0, to: 100, baseOffset: 0, untilOffset: 9, segmentBase: 0, indexes: null };
  const error = await lookNatively({ fd: 999_999, path: '' }, check).catch((e: unknown) => e);
  assert.is((error as NodeJS.ErrnoException).code, 'EBADF');
});

test.after(() => disk.shutDown());

test.run();
