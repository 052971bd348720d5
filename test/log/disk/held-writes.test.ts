/** Writes to a file under Disk.hold. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { Bench, PATH } from './write-bench.js';

test('a held file is written on release and does not delay other files', () => {
  const bench = new Bench();
  const { disk, inner } = bench;
  const file = disk.openFile(PATH, 'create');
  const other = disk.openFile('/data/b', 'create');
  bench.write(file, 'a', 0);
  const letGo = disk.hold(file, () => assert.unreachable('nobody waits, blocking'));
  assert.not(disk.isBehind, 'nothing waits yet');
  const heard: string[] = [];
  disk.whenWritten(file, () => heard.push('a'));
  assert.equal(heard, ['a']);
  bench.write(file, 'bc', 1);
  bench.write(other, 'now', 0);
  disk.whenWritten(file, (error) => heard.push(`bc ${error}`));
  inner.drain();
  assert.equal([bench.inFile, bench.read(file), heard], ['a', 'abc', ['a']]);
  assert.is(inner.contents('/data/b').toString(), 'now');
  assert.ok(disk.isBehind);
  assert.is(disk.writtenTo(file), 1);
  letGo(null);
  inner.drain();
  assert.equal([bench.inFile, heard], ['abc', ['a', 'bc null']]);
  assert.not(disk.isBehind);
  bench.write(file, 'd', 3);
  assert.is(bench.inFile, 'abcd');
});

test('a blocking call resolves the hold first', () => {
  const bench = new Bench();
  const { disk } = bench;
  const file = disk.openFile(PATH, 'create');
  let settled = 0;
  const letGo = disk.hold(file, () => {
    assert.is(bench.inFile, '');
    settled += 1;
  });
  bench.write(file, 'abc', 0);
  disk.truncate(file, 2);
  assert.equal([settled, bench.inFile], [1, 'ab']);
  letGo(null);
  disk.hold(file, () => {
    settled += 1;
  });
  bench.write(file, 'c', 2);
  disk.unlink(PATH);
  disk.finish();
  assert.is(settled, 2, 'also without a name');
});

test('releasing a hold with an error fails its writes', () => {
  const bench = new Bench();
  const { disk } = bench;
  const file = disk.openFile(PATH, 'create');
  const letGo = disk.hold(file, () => {});
  bench.write(file, 'abc', 0);
  let heard: unknown = null;
  disk.sync(file, (error) => {
    heard = error;
  });
  letGo(new Error('the log before it is gone'));
  assert.match(String(heard), /the log before it is gone/);
  assert.throws(() => bench.write(file, 'd', 3), /cannot be written/);
  assert.is(bench.inFile, '');
});

test.run();
