/** The problems and fixes that `lograft doctor` derives from status responses. */
import { tmpdir } from 'node:os';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import {
  type ClusterStatus,
  type Observed,
  withPeerReports,
} from '#src/cli/cluster/cluster-status.js';
import { type Diagnosis, diagnose } from '#src/cli/cluster/diagnosis.js';
import { lowLocalDisks } from '#src/cli/cluster/local-disks.js';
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

const STOPPED: Observed = {
  summary: { id: 1, pid: null, state: 'stopped', ...ADDRESSES },
  response: null,
};
const LOW = node(3, { isDiskLow: true });

function texts({ problems }: Diagnosis): string[][] {
  return problems.map(({ kind, what, help }) => [kind, what, help]);
}

test('a follower without space to catch up is named, with every remedy', () => {
  const observed = [STOPPED, node(2, { replicas: [{ ...SOUND, blockedBy: [3] }] }), LOW];
  const help = 'start node 1, free space on node 3, or delete a topic: lograft topic delete TOPIC';
  assert.equal(texts(judge(observed, { leader: -1 })).slice(2), [
    ['no-leader', 'orders-0 has no leader: node 3 has no space to catch up', help],
  ]);
  assert.equal(texts(judge(observed, { leader: 2, inSync: [2, 3] })).slice(2), [
    ['not-in-sync', 'orders-0 cannot commit: node 3 has no space to catch up', help],
  ]);
});

test('a low follower that is behind needs space, not time', () => {
  const helpOf = (first: Observed, inSync: number[]) =>
    judge([first, node(2), LOW], { leader: 2, inSync }).problems.at(-1)?.help;
  assert.is(helpOf(node(1), [2, 1]), 'free space on node 3');
  assert.is(helpOf(STOPPED, [2]), 'free space on node 3, and start node 1');
});

test('a replica that stopped on a full disk needs no restart', () => {
  for (const failure of ['open /data: no space left', 'cannot be written: ENOSPC']) {
    const full = node(1, { replicas: [{ ...SOUND, failure }] });
    assert.equal(
      judge([full], { leader: -1, replicas: [1] }).problems.map(({ help }) => help),
      ['free space on node 1; the replica then recovers by itself', 'free space on node 1'],
    );
  }
});

test('a low disk is reported with its largest topics', () => {
  const sizes = [
    ['a', 1],
    ['b', 3],
    ['c', 4],
    ['b', 2],
    ['d', 2],
  ] as const;
  const replicas = sizes.map(([topic, mib]) => ({ ...SOUND, topic, logBytes: mib << 20 }));
  assert.is(
    judge([node(1, { isDiskLow: true, replicas }), ...REST]).problems[0]?.what,
    'its disk is almost full; largest topics: b (5.0 MiB), c (4.0 MiB), d (2.0 MiB)',
  );
});

test('the full disk of a node that is down is reported', async () => {
  const observed = [STOPPED, ...REST];
  assert.equal([...(await lowLocalDisks(tmpdir(), observed, Infinity)).keys()], [1]);
  assert.is((await lowLocalDisks(tmpdir(), observed, 0)).size, 0);
  const status = { clusterId: 'c', controllerId: 2, nodes: [], topics: [] };
  assert.equal(texts(diagnose('/data', status, observed, new Map([[1, 0]]))).slice(1), [
    ['disk-full', 'its disk is full', 'free space on the disk of /data/node-1'],
  ]);
});

test.run();
