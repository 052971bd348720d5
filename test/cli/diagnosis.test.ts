/** The problems and fixes that `lograft doctor` derives from status responses. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import {
  type ClusterStatus,
  type Observed,
  withPeerReports,
} from '#src/cli/cluster/cluster-status.js';
import { type Diagnosis, diagnose } from '#src/cli/cluster/diagnosis.js';
import type { NodeStatus, PartitionStatus } from '#src/cli/cluster/node-status.js';
import { SecurityError } from '#src/client/errors.js';

const ADDRESSES = { kafka: 'k', peer: 'p', http: 'h', rssBytes: 1 };
const SOUND = { topic: 'orders', partition: 0, failure: null, logEndOffset: 9, damagedFrom: -1 };

function node(id: number, changes: Partial<NodeStatus> = {}): Observed {
  const response = {
    ...{ nodeId: id, clusterId: 'c', controllerId: 1, state: 'running', isReady: true, pid: id },
    ...{ rssBytes: 1, kafka: 'k', peer: 'p', brokers: [], topics: [], replicas: [SOUND] },
    ...changes,
  } as NodeStatus;
  return { summary: { id, pid: id, state: 'running', ...ADDRESSES }, response };
}

function judge(observed: Observed[], changes: Partial<PartitionStatus> = {}): Diagnosis {
  const partition = {
    ...{ partition: 0, leader: 1, leaderEpoch: 1, replicas: [1, 2, 3], inSync: [1, 2, 3] },
    ...{ logStartOffset: 0, highWatermark: 9, logEndOffset: 9 },
    ...changes,
  };
  const topics = [{ name: 'orders', topicId: 't', configs: {}, partitions: [partition] }];
  const nodes = observed.map(({ summary }) => summary);
  const status: ClusterStatus = { clusterId: 'c', controllerId: 1, nodes, topics };
  return diagnose('/data', status, observed);
}

const REST = [node(2), node(3)];

test('repairs are reported but are not problems', () => {
  const repairs = [{ atMs: 5, what: 'index', detail: 'x', topic: 'orders', partition: 0 }];
  const diagnosis = judge([node(1, { repairs }), ...REST]);
  assert.ok(diagnosis.isWell);
  assert.equal(diagnosis.repairs, [{ node: 1, ...repairs[0] }]);
});

test('each problem names its node and the command that helps', () => {
  const stopped = { id: 1, pid: null, state: 'stopped', ...ADDRESSES } as const;
  const cases: readonly (readonly [Diagnosis, string, RegExp])[] = [
    [judge([{ summary: stopped, response: null }, ...REST]), 'node', /^lograft start 1$/],
    [judge([node(1, { isDiskLow: true }), ...REST]), 'disk-full', /retention\.bytes/],
    [
      judge([node(1, { replicas: [{ ...SOUND, failure: 'EIO' }] }), ...REST]),
      'replica-failed',
      /lograft start 1/,
    ],
    [
      judge([node(1, { replicas: [{ ...SOUND, logEndOffset: 9, damagedFrom: 7 }] }), ...REST]),
      'damaged',
      /repair from another replica.*lograft log verify \/data\/node-1\/orders-0/,
    ],
    [judge([node(1), ...REST], { leader: -1 }), 'no-leader', /majority/],
    [judge([node(1), ...REST], { inSync: [1, 3] }), 'not-in-sync', /status/],
  ];
  for (const [{ isWell, problems }, kind, help] of cases) {
    assert.not(isWell);
    assert.equal(
      problems.map((problem) => problem.kind),
      [kind],
    );
    assert.match(problems[0]?.help ?? '', help);
  }
});

const UNREACHABLE: Observed = {
  summary: { id: 1, pid: null, state: 'unreachable', ...ADDRESSES },
  response: null,
};

test("one node's bad certificate is a problem of that node", () => {
  const accessError = new SecurityError('TLS_FAILED', { host: 'a', port: 1 }, 'expired', '');
  const { problems } = judge([{ ...UNREACHABLE, accessError }, ...REST]);
  assert.equal(
    problems.map(({ kind, node, what }) => [kind, node, what]),
    [['access', 1, 'a:1: expired']],
  );
  assert.match(problems[0]?.help ?? '', 'lograft cert issue 1');
});

test('a node without a response is unadmitted if its running peers agree on that', () => {
  const report = (isAdmitted: boolean, state: NodeStatus['state'] = 'running') =>
    node(2, { state, peers: [{ nodeId: 1, directoryId: 'd', isAdmitted }] }).response as NodeStatus;
  const stateBy = (...reports: NodeStatus[]) => withPeerReports(UNREACHABLE, reports).summary.state;
  assert.is(stateBy(report(false), report(true, 'stranger')), 'stranger');
  assert.is(stateBy(report(false), report(true)), 'unreachable');
  assert.is(stateBy(report(false, 'starting')), 'unreachable');
});

test('a cut link is named once, with its relay if it has one', () => {
  const linked = (id: number, ids: number[], changes: Partial<NodeStatus> = {}) => {
    const peers = ids.map((nodeId) => ({ nodeId, directoryId: 'd', isAdmitted: true }));
    return node(id, { peer: `host${id}:9193`, peers, ...changes });
  };
  const cut = {
    kind: 'link',
    node: null,
    help: 'check the routes and firewalls between host2:9193 and host3:9193',
  };
  const relayed = [
    linked(2, [1, 3], { relayedLinks: [{ peer: 3, via: 1 }] }),
    linked(3, [1, 2], { relayedLinks: [{ peer: 2, via: 1 }] }),
  ];
  assert.equal(judge([linked(1, [2, 3]), ...relayed]).problems, [
    {
      ...cut,
      what: 'the link between nodes 2 and 3 is cut: their traffic is relayed through node 1',
    },
  ]);
  assert.equal(judge([linked(1, [2, 3]), linked(2, [1]), linked(3, [1])]).problems, [
    { ...cut, what: 'the link between nodes 2 and 3 is cut: no other node relays their traffic' },
  ]);
});

test('corruption of the only replica is reported as unrepairable', () => {
  const alone = judge([node(1, { replicas: [{ ...SOUND, logEndOffset: 9, damagedFrom: 7 }] })], {
    replicas: [1],
    inSync: [1],
  });
  assert.match(alone.problems[0]?.help ?? '', /no other replica/);
});

test.run();
