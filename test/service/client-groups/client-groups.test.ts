/** `service.clientGroups` end to end, on three nodes with two shards each. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { OFFSETS_TOPIC } from '#src/base/partition-key.js';
import type { GroupOffset } from '#src/groups/client/client-calls.js';
import { coordinatorOf } from '#src/groups/coordinator-of.js';
import { DETAILS_BYTES_MAX } from '#src/service/client-groups/limits.js';
import type { GroupDetails } from '#src/service/groups/group-views.js';
import { acl } from '../../support/acl.js';
import { ServiceCluster, TIMEOUT_MS, until } from '../delivery/service-cluster.js';

const QUEUE = { topic: 't', partition: 0 };

let nodes: ServiceCluster;

const on = (nodeId: number) => nodes.node(nodeId).clientGroups;
const at = (offset: number): GroupOffset => ({ ...QUEUE, offset });
const codeOf = (call: () => unknown) => (async () => call())().catch(({ code }) => code);

/** An election or a busy machine may outlast the deadline of a call. */
async function retry<T>(call: () => Promise<T>): Promise<T> {
  for (;;) {
    try {
      return await call();
    } catch (error) {
      if ((error as { code?: string }).code !== 'TIMED_OUT') throw error;
    }
  }
}

async function clientIds(nodeId: number, groupId: string): Promise<string> {
  return (await retry(() => on(nodeId).members(groupId))).map((it) => it.clientId).join();
}

function join(nodeId: number, groupId: string, clientId: string) {
  const seen = { changes: 0, resets: [] as GroupOffset[] };
  const membership = on(nodeId).join(
    { groupId, clientId, topics: ['t'], details: '{}' },
    { onMembersChanged: () => seen.changes++, onReset: (offsets) => seen.resets.push(...offsets) },
  );
  return { ...membership, seen };
}

test.before(async () => {
  nodes = await ServiceCluster.start();
  await nodes.createQueue('t', 2);
  await nodes.node(1).ensureOffsetsTopic();
  await nodes.cluster.settle();
});

test.after(() => nodes.cluster.close());

test('members on any node see each other, hand over queues, and are told of a reset', async () => {
  const group = 'g/<b>队';
  const [a1, a2, b] = [join(1, group, 'a'), join(2, group, 'a'), join(3, group, 'b')];
  await until('two members', async () => (await clientIds(1, group)) === 'a,b');
  await until('registration', () => [a1, a2, b].every(({ seen }) => seen.changes > 0));
  const { changes } = a1.seen;
  b.update(['t', 'u'], 'x'.repeat(DETAILS_BYTES_MAX));
  await until('a notification', () => a1.seen.changes > changes);

  assert.equal(await retry(() => on(1).lock(group, 'a', [QUEUE])), [QUEUE]);
  assert.equal(await retry(() => on(3).lock(group, 'b', [QUEUE])), []);
  on(1).commitSoon(group, at(5));
  await retry(() => on(1).unlock(group, 'a', [QUEUE]));
  assert.equal(await retry(() => on(3).lock(group, 'b', [QUEUE])), [QUEUE]);
  assert.equal(await retry(() => on(3).committed(group, 't')), [at(5)]);

  const url = `${nodes.cluster.urls[1]}/groups/describe?group=${encodeURIComponent(group)}`;
  const shown = (await (await fetch(url)).json()) as GroupDetails;
  assert.equal([shown.state, shown.protocolType, shown.members.length], ['Stable', 'rocketmq', 2]);
  assert.is(shown.partitions.items[0]?.memberId, 'b');

  on(2).commitSoon(group, at(9));
  await retry(() => on(2).reset(group, [at(1)]));
  await until('the reset', () => [a1, a2, b].every(({ seen }) => seen.resets[0]?.offset === 1));
  assert.equal(await retry(() => on(2).committed(group, null)), [at(1)]);

  await a1.leave();
  assert.is(await clientIds(3, group), 'a,b');
  on(2).commitSoon(group, at(2));
  await a2.leave();
  await until('a departure', async () => (await clientIds(3, group)) === 'b');
  assert.equal(await retry(() => on(3).committed(group, 't')), [at(2)]);
  assert.is(await codeOf(() => retry(() => on(1).delete(group))), 'INVALID_REQUEST');
  await b.leave();
  await until('no members', async () => (await clientIds(3, group)) === '');
  assert.equal(await retry(() => on(1).list()), [group]);
  await retry(() => on(1).delete(group));
  assert.equal(await retry(() => on(2).list()), []);
});

test('after a quick rejoin, a member is shown with the queues that it commits', async () => {
  const left = join(1, 'rejoin', 'a').leave();
  const again = join(1, 'rejoin', 'a');
  await left;
  await until('the member', async () => (await clientIds(1, 'rejoin')) === 'a');
  await retry(() => on(1).commit('rejoin', [at(1)]));
  const url = `${nodes.cluster.urls[1]}/groups/describe?group=rejoin`;
  const shown = (await (await fetch(url)).json()) as GroupDetails;
  assert.is(shown.partitions.items[0]?.memberId, 'a');
  await again.leave();
});

test('offsets are stored in call order, and commitSoon needs no other call', async () => {
  await Promise.allSettled([3, 9, 4].map((offset) => on(1).commit('order', [at(offset)])));
  assert.equal(await retry(() => on(1).committed('order', 't')), [at(4)]);
  on(1).commitSoon('order', at(6));
  await nodes.cluster.clock.advance(1_000);
  await until('the write', async () => {
    return (await retry(() => on(2).committed('order', 't')))[0]?.offset === 6;
  });
});

test('invalid calls are refused, and offsets need READ on the topic', async () => {
  const member = { groupId: 'g', clientId: 'c', topics: [], details: '' };
  const listener = { onMembersChanged: () => {}, onReset: () => {} };
  for (const call of [
    () => on(1).join({ ...member, details: 'é'.repeat(DETAILS_BYTES_MAX) }, listener),
    () => on(1).join({ ...member, clientId: '\ud800' }, listener),
    () => on(1).members(''),
    () => on(1).lock('g', 'c', [{ topic: 't', partition: 2 ** 31 }]),
    () => on(1).commit('g', [at(-1)]),
    () => on(1).commit('g', [{ topic: 't', partition: 2, offset: 0 }]),
  ]) {
    assert.is(await codeOf(call), 'INVALID_REQUEST', String(call));
  }
  const bindings = [acl('READ GROUP', 'order')];
  await nodes.node(1).control({ kind: 'createAcls', bindings }, TIMEOUT_MS);
  const alice = nodes.node(1).withPrincipal('User:alice');
  await until('the ACL', () => alice.access.allows('READ', 'GROUP', 'order'));
  const groups = alice.clientGroups;
  for (const call of [
    () => groups.commit('order', [at(0)]),
    () => groups.commitSoon('order', at(0)),
    () => groups.commitSoon('other', at(0)),
    () => groups.reset('order', [at(0)]),
    () => groups.committed('order', 't'),
  ]) {
    assert.is(await codeOf(call), 'NOT_AUTHORIZED', String(call));
  }
  assert.equal(await retry(() => groups.committed('order', null)), []);
});

test("a grant that misses its client's timeout does not keep the queue from others", async () => {
  const { cluster } = nodes;
  await retry(() => on(1).lock('slow', 'a', []));
  for (const nodeId of cluster.nodeIds) cluster.slowDisk(nodeId, 1_200);
  const late = codeOf(() => on(1).lock('slow', 'a', [QUEUE]));
  await cluster.clock.advance(2_600);
  cluster.heal();
  assert.is(await late, 'TIMED_OUT');
  await cluster.clock.advance(4_000);
  assert.equal(await retry(() => on(2).lock('slow', 'b', [QUEUE])), [QUEUE]);
});

test('members, locks and offsets survive the death of their coordinator', async () => {
  const { cluster } = nodes;
  const group = 'failover';
  const key = coordinatorOf(nodes.node(1).image().topics, group);
  const dying = cluster.leaderOf(OFFSETS_TOPIC, key?.partition ?? -1) as number;
  const [x = 0, y = 0] = cluster.nodeIds.filter((id) => id !== dying);
  const [a, b] = [join(x, group, 'a'), join(y, group, 'b')];
  join(dying, group, 'a');
  join(dying, group, 'lost');
  await until('three members', async () => (await clientIds(x, group)) === 'a,b,lost');
  assert.equal(await retry(() => on(dying).lock(group, 'a', [QUEUE])), [QUEUE]);
  const before = [a.seen.changes, b.seen.changes] as const;

  cluster.kill(dying);
  on(x).commitSoon(group, at(8));
  const members = clientIds(y, group);
  await until('notifications', () => a.seen.changes > before[0] && b.seen.changes > before[1]);
  assert.equal(await retry(() => on(y).lock(group, 'b', [QUEUE])), []);
  await cluster.clock.advance(10_000);
  assert.is(await members, 'a,b');
  assert.equal(await retry(() => on(x).lock(group, 'a', [QUEUE])), [QUEUE]);
  assert.equal(await retry(() => on(y).committed(group, 't')), [at(8)]);
});

test.run();
