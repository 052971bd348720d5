/** A crash, a power cut and a full disk at every disk operation of a swap and of an install. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { Prng } from '#src/base/prng.js';
import { type Keep, MemoryDisk } from '#src/testing/memory-disk.js';
import { errnoError } from '#src/testing/memory-paths.js';
import { sync } from '../support.js';
import { CONFIG, PrefixBench } from './prefix-support.js';

const OPTIONS = { config: CONFIG, batches: { fileBytes: 16 << 10, filesMax: 2 } };
const ALLOCATING = ['openFile', 'writeAt', 'makeDirectory', 'rename'] as const;
const SYNCING = ['sync', 'syncNow', 'syncDirectory'] as const;
const CHANGING = [...ALLOCATING, ...SYNCING, 'truncate', 'unlink', 'removeTree'] as const;

const leader = PrefixBench.filled(20);
leader.compact(34, (offset) => offset % 6 === 2);
const stream = leader.stream(leader.log.prefix.export());
const reset = { to: leader.log.logStart, epochs: leader.log.epochs, voters: null };

const install = (bench: PrefixBench) => bench.log.resetTo(reset, bench.receive(stream));
const clean = (bench: PrefixBench) => bench.compact(34, (offset) => offset % 6 === 2);
const repair = (bench: PrefixBench) => assert.ok(bench.log.swapPrefix(bench.receive(stream)));
const compacted = () => PrefixBench.compacted(OPTIONS);
const SCENARIOS = [
  ['the first cleaning', () => PrefixBench.filled(20, OPTIONS), clean],
  ['a later cleaning', compacted, clean],
  ['a repair', compacted, repair],
  ['an install over a log', compacted, install],
  ['an install on a new replica', () => PrefixBench.filled(0, OPTIONS), install],
] as const;

/** Runs `work` while all operations after the first `count` fail. Returns whether any did. */
function failAfter(disk: MemoryDisk, count: number, code: string, work: () => void): boolean {
  const names = code === 'ENOSPC' ? ALLOCATING : CHANGING;
  let left = count;
  for (const name of names) {
    Reflect.set(disk, name, (...args: [string | { path: string }, unknown]) => {
      const path = typeof args[0] === 'string' ? args[0] : args[0].path;
      const isOpen = name === 'openFile' && args[1] !== 'create';
      const isPreallocated = code === 'ENOSPC' && path.includes('/wal/');
      if (!isOpen && !isPreallocated && --left < 0) throw errnoError(code, path);
      return Reflect.apply(MemoryDisk.prototype[name], disk, args);
    });
  }
  try {
    work();
    disk.drain();
  } catch (error) {
    if (left >= 0 || !/ENOSPC|EIO|no space left/.test(`${error}`)) throw error;
  }
  for (const name of names) Reflect.deleteProperty(disk, name);
  return left < 0;
}

function contentsOf(bench: PrefixBench): string {
  const { logStart, logStartOffset, logEnd, epochs, prefix } = bench.log;
  assert.is(prefix.damage, null);
  const batches = Buffer.concat(bench.read()).toString('base64');
  return JSON.stringify([logStart, logStartOffset, logEnd, epochs, `${prefix.state}`, batches]);
}

function restart(bench: PrefixBench, keep: Keep, seed: number): void {
  bench.disk.crash(keep, new Prng(seed));
  bench.open({ ...OPTIONS, isPageCacheLost: keep !== 'all' });
  assert.is(bench.folders().length, bench.log.prefix.endOffset === 0 ? 0 : 1);
}

for (const [name, setUp, change] of SCENARIOS) {
  const outcomes = (): string[] => {
    const bench = setUp();
    const before = contentsOf(bench);
    change(bench);
    return [before, contentsOf(bench)];
  };

  test(`${name} is atomic at every crash and power cut`, () => {
    const expected = outcomes();
    for (const keep of ['all', 'random'] as const) {
      for (let count = 0, isCut = true; isCut; count++) {
        const bench = setUp();
        isCut = failAfter(bench.disk, count, 'EIO', () => change(bench));
        restart(bench, keep, count);
        const outcome = expected.indexOf(contentsOf(bench));
        assert.ok(outcome >= (isCut ? 0 : 1), `${keep} at ${count}: ${bench.kinds()}`);
        assert.not(bench.log.isRecovering, `${keep} at ${count}: recovering, ${bench.kinds()}`);
      }
    }
  });

  test(`${name} loses nothing when the disk fills at any operation`, () => {
    const [before, after] = outcomes();
    for (let count = 0, isFull = true; isFull; count++) {
      const bench = setUp();
      isFull = failAfter(bench.disk, count, 'ENOSPC', () => change(bench));
      bench.disk.drain();
      // A reset that cannot create its first segment fails the log, and recovery completes it.
      if (change === install && bench.log.failure !== null) restart(bench, 'all', count);
      if (contentsOf(bench) === before) change(bench);
      sync(bench, bench.disk);
      assert.is(bench.folders().length, 1);
      restart(bench, 'none', count);
      assert.is(contentsOf(bench), after, `at ${count}`);
    }
  });
}

test.run();
