/** Leader hints (KIP-951), and when they are omitted. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { applyRecord } from '#src/control/image/image.js';
import { LeaderTable } from '#src/control/image/leader-table.js';
import { currentLeader, nodeEndpoints } from '#src/frontend/kafka/handlers/current-leader.js';
import type { PartitionError } from '#src/partition/access.js';
import type { Session } from '#src/service/session.js';
import { idOf, imageWithBrokers, registerRecord } from '../../../control/fixtures.js';

const TOPIC = idOf('topic', 1);
const NODE = 1;
const EPOCH = 7;
const NOBODY = { leaderId: -1, leaderEpoch: -1 };

/** Node 1 sees three live brokers and one that has only registered; partition p is led by p. */
const image = applyRecord(
  imageWithBrokers(3, (nodeId) => (nodeId === 3 ? 'north' : null)),
  registerRecord(4),
);
const table = new LeaderTable();
for (const leaderId of [-1, 1, 2, 3, 4]) {
  const partition = Math.max(leaderId, 0);
  const inSync = [1, 2, 3];
  table.merge([{ topicId: TOPIC, partition, leaderId, leaderEpoch: EPOCH, version: 1, inSync }]);
}
const sessionOn = (name: string) => ({ listener: { name } }) as Session;
const view = {
  nodeId: NODE,
  session: sessionOn('kafka'),
  image: () => image,
  leaders: () => table,
};

type Row = readonly [why: string, error: PartitionError | null, partition: number, leader: number];

const ROWS: readonly Row[] = [
  ['another node leads', 'NOT_LEADER', 2, 2],
  ['this one has just lost it', 'LEADER_LOST', 3, 3],
  ['nobody is known to lead', 'NOT_LEADER', 0, -1],
  ['the partition was never heard of', 'NOT_LEADER', 9, -1],
  ['it is said to be this node, which has just refused', 'NOT_LEADER', 1, -1],
  ['the client only has an old epoch', 'FENCED_LEADER_EPOCH', 1, 1],
  ['Metadata would not name the leader either', 'NOT_LEADER', 4, -1],
  ['another node would say the same', 'MESSAGE_TOO_LARGE', 2, -1],
  ['all is well', null, 2, -1],
];

for (const [why, error, partition, leaderId] of ROWS) {
  test(`${why}: ${leaderId < 0 ? 'says nothing' : `names node ${leaderId}`}`, () => {
    const expected = leaderId < 0 ? NOBODY : { leaderId, leaderEpoch: EPOCH };
    assert.equal(currentLeader(view, error, TOPIC, partition), expected);
  });
}

test("a hint has the address of the client's listener, or is omitted", () => {
  const advertised = { host: 'outside', port: 1 };
  const listeners = [{ name: 'external', protocol: 'kafka', tls: false, advertised }];
  const named = applyRecord(image, { kind: 'broker-listeners', nodeId: 2, listeners });
  const external = { ...view, session: sessionOn('external'), image: () => named };
  assert.is(currentLeader(external, 'NOT_LEADER', TOPIC, 2).leaderId, 2);
  assert.equal(currentLeader(external, 'NOT_LEADER', TOPIC, 3), NOBODY);
  assert.equal(nodeEndpoints(external, [2, 3]), [{ nodeId: 2, ...advertised, rack: null }]);
});

test('a topic that the image lacks', () => {
  assert.equal(currentLeader(view, 'NOT_LEADER', undefined, 2), NOBODY);
});

test('each leader has its address once', () => {
  assert.equal(nodeEndpoints(view, [3, -1, 2, 3]), [
    { nodeId: 3, host: '127.0.0.1', port: 9094, rack: 'north' },
    { nodeId: 2, host: '127.0.0.1', port: 9093, rack: null },
  ]);
});

test.run();
