/** The cache of names never changes a result. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { decodeName } from '#src/base/decode-name.js';

test('every two bytes decode as in Node, whatever shares their slot', () => {
  const bytes = Buffer.alloc(4, 'x');
  for (let pair = 0; pair <= 0xffff; pair++) {
    bytes.writeUInt16BE(pair, 1);
    for (const end of [3, 3, 2, 1])
      assert.is(decodeName(bytes, 1, end), bytes.toString('utf8', 1, end));
  }
  assert.is(decodeName(Buffer.from('é'.repeat(100)), 2, 200), 'é'.repeat(99));
});

test.run();
