/** Which files of a shard stay open, and for how long. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { FileCache } from '#src/log/disk/file-cache.js';
import { MemoryDisk } from '#src/testing/memory-disk.js';

const PATH = '/data/a';

function cacheOf(): { disk: MemoryDisk; files: FileCache } {
  const disk = new MemoryDisk();
  disk.makeDirectory('/data');
  disk.close(disk.openFile(PATH, 'create'));
  return { disk, files: new FileCache(disk) };
}

test('a forgotten file stays open until the end of the iteration', () => {
  const { disk, files } = cacheOf();
  const file = files.open(PATH);
  disk.writeAt(file, 0, Buffer.from('old'), 0, 3);
  files.forget(PATH);
  disk.unlink(PATH);
  disk.close(disk.openFile(PATH, 'create'));
  assert.is.not(files.open(PATH).fd, file.fd);
  const bytes = Buffer.alloc(3);
  disk.readAt(file, 0, bytes, 0, 3);
  assert.is(bytes.toString(), 'old');
  files.beginTurn();
  assert.is(disk.openFiles, 1);
  assert.throws(() => disk.readAt(file, 0, bytes, 0, 3), /EBADF/);
});

test('a forgotten file that is being synced is closed after that', () => {
  const { disk, files } = cacheOf();
  files.open(PATH);
  const letGo = files.hold(PATH);
  files.forget(PATH);
  files.beginTurn();
  assert.is(disk.openFiles, 1);
  letGo();
  assert.is(disk.openFiles, 0);
});

test('unlinks are rate-limited, unless the paths are about to be reused', () => {
  const { disk, files } = cacheOf();
  const paths = Array.from({ length: 20 }, (_, i) => `/data/${i}`);
  for (const path of paths) disk.close(disk.openFile(path, 'create'));
  files.beginTurn();
  for (const path of [...paths, '/data/never-made']) files.remove(path);
  assert.is(disk.list('/data').length, 21);
  files.beginTurn();
  const left = disk.list('/data').length;
  assert.ok(left > 1 && left < 21, `${left} are left`);
  files.removeUnder('/data');
  assert.equal(disk.list('/data'), ['a']);
  files.beginTurn();
  assert.is(disk.openFiles, 0);
});

test('closing a directory cancels its pending unlinks', () => {
  const { disk, files } = cacheOf();
  files.beginTurn();
  files.remove(PATH);
  files.closeUnder('/data');
  files.beginTurn();
  assert.equal(disk.list('/data'), ['a']);
});

test.run();
