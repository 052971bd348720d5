/** SipHash against digests from OpenSSL's SIPHASH with c-rounds:1, d-rounds:3 and size:16. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { sipHash128 } from '#src/base/siphash.js';

const SECRET = Int32Array.of(0x03020100, 0x07060504, 0x0b0a0908, 0x0f0e0d0c);
/** By the length of the input ff fe fd … */
const DIGESTS = new Map([
  [0, 'e77ebcb22788a5befd62db6add303001'],
  [3, '2da1203d659f233a1ad514b816e76fc5'],
  [7, 'e7d3fa8119e385d4a14a43f91bdb61b1'],
  [8, '75872e488c9ba3f564848b38971391d4'],
  [15, '080d912c517eb2b606e940113e491ba2'],
  [16, 'b684a612d3afc51b9276a9637fe52084'],
  [300, '909032e28e311dec91a0b95b561f26d8'],
]);

test('digests match OpenSSL, and ignore the bytes around the input', () => {
  const bytes = Uint8Array.from({ length: 400 }, (_, i) => 260 - i);
  const digest = new Int32Array(4);
  for (const [length, expected] of DIGESTS) {
    sipHash128(SECRET, bytes, 5, 5 + length, digest);
    assert.is(Buffer.from(digest.buffer).toString('hex'), expected);
  }
});

test.run();
