/** The challenge-response on a cluster secret, without sockets. */
import { createHmac } from 'node:crypto';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import {
  decodePreface,
  encodePreface,
  type Preface,
} from '#src/replication/transport/auth/auth-frames.js';
import { acceptHandshake, dialHandshake } from '#src/replication/transport/auth/handshake.js';
import { FRAME_AUTH_STEP } from '#src/replication/transport/peer-frame.js';

const ROUTE = { nodeId: 2, shard: 0, toNode: 1, toShard: 0, channel: undefined };
const PREFACE: Preface = { ...ROUTE, method: 'secret', nonce: new Uint8Array(32) };
const WRONG_SECRET = /different secret/;

function start(side: typeof dialHandshake, secrets = ['old'], preface = PREFACE, self = 1) {
  let last: Uint8Array = new Uint8Array();
  const steps = side({
    self,
    preface,
    secrets: secrets.map((secret) => Buffer.from(secret)),
    hosts: new Map(),
    send: (frame) => {
      last = frame.subarray(4);
    },
    startTls: () => assert.unreachable(),
  });
  steps.next(null);
  return { sent: () => last, receive: (frame: Uint8Array) => steps.next(frame).value };
}

function run(dialer = start(dialHandshake), acceptor = start(acceptHandshake)) {
  const challenge = acceptor.sent();
  dialer.receive(challenge);
  const key = acceptor.receive(dialer.sent());
  assert.instance(key, Uint8Array);
  assert.equal(dialer.receive(acceptor.sent()), key);
  return { key, challenge, dialerProof: dialer.sent(), acceptorProof: acceptor.sent() };
}

test('both sides agree on a fresh key if they have a secret in common', () => {
  assert.not.equal(run().key, run().key);
  for (const only of ['old', 'new']) {
    run(start(dialHandshake, ['old', 'new']), start(acceptHandshake, [only]));
    run(start(dialHandshake, [only]), start(acceptHandshake, ['old', 'new']));
  }
  assert.throws(() => run(start(dialHandshake, ['new'])), WRONG_SECRET);
  assert.throws(() => run(undefined, start(acceptHandshake, [])), WRONG_SECRET);
});

test('proofs have the documented format', () => {
  const { challenge, dialerProof, acceptorProof } = run();
  for (const [role, proof] of Object.entries({ dialer: dialerProof, acceptor: acceptorProof })) {
    const hmac = createHmac('sha256', 'old').update(`lograft-peer ${role}`);
    hmac.update(encodePreface(PREFACE)).update(challenge.subarray(1));
    assert.is(Buffer.from(proof).toString('hex'), `0c${hmac.digest('hex')}`);
  }
});

test('a proof is bound to both ends and the channel', () => {
  const ends = [{ nodeId: 3 }, { shard: 1 }, { toNode: 3 }, { toShard: 1 }];
  for (const change of [...ends, { channel: 'rpc' } as const]) {
    const dialer = start(dialHandshake, ['old'], { ...PREFACE, ...change });
    assert.throws(() => run(dialer), WRONG_SECRET);
  }
});

test('a recorded proof is refused in both directions', () => {
  const { challenge, dialerProof, acceptorProof } = run();
  assert.throws(() => start(acceptHandshake).receive(dialerProof), WRONG_SECRET);
  const dialer = start(dialHandshake, ['old'], { ...PREFACE, nonce: Buffer.alloc(32, 1) });
  dialer.receive(challenge);
  assert.throws(() => dialer.receive(acceptorProof), WRONG_SECRET);
});

test("a proof is refused when reflected to the dialer or to the dialer's own listener", () => {
  const dialer = start(dialHandshake);
  dialer.receive(run().challenge);
  assert.throws(() => dialer.receive(dialer.sent()), WRONG_SECRET);
  const ownListener = start(acceptHandshake, ['old'], PREFACE, 2);
  assert.throws(() => run(undefined, ownListener), /expects node 1/);
});

test('malformed frames are refused', () => {
  for (const length of [0, 1, 32, 34, 97]) {
    const frame = Buffer.alloc(length, FRAME_AUTH_STEP);
    assert.throws(() => start(acceptHandshake).receive(frame), /unexpected frame/);
    assert.throws(() => start(dialHandshake).receive(frame), /unexpected frame/);
  }
  const frame = encodePreface(PREFACE).subarray(4);
  assert.equal(decodePreface(frame), PREFACE);
  assert.is(decodePreface(frame.subarray(0, -1)), null);
  for (const at of [0, 1, 2, 3, 7, 11, 15]) {
    assert.is(decodePreface(Buffer.from(frame).fill(0x80, at, at + 1)), null);
  }
});

test.run();
