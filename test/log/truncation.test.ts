/** Truncated entries do not reappear after a power failure. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { Prng } from '#src/base/prng.js';
import { MemoryDisk } from '#src/testing/memory-disk.js';
import { Bench } from './support.js';

const MARKS = [
  { kind: 'log-start', logStartOffset: 0 },
  { kind: 'voters', voters: [{ nodeId: 1, directoryId: 'd1' }], wish: 1 },
] as const;

for (const words of MARKS) {
  test(`a ${words.kind} mark goes for good, with the batches behind it`, () => {
    const disk = new MemoryDisk();
    const bench = new Bench(disk).open();
    bench.startEpoch(1);
    bench.append();
    const at = bench.log.logEnd;
    bench.log.appendControlEntry({ ...words, epoch: 1, at });
    // Its epoch does not tell that there was a mark before it.
    bench.append();
    bench.log.syncTo(() => {});
    disk.drain();
    bench.log.truncateTo(at);
    bench.wal.flushNow();
    disk.crash('none', new Prng(1));
    bench.open({ isPageCacheLost: true });
    assert.equal(bench.log.logEnd, at);
    assert.is(bench.log.isRecovering, false);
  });
}

test.run();
