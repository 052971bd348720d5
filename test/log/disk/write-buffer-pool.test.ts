/** Reuse of the pooled blocks that hold buffered writes. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { WriteBufferPool, type PooledCopy } from '#src/log/disk/write-buffer-pool.js';

const KIB = 1 << 10;
const textOf = ({ bytes }: PooledCopy): string => bytes.toString('latin1', 0, 4);

test('a copy is unchanged until it is released', () => {
  const waiting = new WriteBufferPool();
  const copies: { readonly copy: PooledCopy; readonly text: string }[] = [];
  const source = Buffer.alloc(100 * KIB);
  for (let i = 0; i < 500; i++) {
    const text = String(1000 + i);
    source.write(text, 10, 'latin1');
    copies.push({ copy: waiting.copy(source.subarray(10, ((i * 7) % 90) * KIB + 14)), text });
    if (i % 3 > 0) waiting.release((copies.shift() as (typeof copies)[0]).copy);
    for (const { copy, text: expected } of copies) assert.is(textOf(copy), expected);
  }
});

test('blocks are reused', () => {
  const waiting = new WriteBufferPool();
  const blocks = new Set<ArrayBufferLike>();
  const source = Buffer.alloc(64 * KIB, 'x');
  const held: PooledCopy[] = [];
  for (let i = 0; i < 2_000; i++) {
    const copy = waiting.copy(source);
    blocks.add(copy.bytes.buffer);
    held.push(copy);
    if (held.length > 100) waiting.release(held.shift() as PooledCopy);
  }
  assert.ok(blocks.size <= 6, `${blocks.size} blocks for 6.4 MB at a time`);
});

test('a write larger than a block is buffered too', () => {
  const waiting = new WriteBufferPool();
  const small = waiting.copy(Buffer.from('smal'));
  const large = waiting.copy(Buffer.alloc(5_000 * KIB, 'large'));
  assert.is(large.bytes.length, 5_000 * KIB);
  const next = waiting.copy(Buffer.from('next'));
  assert.is(next.bytes.buffer, small.bytes.buffer);
  assert.equal([small, large, next].map(textOf), ['smal', 'larg', 'next']);
});

test.run();
