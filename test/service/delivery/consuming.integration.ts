/** `service.delivery` end to end, on three nodes with two shards each. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import type { Subscription } from '#src/delivery/subscription.js';
import { leaseIdOf } from '#src/service/delivery/delivery-types.js';
import { acl } from '../../support/acl.js';
import { sleep } from '../../support/wait-for.js';
import { ACK, Recorder, ServiceCluster, TIMEOUT_MS, until, valuesOf } from './service-cluster.js';

/** Time for a delivery that must not happen. */
const QUIET_MS = 60;

let nodes: ServiceCluster;

const after = (nodeId: number): number => (nodeId % 3) + 1;
const codeOf = (promise: Promise<unknown>) => promise.catch(({ code }) => code);

function receive(nodeId: number, queue: Subscription, waitMs = 0, signal?: AbortSignal) {
  return nodes.node(nodeId).delivery.receive(queue, { countMax: 100, waitMs, signal });
}

function ack(nodeId: number, queue: Subscription, receipts: readonly string[]) {
  const items = receipts.map((receipt) => ({ receipt, disposition: ACK }));
  return nodes.node(nodeId).delivery.settle(queue, items);
}

test.before(async () => {
  nodes = await ServiceCluster.start();
});

test.after(() => nodes.cluster.close());

test('any node settles a receipt, and bad ones get distinct results', async () => {
  const queue = await nodes.createQueue('receipts');
  await nodes.dispatcher(queue);
  await nodes.send(queue, ['a', 'b', 'c']);
  const received = await receive(1, queue);
  assert.equal(valuesOf(received), ['a', 'b', 'c']);
  const [a = '', b = '', c = ''] = received.map(({ receipt }) => receipt);
  const otherConsumer = `${a.slice(0, -22)}${'x'.repeat(22)}`;
  const results = await ack(2, queue, [b, otherConsumer, `1${a}`, a.slice(0, -1), '']);
  assert.equal(results, ['ok', 'foreign', 'foreign', 'malformed', 'malformed']);
  assert.equal(await ack(3, queue, [a, b, c]), ['ok', 'stale', 'ok']);
  assert.equal(await receive(2, queue), []);
});

for (const partitions of [1, 3]) {
  test(`a long poll over ${partitions} partitions ends on a message or an abort`, async () => {
    const queue = await nodes.createQueue(`poll-${partitions}`, partitions);
    assert.equal(await receive(1, queue, 20), []);
    assert.equal(await receive(2, queue, 60_000, AbortSignal.timeout(20)), []);
    const waiting = receive(3, queue, 60_000);
    await sleep(QUIET_MS);
    await nodes.send(queue, ['a'], partitions - 1);
    assert.equal(
      (await waiting).map(({ attempt }) => attempt),
      [1],
    );
  });
}

test('a prefetch of 1 serves many partitions, each in order', async () => {
  const queue = await nodes.createQueue('one', 4);
  for (const p of [0, 2, 3]) await nodes.send(queue, [`${p}a`, `${p}b`], p);
  const worker = new Recorder(nodes.node(2), queue, 1);
  for (let i = 0; i < 6; i++) {
    assert.is((await worker.seen(i + 1)).length, i + 1);
    assert.is(await worker.settle(i), 'ok');
  }
  const byPartition = worker.deliveries.sort((a, b) => a.partition - b.partition);
  assert.equal(valuesOf(byPartition), ['0a', '0b', '2a', '2b', '3a', '3b']);
  await worker.close();
});

test('a lowered prefetch and a pause hold messages back', async () => {
  const queue = await nodes.createQueue('flow');
  const worker = new Recorder(nodes.node(1), queue, 10);
  await nodes.send(queue, ['a']);
  await worker.seen(1);
  worker.consumer.setPrefetch(2);
  await sleep(QUIET_MS);
  await nodes.send(queue, ['b', 'c', 'd']);
  await worker.seen(2);
  worker.consumer.pause();
  worker.consumer.setPrefetch(Infinity);
  await sleep(QUIET_MS);
  assert.is(worker.deliveries.length, 2);
  worker.consumer.resume();
  assert.equal(await worker.seen(4), ['a@1', 'b@1', 'c@1', 'd@1']);
  await worker.close();
});

test('closing keeps the last acks and releases the rest, also without a replica', async () => {
  const queue = await nodes.createQueue('close', 1, 1);
  await nodes.send(queue, ['a', 'b', 'c']);
  const elsewhere = after(nodes.cluster.leaderOf('close', 0) as number);
  const worker = new Recorder(nodes.node(elsewhere), queue, 10);
  await worker.seen(3);
  const acked = worker.settle(1);
  await worker.close();
  assert.is(await acked, 'ok');
  assert.equal(valuesOf(await receive(after(elsewhere), queue)), ['a', 'c']);
});

test('a message that was leased but not delivered before a close keeps its attempt', async () => {
  const queue = await nodes.createQueue('unseen');
  const worker = new Recorder(nodes.node(1), queue, 10);
  await nodes.send(queue, ['a']);
  await worker.seen(1);
  // Lets the consumer send its next lease request.
  await nodes.cluster.clock.advance(1);
  worker.consumer.pause();
  await nodes.send(queue, ['b']);
  await until('the lease', () => worker.consumer.unsettledCount === 2);
  await worker.close();
  assert.equal(
    (await receive(2, queue)).map(({ attempt }) => attempt),
    [2, 1],
  );
});

test('an expired lease is reported and frees its credit, and an extended one lasts', async () => {
  const queue = await nodes.createQueue('expiry');
  await nodes.send(queue, ['a', 'b']);
  const worker = new Recorder(nodes.node(3), queue, 2, 5_000);
  await worker.seen(2);
  assert.is(await worker.settle(1, { kind: 'extend', leaseMs: 60_000 }), 'ok');
  // Real time passes during the advance too, so a second lease could expire within it.
  worker.consumer.pause();
  await nodes.cluster.clock.advance(5_000);
  worker.consumer.resume();
  assert.equal(await worker.seen(3), ['a@1', 'b@1', 'a@2']);
  assert.equal(
    worker.expired.map(({ offset }) => offset),
    [0],
  );
  const results = await Promise.all([0, 1, 2].map((i) => worker.settle(i)));
  assert.equal(results, ['not held', 'ok', 'ok']);
  await worker.close();
});

test('a consumer follows added partitions, and deletion ends it and long polls', async () => {
  const queue = await nodes.createQueue('grow');
  const worker = new Recorder(nodes.node(2), queue, 1);
  const topics = [{ name: 'grow', count: 2, assignments: null }];
  await nodes
    .node(1)
    .control({ kind: 'createPartitions', topics, isValidateOnly: false }, TIMEOUT_MS);
  await nodes.send(queue, ['a'], 1);
  await worker.seen(1);
  const waiting = codeOf(receive(3, queue, 60_000));
  await nodes.node(1).control({ kind: 'deleteTopics', topics: [{ name: 'grow' }] }, TIMEOUT_MS);
  assert.is(await until('the close', () => worker.reason), 'deleted');
  assert.is(await waiting, 'NOT_FOUND');
});

test('a revocation ends consumers and long polls, and refuses every call', async () => {
  const queue = await nodes.createQueue('secret');
  const alice = nodes.node(1).withPrincipal('User:alice');
  const grant = (permissionType: 'ALLOW' | 'DENY') => {
    const bindings = [acl('READ TOPIC', 'secret', { permissionType })];
    return nodes.node(1).control({ kind: 'createAcls', bindings }, TIMEOUT_MS);
  };
  await grant('ALLOW');
  await until('the ACL', () => alice.delivery.denial(queue) === null);
  await nodes.send(queue, ['a']);
  const worker = new Recorder(alice, queue, 1);
  await worker.seen(1);
  const request = { countMax: 1, bytesMax: 1, leaseMs: 60_000, waitMs: 60_000 };
  const waiting = codeOf(alice.delivery.receive(queue, request));
  await grant('DENY');
  assert.is(await until('the close', () => worker.reason), 'not-authorized');
  assert.is(await waiting, 'NOT_AUTHORIZED');
  assert.throws(() => new Recorder(alice, queue, 1), /READ permission on topic secret/);
  assert.is(await codeOf(alice.delivery.settle(queue, [])), 'NOT_AUTHORIZED');
  const leases = alice.delivery.leases(queue, 0);
  assert.is(await new Promise((done) => leases.lease(request, done)), 'NOT_AUTHORIZED');
  assert.equal(valuesOf(await receive(2, queue, TIMEOUT_MS)), ['a']);
});

test('a consumer over its quota gets nothing more until the quota allows it', async () => {
  const queue = await nodes.createQueue('quota');
  const service = nodes.node(1).withPrincipal('User:ANONYMOUS');
  const setRate = (value: number | null) => {
    const changes = [{ key: 'consumer_byte_rate', value }];
    const entries = [{ entity: { user: 'ANONYMOUS' }, changes }];
    return service.control({ kind: 'alterQuotas', entries, isValidateOnly: false }, TIMEOUT_MS);
  };
  await setRate(10);
  await nodes.send(queue, ['a'.repeat(1_000), 'b'.repeat(1_000)]);
  const worker = new Recorder(service, queue, 10);
  await worker.seen(1);
  await sleep(QUIET_MS);
  assert.is(worker.deliveries.length, 1);
  await setRate(null);
  await worker.seen(2);
  await worker.close();
});

test("a kill of the dispatcher redelivers only its own node's messages", async () => {
  const queue = await nodes.createQueue('failover');
  const victim = await nodes.dispatcher(queue);
  await nodes.send(queue, ['doomed', 'acked', 'held']);
  await new Recorder(nodes.node(victim), queue, 1).seen(1);
  const survivor = new Recorder(nodes.node(after(victim)), queue, 10);
  await survivor.seen(2);
  const acked = survivor.settle(0);
  nodes.cluster.kill(victim);
  await nodes.cluster.clock.advance(5_000);
  assert.is(await acked, 'ok');
  await nodes.restart(victim);
  assert.equal(await survivor.seen(3), ['acked@1', 'held@1', 'doomed@2']);
  assert.equal([await survivor.settle(1), survivor.expired], ['ok', []]);
  await survivor.close();
});

test('competing consumers get each message once while a node is killed', async () => {
  const queue = await nodes.createQueue('busy', 4);
  const victim = await nodes.dispatcher(queue);
  const values = Array.from({ length: 250 }, (_, i) => `${i}`);
  for (const partition of [0, 1, 2, 3]) await nodes.send(queue, values, partition);
  const seen: string[] = [];
  let acked = 0;
  const consumers = [1, 7, 50, 200].map((prefetch, i) => {
    const nodeId = i % 2 === 0 ? after(victim) : after(after(victim));
    const consumer = nodes.node(nodeId).delivery.consume(queue, {
      prefetch,
      leaseMs: null,
      onMessages: (deliveries) => {
        assert.ok(consumer.unsettledCount <= prefetch);
        for (const lease of deliveries.map(leaseIdOf)) {
          seen.push(`${lease.partition}:${lease.offset}`);
          if (seen.length === 400) setImmediate(() => nodes.cluster.kill(victim));
          consumer.settle(lease, ACK, (result) => {
            if (result === 'ok') acked++;
          });
        }
      },
      onExpired: () => assert.unreachable('a lease was lost'),
      onClosed: assert.unreachable,
    });
    return consumer;
  });
  await until('all acks', () => acked >= 1_000);
  assert.equal([seen.length, new Set(seen).size], [1_000, 1_000]);
  for (const consumer of consumers) consumer.close();
  await nodes.restart(victim);
});

test('a node that is cut off closes its consumers, and others get their messages', async () => {
  const queue = await nodes.createQueue('cut');
  const victim = await nodes.dispatcher(queue);
  await nodes.send(queue, ['a']);
  const isolated = new Recorder(nodes.node(victim), queue, 1);
  await isolated.seen(1);
  const other = new Recorder(nodes.node(after(victim)), queue, 1);
  // A lease needs a quorum. An empty response does not, until the cut-off leader steps down.
  const waiting = await nodes.createQueue('cut-waiting');
  await nodes.send(waiting, ['b']);
  await sleep(QUIET_MS);
  nodes.cluster.cut(victim);
  // The deadline of a request follows real time.
  assert.is(await codeOf(receive(victim, waiting, 500)), 'TIMED_OUT');
  assert.is(isolated.reason, null, 'a receive without a quorum ends soon after its wait');
  await nodes.cluster.clock.advance(12_000);
  assert.equal(await other.seen(1), ['a@2']);
  assert.is(await until('the close', () => isolated.reason), 'fenced');
});

test.run();
