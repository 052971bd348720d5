/** What the broker compresses itself; foreign clients read it in test/conformance. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { decompress } from '#src/pool/codecs.js';
import { compress } from '#src/pool/compressors.js';

const CODECS = [1, 2, 3, 4];

test('what was packed is unpacked, of any length', async () => {
  const long = Buffer.from(Array.from({ length: 200_000 }, (_, i) => (i * i) & 0xff));
  for (const plain of [Buffer.from('x'), Buffer.alloc(32 * 1024, 'abc'), long]) {
    for (const codec of CODECS) {
      const packed = await compress(codec, plain);
      assert.ok(Buffer.from(decompress(codec, packed)).equals(plain), `codec ${codec}`);
      assert.ok(packed.length < plain.length + 200, `codec ${codec}: ${packed.length} bytes`);
    }
  }
});

test('lz4: blocks that do not lean on each other, for Java refuses others', async () => {
  const packed = Buffer.from(await compress(3, Buffer.alloc(200_000, 'abc')));
  assert.is(packed.readUInt32LE(0), 0x184d2204);
  assert.is(packed.readUInt8(4) & 0x20, 0x20);
});

test('a higher level compresses better', async () => {
  const plain = Buffer.from(
    Array.from({ length: 9_000 }, (_, i) => `user-${(i * i) % 9_973}`).join(),
  );
  for (const [codec, low, high] of [
    [1, 1, 9],
    [4, -131_072, 1],
    [4, 1, 22],
  ] as const) {
    const [fast, small] = [await compress(codec, plain, low), await compress(codec, plain, high)];
    assert.ok(small.length < fast.length, `codec ${codec}: ${small.length}, ${fast.length}`);
    for (const bytes of [fast, small]) assert.ok(plain.equals(decompress(codec, bytes)));
  }
});

test.run();
