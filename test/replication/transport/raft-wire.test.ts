/** Raft messages round-trip, and malformed input decodes to null. */
import {
  acceptHello,
  decodeFrame,
  encodeFrame,
  encodeGreeting,
  FRAME_HELLO,
  FRAME_TURN,
  refusalOf,
} from '#src/replication/transport/peer-frame.js';
import fc from 'fast-check';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { GREETING, raftMessages } from '../raft-values.js';
import { bytesOf, messageIn, messageOf, valuesOf } from './wire-values.js';

test('every message round-trips', () => {
  const property = fc.property(raftMessages, (message) => {
    assert.equal(messageIn(bytesOf(message)), message);
    // As builds say it that leave all of it to the library.
    assert.equal(messageOf(valuesOf(message)), message);
  });
  fc.assert(property, { numRuns: 3_000, seed: 1 });
});

test('malformed messages decode to null', () => {
  const property = fc.property(raftMessages, fc.nat(30), fc.anything(), (message, at, foreign) => {
    const values = valuesOf(message);
    values.splice(at % (values.length + 1), 1, foreign);
    // Whatever comes out is a whole message or nothing; it never throws.
    const decoded = messageOf(values);
    assert.ok(decoded === null || typeof decoded.type === 'string');
    assert.is(messageOf([...values, 0, 0]), null);
  });
  fc.assert(property, { numRuns: 3_000, seed: 2 });
  for (const garbage of [null, 7, 'x', [], [99, 1], [0], { length: 3 }]) {
    assert.is(messageOf(garbage), null);
  }
});

test('a count without values is refused and allocates nothing', () => {
  const append = [4, 1, 0, -1, 0, 0, 0, 0, 0, Number.MAX_SAFE_INTEGER];
  assert.is(messageOf(append), null);
});

test('frames: garbage and lying header lengths become null', () => {
  const frame = encodeFrame(FRAME_TURN, [['topic', 0, [9, 1]]]);
  const body = frame.subarray(4);
  assert.is(decodeFrame(body, 0, body.length)?.kind, FRAME_TURN);
  const property = fc.property(fc.uint8Array({ maxLength: 64 }), (bytes) => {
    decodeFrame(bytes, 0, bytes.length);
  });
  fc.assert(property, { numRuns: 2_000, seed: 3 });
  for (const length of [-1, 2 ** 31 - 1, body.length]) {
    const lying = Buffer.from(body);
    lying.writeInt32BE(length, 1);
    assert.is(decodeFrame(lying, 0, lying.length), null);
  }
});

test('a hello names both ends, and is refused with a reason', () => {
  const self = { ...GREETING, nodeId: 1, directoryId: 'd1' };
  const frame = encodeGreeting(GREETING).subarray(4);
  assert.equal(acceptHello(frame, 0, frame.length), GREETING);
  assert.is(refusalOf(GREETING, self), null);
  assert.is(refusalOf({ ...GREETING, clusterId: null }, self), null);
  assert.is(refusalOf({ ...GREETING, clusterId: 'other' }, self), 'other-cluster');
  assert.is(refusalOf({ ...GREETING, toNode: 3 }, self), 'other-node');
  assert.is(refusalOf({ ...GREETING, nodeId: 1 }, self), 'same-node');
  assert.is(refusalOf({ ...GREETING, toShard: 5 }, self), 'no-such-shard');
  assert.is(refusalOf({ ...GREETING, toShard: -1 }, self), 'no-such-shard');
  const http = Buffer.from('GET / HTTP/1.1\r\n\r\n');
  assert.is(acceptHello(http, 0, http.length), 'not-a-peer');
});

test('the hello is compatible with single-version builds', () => {
  const frame = encodeGreeting(GREETING).subarray(4);
  const fields = decodeFrame(frame, 0, frame.length)?.value as Record<string, unknown>;
  assert.is(fields['version'], 3, 'all that a build of version 3 looks at');
  const { versionMax: _unknown, ...older } = fields;
  const hello = encodeFrame(FRAME_HELLO, older).subarray(4);
  const versions = { lowest: 3, highest: 3 };
  assert.equal(acceptHello(hello, 0, hello.length), { ...GREETING, versions });
  const newer = encodeFrame(FRAME_HELLO, { protocol: older['protocol'], version: 99 });
  assert.is(acceptHello(newer.subarray(4), 0, newer.length - 4), 'other-version');
});

test.run();
