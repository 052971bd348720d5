/** Both ends of a connection agree on partition aliases. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { ReceivedAliases, SentAliases } from '#src/replication/transport/partition-aliases.js';
import { encodeFrame, FRAME_TURN, type PeerHello } from '#src/replication/transport/peer-frame.js';
import { readTurn } from '#src/replication/transport/peer-turn.js';
import { PEER_VERSIONS } from '#src/replication/transport/peer-version.js';
import { FROM, GREETING, TO } from '../raft-values.js';
import { valuesOf } from './wire-values.js';

const PEER: PeerHello = { ...GREETING, nodeId: FROM.nodeId, directoryId: FROM.directoryId };
const SELF: PeerHello = { ...GREETING, nodeId: TO.nodeId, directoryId: TO.directoryId };
const VERSION = PEER_VERSIONS.highest;
const MESSAGE = valuesOf({ type: 'timeout-now', from: FROM, to: TO, term: 7 });

/** The partitions of a frame, or its fault. */
function read(items: unknown[], aliases: ReceivedAliases): string {
  const groups: string[] = [];
  const bytes = encodeFrame(FRAME_TURN, items).subarray(4);
  const turn = { bytes, start: 0, length: bytes.length };
  const onMessage = ({ topicId, partition }: { topicId: string; partition: number }): void => {
    groups.push(`${topicId}/${partition}`);
  };
  const ends = { peer: PEER, self: SELF, version: VERSION, aliases };
  const fault = readTurn(turn, ends, { onMessage }, () => true);
  return fault ?? groups.join(' ');
}

test('a partition is named once and then referred to by its alias', () => {
  const told = new SentAliases();
  const aliases = new ReceivedAliases();
  for (let i = 0; i < 1_000; i++) {
    const group = { topicId: `t${i % 10}`, partition: i % 7 };
    const number = told.find(group);
    if (number !== null) assert.equal(aliases.find(number), group);
    else assert.ok(aliases.add(told.assign(group), group));
  }
});

test('aliases are limited on both ends', () => {
  const told = new SentAliases();
  const aliases = new ReceivedAliases();
  let given = 0;
  for (let partition = 0; partition < 65_600; partition++) {
    const number = told.assign({ topicId: 't', partition });
    if (number === null) continue;
    given += 1;
    assert.ok(aliases.add(number, { topicId: 't', partition }));
  }
  assert.is(given, 65_536);
  assert.not(aliases.add(given, { topicId: 't', partition: given }));
});

test('a frame may name partitions in all three forms', () => {
  const aliases = new ReceivedAliases();
  const first = [
    ['a', 0, MESSAGE, 0],
    ['b', 5, MESSAGE],
    [0, MESSAGE],
    ['c', 1, MESSAGE, 1],
  ];
  assert.is(read(first, aliases), 'a/0 b/5 a/0 c/1');
  assert.is(
    read(
      [
        [1, MESSAGE],
        [0, MESSAGE],
      ],
      aliases,
    ),
    'c/1 a/0',
  );
});

test('an unknown or out-of-sequence alias is a fault', () => {
  const foreign: unknown[] = [0, -1, 0.5, 2 ** 31, '0', null, {}, []];
  for (const number of foreign) {
    assert.is(read([[number, MESSAGE]], new ReceivedAliases()), 'malformed message');
  }
  for (const number of [1, -1, 0.5, '0', null, {}, Number.NaN]) {
    assert.is(read([['a', 0, MESSAGE, number]], new ReceivedAliases()), 'malformed message');
  }
});

test('trailing bytes in a frame are a fault', () => {
  const frame = encodeFrame(FRAME_TURN, [['a', 0, MESSAGE, 0]]).subarray(4);
  const bytes = Buffer.concat([frame, Buffer.of(0)]);
  // The header says that the last byte is a part of it.
  bytes.writeInt32BE(bytes.length - 5, 1);
  const ends = { peer: PEER, self: SELF, version: VERSION, aliases: new ReceivedAliases() };
  const turn = { bytes, start: 0, length: bytes.length };
  const fault = readTurn(turn, ends, { onMessage: () => {} }, () => true);
  assert.is(fault, 'malformed message');
});

test('aliases end with the connection', () => {
  const aliases = new ReceivedAliases();
  assert.is(read([['a', 0, MESSAGE, 0]], aliases), 'a/0');
  aliases.clear();
  assert.is(read([[0, MESSAGE]], aliases), 'malformed message');
  assert.is(
    read(
      [
        ['b', 0, MESSAGE, 0],
        [0, MESSAGE],
      ],
      aliases,
    ),
    'b/0 b/0',
  );
});

test.run();
