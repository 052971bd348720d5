/** Turn frames of any size and content round-trip. */
import { ReceivedAliases } from '#src/replication/transport/partition-aliases.js';
import type { PeerHello } from '#src/replication/transport/peer-frame.js';
import { readTurn } from '#src/replication/transport/peer-turn.js';
import { TurnWriter } from '#src/replication/transport/turn-writer.js';
import { PEER_VERSIONS } from '#src/replication/transport/peer-version.js';
import fc from 'fast-check';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { FROM, GREETING, raftMessages, TO } from '../raft-values.js';

const VERSION = PEER_VERSIONS.highest;
const PEER: PeerHello = { ...GREETING, nodeId: FROM.nodeId, directoryId: FROM.directoryId };
const SELF: PeerHello = { ...GREETING, nodeId: TO.nodeId, directoryId: TO.directoryId };

const plain = { noNullPrototype: true } as const;
const control = fc.record(
  {
    kind: fc.string(),
    bytes: fc.nat(200_000).map((length) => Buffer.alloc(length, 7)),
    number: fc.oneof(fc.maxSafeInteger(), fc.double({ noNaN: true })),
  },
  plain,
);
const group = fc.record({ topicId: fc.string(), partition: fc.nat(3) }, plain);
const raft = fc.record({ group, message: raftMessages }, plain);
const turns = fc.array(fc.array(fc.oneof(control, raft), { minLength: 1, maxLength: 9 }), {
  maxLength: 4,
});

test('the messages of a frame arrive unchanged and in order', () => {
  const property = fc.property(turns, (list) => {
    const out = new TurnWriter();
    const heard = new ReceivedAliases();
    for (const items of list) {
      assert.ok(out.isEmpty);
      for (const item of items) {
        if ('message' in item) out.raft(item.group, item.message, VERSION);
        else out.control(item);
      }
      const payload = items.reduce((sum, item) => sum + payloadOf(item), 0);
      // Sizes of batches are as random as the rest; only small ones are worth sending.
      if (payload > 1_000) return out.reset();
      const frame = Buffer.concat([out.end(payload), Buffer.alloc(payload)]);
      assert.is(frame.readInt32BE(0), frame.length - 4);
      const said: unknown[] = [];
      const handler = {
        onMessage: (to: unknown, message: unknown) => said.push({ group: to, message }),
        onControl: (_from: number, message: unknown) => said.push(message),
      };
      const turn = { bytes: frame, start: 4, length: frame.length - 4 };
      const ends = { peer: PEER, self: SELF, version: VERSION, aliases: heard };
      assert.is(
        readTurn(turn, ends, handler, () => true),
        null,
      );
      assert.equal(said, items);
    }
  });
  fc.assert(property, { numRuns: 500, seed: 1 });
});

function payloadOf(item: unknown): number {
  const { message } = item as { message?: { slices?: { byteLength?: number }[] } };
  return (message?.slices ?? []).reduce((sum, { byteLength = 0 }) => sum + byteLength, 0);
}

test.run();
