/** The fixed layouts: their bytes, their limits, and the peer versions that get them. */
import fc from 'fast-check';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import type { RaftMessage } from '#src/raft/messages.js';
import { fixedBytes, readFixed, writeFixed } from '#src/replication/transport/fixed-messages.js';
import { ReceivedAliases } from '#src/replication/transport/partition-aliases.js';
import { readTurn } from '#src/replication/transport/peer-turn.js';
import { TurnWriter } from '#src/replication/transport/turn-writer.js';
import { FROM, GREETING, TO } from '../raft-values.js';

const GROUP = { topicId: 't', partition: 0 };

function messagesOf(numbers: readonly number[]): RaftMessage[] {
  const [term = 0, round = 0, a = 0, b = 0, c = 0, d = 0, offset = 0, epoch = 0] = numbers;
  const [first, second] = [
    { offset: a, marks: b },
    { offset: c, marks: d },
  ];
  const head = { from: FROM, to: TO, term, round };
  const ack = { ...head, match: first, received: second, forgetful: 0, rejection: null };
  const to = { offset, marks: b };
  const slices = [{ kind: 'batches', from: first, to, epoch, byteLength: 9 }] as const;
  const append = { prevEpoch: epoch, prevPosition: first, commit: second, remembered: 0, slices };
  return [
    { type: 'append', ...head, ...append },
    { type: 'appended', ...ack, ...(offset > 0 && { cleanedOffset: offset }) },
  ];
}

function encode(message: RaftMessage): Buffer {
  const bytes = Buffer.alloc(fixedBytes(message));
  writeFixed(bytes, 0, 0x1234, message);
  return bytes;
}

/** Sends the messages after one that assigns the alias. */
function transmit(messages: RaftMessage[], writeVersion: number, readVersion = writeVersion) {
  const out = new TurnWriter();
  out.raft(GROUP, { type: 'timeout-now', from: FROM, to: TO, term: 1 }, writeVersion);
  for (const message of messages) out.raft(GROUP, message, writeVersion);
  const bytes = Buffer.concat([out.end(9), Buffer.alloc(9)]);
  const received: RaftMessage[] = [];
  const [peer, self] = [
    { ...GREETING, ...FROM },
    { ...GREETING, ...TO },
  ];
  const fault = readTurn(
    { bytes, start: 4, length: bytes.length - 4 },
    { peer, self, version: readVersion, aliases: new ReceivedAliases() },
    { onMessage: (_group, message) => received.push(message) },
    () => true,
  );
  return fault ?? received.slice(1);
}

const SAMPLES = messagesOf([1, 2, 3, 4, 5, 6, 7, 8]);

test('the layouts are pinned', () => {
  const common = '1234 00000001 00000002 0000000000000003 00000004 0000000000000005 00000006';
  const expected = [
    `00 ${common} 0000000000000007 00000008 00000009`,
    `01 ${common} 0000000000000007`,
  ];
  assert.equal(
    SAMPLES.map((message) => encode(message).toString('hex')),
    expected.map((text) => text.replaceAll(' ', '')),
  );
});

test('numbers of any size arrive unchanged, in whichever encoding fits them', () => {
  const edges = fc.constantFrom(2 ** 31, 2 ** 32 - 1, 2 ** 32, Number.MAX_SAFE_INTEGER);
  const number = fc.oneof({ weight: 4, arbitrary: fc.nat(300) }, edges);
  const property = fc.property(fc.array(number, { minLength: 8, maxLength: 8 }), (numbers) => {
    const messages = messagesOf(numbers);
    assert.equal(transmit(messages, 6), messages);
  });
  fc.assert(property, { numRuns: 1_000, seed: 1 });
});

test('only peers from version 6 on get them', () => {
  assert.equal(transmit(SAMPLES, 5), SAMPLES);
  assert.is(transmit(SAMPLES, 6, 5), 'malformed message');
});

test('a wrong kind, length or offset is malformed', () => {
  for (const bytes of SAMPLES.map(encode)) {
    assert.ok(readFixed(bytes, 0, bytes.length, FROM, TO));
    assert.is(readFixed(bytes, 0, bytes.length - 1, FROM, TO), null);
    for (const at of [0, 11, 23, 35]) {
      for (const byte of [0x7f, 0xff]) {
        const changed = Buffer.from(bytes).fill(byte, at, at + 1);
        assert.is(readFixed(changed, 0, changed.length, FROM, TO), null);
      }
    }
  }
});

test.run();
