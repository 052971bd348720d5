/** What foreign producers compress is read back in test/conformance; here come the liars. */
import { gzipSync } from 'node:zlib';
import { compressFrameSync } from 'lz4-napi';
import { compressSync as snappyBlock } from 'snappy';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { crc32c } from '#src/native/crc32c.js';
import { scanSmallBatch } from '#src/pool/batch-scan.js';
import { decompress, decompressBlocks, decompressChunks, isOversized } from '#src/pool/codecs.js';
import { compress } from '#src/pool/compressors.js';
import { BATCH_HEADER_BYTES, encodeBatch, replaceBatchPayload } from '#src/records/batch.js';

const [GZIP, SNAPPY, LZ4, ZSTD] = [1, 2, 3, 4];
const XERIAL = [0x82, 0x53, 0x4e, 0x41, 0x50, 0x50, 0x59, 0, 0, 0, 0, 1, 0, 0, 0, 1];

function refuses(codec: number, bytes: Uint8Array, message: RegExp): void {
  assert.throws(
    () => decompress(codec, bytes),
    (error: { code?: string; message: string }) =>
      error.code === 'CORRUPT' && message.test(error.message),
  );
}

test('snappy: one raw block, or blocks in the frame that Java writes', () => {
  const [first, second] = [snappyBlock('first, '), snappyBlock('second')];
  const block = (bytes: Buffer): Buffer => {
    const length = Buffer.alloc(4);
    length.writeInt32BE(bytes.length);
    return Buffer.concat([length, bytes]);
  };
  assert.is(decompress(SNAPPY, first).toString(), 'first, ');
  const framed = Buffer.concat([Buffer.from(XERIAL), block(first), block(second)]);
  assert.is(decompress(SNAPPY, framed).toString(), 'first, second');
});

test('what claims to unfold into more than 256 MiB is refused', () => {
  // A raw block begins with its plain length as a varint.
  refuses(SNAPPY, Buffer.from([0xff, 0xff, 0xff, 0xff, 0x0f, 0, 0]), /declares 4294967295 bytes/);
  const zeros = Buffer.alloc(260 << 20);
  refuses(GZIP, gzipSync(zeros, { level: 1 }), /larger than|268435456/);
});

test('garbage of any length is corrupt, with the name of the codec', () => {
  const garbage = Buffer.from('this is no compressed block at all');
  for (const [codec, name] of [
    [GZIP, /gzip/],
    [SNAPPY, /snappy/],
    [LZ4, /lz4/],
    [ZSTD, /zstd/],
  ] as const) {
    for (const length of [1, 15, garbage.length]) refuses(codec, garbage.subarray(0, length), name);
  }
  refuses(SNAPPY, Buffer.from([...XERIAL, 0x7f, 0xff, 0xff, 0xff]), /block of 2147483647 bytes/);
  refuses(SNAPPY, Buffer.from([...XERIAL, 0, 0]), /snappy/);
});

test('zstd: a window or a content size that no producer needs is refused, in any frame', () => {
  const magic = Buffer.from('28b52ffd', 'hex');
  const block = Buffer.from('090000' + '41', 'hex');
  // One raw block "A": content size in one byte, or a window byte of exponent 0.
  const single = Buffer.concat([magic, Buffer.from('2001', 'hex'), block]);
  const windowed = Buffer.concat([magic, Buffer.from('0000', 'hex'), block]);
  assert.is(decompress(ZSTD, Buffer.concat([single, windowed])).toString(), 'AA');
  for (const header of ['00a8', 'a000000040', 'e0000000000100000000']) {
    const lying = Buffer.concat([magic, Buffer.from(header, 'hex'), block]);
    refuses(ZSTD, lying, /zstd/);
    refuses(ZSTD, Buffer.concat([single, lying]), /zstd/);
  }
});

test('a codec that Kafka does not define is named', () => {
  assert.throws(() => decompress(7, Buffer.alloc(1)), /codec 7/);
});

const FORMATS: readonly [string, number, (plain: Buffer) => Promise<Uint8Array> | Uint8Array][] = [
  ['gzip', GZIP, (plain) => compress(GZIP, plain)],
  ['xerial snappy', SNAPPY, (plain) => compress(SNAPPY, plain)],
  ['raw snappy', SNAPPY, (plain) => snappyBlock(plain)],
  ['lz4', LZ4, (plain) => compress(LZ4, plain)],
  ['lz4 with checksums', LZ4, lz4WithChecksums],
  ['zstd', ZSTD, (plain) => compress(ZSTD, plain)],
];

function lz4WithChecksums(plain: Buffer): Buffer {
  return compressFrameSync(plain, { blockChecksums: true, contentChecksum: true });
}

for (const [name, codec, encode] of FORMATS) {
  test(`${name}: chunks are bounded and add up to the input; limits are exact`, async () => {
    const text = Array.from({ length: 5_000 }, (_, i) => i * i).join();
    for (const length of [2, 15, 16, 23, 70_001, (9 << 20) + 7]) {
      const plain = Buffer.alloc(length, text);
      const payload = await encode(plain);
      const chunks: Uint8Array[] = [];
      for await (const chunk of decompressChunks(codec, payload)) chunks.push(chunk);
      assert.ok(chunks.every((chunk) => chunk.length <= 128 << 10));
      assert.ok(plain.equals(Buffer.concat(chunks)), `${length} bytes`);
      assert.is(decompress(codec, payload, length).length, length);
      assert.throws(() => decompress(codec, payload, length - 1), isOversized);
      refuses(codec, payload.subarray(0, -1), /cannot be decompressed/);
    }
  });
}

test('lz4: every changed byte of a frame with checksums is detected', () => {
  const frame = lz4WithChecksums(Buffer.alloc(100, 'abc'));
  for (let at = 0; at < frame.length; at++) {
    refuses(
      LZ4,
      frame.map((byte, i) => (i === at ? byte ^ 1 : byte)),
      /lz4/,
    );
  }
});

/** A frame of 64 KiB blocks at most, which may refer to earlier ones if `isLinked`. */
function lz4Frame(blocks: readonly Buffer[], isLinked: boolean): Buffer {
  const header = Buffer.from(isLinked ? '04224d184040c0' : '04224d18604082', 'hex');
  const prefixed = [...blocks, Buffer.alloc(0)].flatMap((block) => {
    const length = Buffer.alloc(4);
    length.writeUInt32LE(block.length);
    return [length, block];
  });
  return Buffer.concat([header, ...prefixed]);
}

/** A block of fewer than 15 literals. */
function lz4Literals(bytes: Uint8Array): Buffer {
  return Buffer.of(bytes.length << 4, ...bytes);
}

test('lz4: linked blocks refer only to their own frame, also when frames interleave', () => {
  // Copies 6 bytes from 3 back, then the literal "!".
  const match = Buffer.from('0203001021', 'hex');
  const blocksOf = (text: string) => [lz4Literals(Buffer.from(text)), match];
  const readers = ['abc', 'xyz'].map((text) =>
    decompressBlocks(LZ4, lz4Frame(blocksOf(text), true)),
  );
  const blocks = [...readers, ...readers].map((reader) => reader.next().value);
  assert.equal(blocks.map(String), ['abc', 'xyz', 'abcabc!', 'xyzxyz!']);
  refuses(LZ4, lz4Frame(blocksOf('abc'), false), /block is invalid/);
  refuses(LZ4, lz4Frame(blocksOf('ab'), true), /block is invalid/);
});

test('lz4: records are validated across blocks that reuse one buffer', () => {
  const records = [1_000, 9_000_000, 5].map((timestamp) => ({
    timestamp,
    key: null,
    value: Buffer.alloc(200, 'v'),
  }));
  const batch = encodeBatch({ records }, crc32c);
  const plain = batch.subarray(BATCH_HEADER_BYTES);
  // One byte per block splits every varint.
  const blocks = Array.from(plain, (byte) => lz4Literals(Buffer.of(byte)));
  const compressed = replaceBatchPayload(batch, LZ4, lz4Frame(blocks, false), crc32c);
  assert.equal(scanSmallBatch(compressed, plain.length), {
    minTimestamp: 5,
    maxTimestamp: 9_000_000,
    keylessCount: 3,
  });
  assert.is(scanSmallBatch(compressed, plain.length - 1), null);
});

test('zstd: a frame without a content size is streamed up to the limit', async () => {
  // A window of 128 KiB, then run-length blocks of 128 KiB each.
  const frame = Buffer.from(`28b52ffd0038${'02001000'.repeat(3_000)}03001000`, 'hex');
  let plainBytes = 0;
  const readAll = async (): Promise<void> => {
    for await (const chunk of decompressChunks(ZSTD, frame)) plainBytes += chunk.length;
  };
  assert.is(await readAll().catch(isOversized), true);
  assert.is(plainBytes, 256 << 20);
  assert.throws(() => decompress(ZSTD, frame, 1 << 20), isOversized);
});

test.run();
