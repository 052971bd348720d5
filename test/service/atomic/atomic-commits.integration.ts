/** `service.atomic` on a cluster of three, with a kill at each step of a commit. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { HALF_MESSAGES_TOPIC } from '#src/base/partition-key.js';
import { pinnedId } from '#src/base/pinned-id.js';
import { subscriptionsOf } from '#src/control/image/subscriptions.js';
import { COMMIT_BYTES_MAX, COMMIT_OPERATIONS_MAX } from '#src/delivery/atomic/limits.js';
import { PreparedAcks } from '#src/delivery/dispatcher/prepared-acks.js';
import { HalfStore } from '#src/delivery/half/half-store.js';
import type { Subscription } from '#src/delivery/subscription.js';
import { idKeyOf } from '#src/service/atomic/atomic-commits.js';
import type {
  AtomicAck,
  AtomicSend,
  AtomicWork,
  TopicSend,
} from '#src/service/atomic/atomic-types.js';
import { AuthorizedSend } from '#src/service/atomic/authorized-send.js';
import { coordinatorFor } from '#src/service/atomic/coordinator-client.js';
import { leaseIdOf } from '#src/service/delivery/delivery-types.js';
import { Recorder, ServiceCluster, until, valuesOf } from '../delivery/service-cluster.js';

let nodes: ServiceCluster;
let nodeId = 1;
let input: Subscription;
let left: Subscription;
let right: Subscription;

const service = () => nodes.node(nodeId);
const numbers = (count: number) => Array.from({ length: count }, (_, i) => String(i));

function to(queue: Subscription, ...values: string[]): TopicSend[] {
  return values.map((value) => ({ topic: queue.name, partition: 0, record: { value } }));
}

function acksOf({ consumer, deliveries }: Recorder, from = 0): AtomicAck[] {
  return deliveries.slice(from).map((delivery) => ({ consumer, lease: leaseIdOf(delivery) }));
}

async function commit(work: Partial<AtomicWork>, via = service()): Promise<string> {
  const result = await via.atomic.commit({ sends: [], acks: [], ...work });
  if (result.outcome === 'aborted')
    return result.cause + (result.areLeasesHeld ? '' : ', released');
  return result.outcome === 'committed' && result.isDuplicate ? 'duplicate' : result.outcome;
}

/** Removes what the queue has now. */
async function drain(queue: Subscription): Promise<string[]> {
  const values: string[] = [];
  for (;;) {
    const options = { countMax: 1_000, waitMs: 0, leaseMs: 3_60_000 };
    const received = await service().delivery.receive(queue, options);
    if (received.length === 0) return values;
    values.push(...valuesOf(received));
    const items = received.map(({ receipt }) => ({
      receipt,
      disposition: { kind: 'ack' } as const,
    }));
    await service().delivery.settle(queue, items);
  }
}

async function stats({ name }: Subscription) {
  return (await service().queues.describe({ topic: name, name })).total;
}

function advanceUntil<T>(what: string, condition: () => T | Promise<T>) {
  return until(what, () => nodes.cluster.clock.advance(250).then(condition));
}

test.before(async () => {
  nodes = await ServiceCluster.start();
  input = await nodes.createQueue('input');
  left = await nodes.createQueue('left');
  right = await nodes.createQueue('right');
  await nodes.dispatcher(input);
});
test.after(() => nodes.cluster.close());

test('work for one partition needs no coordinator, and frees the prefetch', async () => {
  const commits = numbers(20).map((n) => commit({ sends: to(input, `${n}a`, `${n}b`) }));
  assert.equal(new Set(await Promise.all([...commits, commit({})])), new Set(['committed']));
  const recorder = new Recorder(service(), input, 30);
  await recorder.seen(30);
  assert.is(await commit({ acks: [...acksOf(recorder), ...acksOf(recorder, 29)] }), 'committed');
  assert.equal(
    await recorder.seen(40),
    numbers(20).flatMap((n) => [`${n}a@1`, `${n}b@1`]),
  );
  assert.is(await commit({ acks: acksOf(recorder, 29) }), 'stale-lease');
  assert.is(await commit({ acks: acksOf(recorder, 30) }), 'committed');
  await recorder.close();
  assert.is((await stats(input)).totals.acked, 40);
  assert.not(service().image().topics.has(HALF_MESSAGES_TOPIC));
});

test('a commit has taken effect when it resolves, in order', async () => {
  await commit({ sends: to(input, 'a', 'b') });
  const pull = service().delivery.pull(input);
  const first = await pull.next();
  const recorder = new Recorder(service(), input, 1);
  await recorder.seen(1);
  const acks = [...acksOf(recorder), { consumer: pull, lease: leaseIdOf(first ?? ({} as never)) }];
  const many = numbers(600);
  assert.is(await commit({ sends: [...to(left, ...many), ...to(right, 'r')], acks }), 'committed');
  assert.is(await commit({ sends: to(left, 'last') }), 'committed');
  assert.is((await stats(input)).totals.acked, 42);
  await Promise.all([recorder.close(), pull.close()]);
  assert.equal(
    [await drain(left), await drain(right), await drain(input)],
    [[...many, 'last'], ['r'], []],
  );
});

test('a refusal names its cause and changes nothing', async () => {
  const configs = { 'max.length': '2', overflow: 'reject' };
  await service().queues.create({ name: 'small', partitions: 1, configs });
  await commit({ sends: to(input, 'kept') });
  const recorder = new Recorder(service(), input, 1);
  await recorder.seen(1);
  const [send] = to(left, 'x') as [TopicSend];
  const refusal = (...sends: AtomicSend[]) =>
    commit({ sends: [...to(right, 'x'), ...sends], acks: acksOf(recorder) });
  const small = numbers(3).map(() => ({ ...send, topic: 'small' }));
  const large = { ...send, record: { value: Buffer.alloc(1_000_000) } };
  const headers = [{ key: 'lograft-priority', value: Buffer.from('high') }];
  const denied = () => service().withPrincipal('User:eve').access.require('WRITE', 'TOPIC', 'x');
  const target = { topicId: left.topicId, partition: 0 };
  assert.is(await refusal(...small), 'queue-full');
  assert.is(await commit({ sends: small }), 'queue-full');
  assert.is(await refusal({ ...send, topic: 'nowhere' }), 'missing-topic');
  assert.is(await refusal({ ...send, partition: 1 }), 'missing-topic');
  assert.is(await refusal({ ...send, topic: HALF_MESSAGES_TOPIC }), 'invalid');
  assert.is(await refusal({ ...send, record: { value: 'x', headers } }), 'invalid');
  assert.is(await refusal({ ...send, dueAtMs: Number.NaN }), 'invalid');
  assert.is(await refusal({ ...send, record: { value: Buffer.alloc(2 << 20) } }), 'too-large');
  assert.is(await refusal(...Array(Math.ceil(COMMIT_BYTES_MAX / 1e6)).fill(large)), 'too-large');
  assert.is(await refusal(...Array(COMMIT_OPERATIONS_MAX).fill(send)), 'too-large');
  assert.is(await refusal(new AuthorizedSend(target, send, denied)), 'denied');
  assert.is(await commit({ sends: [send] }, service().withPrincipal('User:eve')), 'denied');
  assert.is(await recorder.settle(0), 'ok');
  await recorder.close();
  assert.equal([await drain(left), await drain(right)], [[], []]);
});

test('a lease that only its dispatcher knows to be stale aborts everything', async () => {
  const other = await nodes.createQueue('other');
  await commit({ sends: [...to(input, 'i'), ...to(other, 'o')] });
  const [valid, stale] = [new Recorder(service(), input, 1), new Recorder(service(), other, 1)];
  await Promise.all([valid.seen(1), stale.seen(1)]);
  await service().queues.seek({ topic: 'other', name: 'other' }, 'earliest');
  const acks = [...acksOf(valid), ...acksOf(stale)];
  assert.is(await commit({ sends: to(left, 'x'), acks }), 'stale-lease, released');
  await advanceUntil('the redelivery', () => valid.deliveries.length === 2);
  assert.equal([await valid.seen(2), await valid.settle(1)], [['i@1', 'i@2'], 'ok']);
  await Promise.all([valid.close(), stale.close()]);
  assert.equal(await drain(left), []);
});

test('an id commits once on any node until it is released', async () => {
  const id = 'client/é\u0000:1';
  const results = [1, 2, 3].map((n) => commit({ id, sends: to(left, 'once') }, nodes.node(n)));
  assert.equal((await Promise.all(results)).sort(), ['committed', 'duplicate', 'duplicate']);
  const refused = [{ topic: 'nowhere', partition: 0, record: { value: null } }];
  assert.is(await commit({ id, sends: refused }), 'duplicate');
  assert.ok(await nodes.node(2).atomic.isCommitted(id));
  await nodes.node(3).atomic.release(id);
  assert.not(await nodes.node(2).atomic.isCommitted(id));
  assert.is(await commit({ id, sends: refused }), 'missing-topic');
  assert.is(await commit({ id, sends: to(left, 'again') }), 'committed');
  assert.equal(await drain(left), ['once', 'again']);
});

test('a commit reaches queues in memory and holding topics', async () => {
  const { incarnation = '' } = service().image().brokers.get(nodeId) ?? {};
  const topicId = pinnedId(nodeId, (key) => service().isOnThisShard(key));
  const owner = { nodeId, incarnation, connectionId: 'c', topicId };
  const properties = { isDurable: false, isAutoDelete: false, arguments: {} };
  await service().topology.declareQueue({
    vhost: '/',
    name: '',
    connectionId: 'c',
    owner,
    ...properties,
  });
  const memory = await until('the queue', () => subscriptionsOf(service().image(), topicId)[0]);
  const toMemory = (value: string) =>
    new AuthorizedSend({ topicId, partition: 0 }, { record: { value } }, () => {});
  const dueAtMs = nodes.cluster.clock.now() + 60_000;
  const delayed = { topic: 'left', partition: 0, record: { value: 'later' }, dueAtMs };
  assert.is(await commit({ sends: [toMemory('1'), toMemory('2')] }), 'committed');
  const recorder = new Recorder(service(), memory, 10);
  await recorder.seen(2);
  const sends = [delayed, toMemory('3'), ...to(left, 'now')];
  assert.is(await commit({ sends, acks: acksOf(recorder) }), 'committed');
  assert.equal([await recorder.seen(3), await drain(left)], [['1@1', '2@1', '3@1'], ['now']]);
  await recorder.close();
  assert.equal(await drain(memory), ['3']);
  await nodes.cluster.clock.advance(60_000);
  assert.equal(await advanceUntil('the due time', async () => (await drain(left))[0]), 'later');
});

test('a commit may have 10,000 sends and 16 MiB', async () => {
  const values = numbers(10_000).map((n) => n.padEnd(1_700));
  assert.is(await commit({ sends: to(left, ...values) }), 'committed');
  assert.equal((await drain(left)).map(Number), values.map(Number));
});

/** Calls `then` once, just after the first call of the method that `isStep` accepts. */
function after<T>(
  prototype: T,
  name: keyof T,
  isStep: (first: never) => boolean,
  then: () => void,
) {
  const original = prototype[name];
  prototype[name] = function (this: T, ...args: never[]) {
    if (isStep(args[0] as never)) {
      prototype[name] = original;
      setImmediate(then);
    }
    return (original as (...args: never[]) => unknown).apply(this, args);
  } as T[keyof T];
}

const onChange = (kind: string) => (then: () => void) =>
  after(HalfStore.prototype, 'apply', (change: { kind: string }) => change.kind === kind, then);
const STEPS = {
  prepare: (then: () => void) => after(PreparedAcks.prototype, 'prepare', () => true, then),
  decision: onChange('commit'),
  plan: onChange('plan'),
  ack: (then: () => void) => after(PreparedAcks.prototype, 'commit', () => true, then),
  move: onChange('publish'),
};

for (const [step, aim] of Object.entries(STEPS)) {
  for (const isClientKilled of [false, true]) {
    const victims = isClientKilled ? 'the coordinator and the client' : 'the coordinator';
    test(`a message is processed once if ${victims} died at the ${step}`, async () => {
      const { cluster } = nodes;
      const id = `${step} ${victims}`;
      const coordinator = coordinatorFor(idKeyOf(service().session.principal, id));
      const victim = await until('a leader', () =>
        cluster.leaderOf(HALF_MESSAGES_TOPIC, coordinator),
      );
      nodeId = (victim % 3) + 1;
      const client = nodes.node(isClientKilled ? victim : nodeId);
      const sends = [...to(left, '1', '2'), ...to(right, '3')];
      const { acked } = (await stats(input)).totals;
      await commit({ sends: to(input, step) });
      const first = new Recorder(client, input, 1);
      await first.seen(1);
      const killed = new Promise<void>((done) => aim(() => done(cluster.kill(victim))));
      const result = commit({ id, sends, acks: acksOf(first) }, client);
      await killed;
      const next = new Recorder(service(), input, 1);
      await cluster.settle();
      if (!isClientKilled) assert.match(await result, /^committed|^stale-lease/);
      await nodes.restart(victim);
      await advanceUntil('the ack', async () => {
        for (const recorder of isClientKilled ? [next] : [first, next]) {
          const acks = acksOf(recorder, recorder === first ? 1 : 0);
          if (acks.length > 0) await commit({ sends, acks });
        }
        return (await stats(input)).totals.acked === acked + 1;
      });
      await Promise.all([next.close(), isClientKilled || first.close()]);
      await service().atomic.isCommitted(id);
      assert.equal([await drain(left), await drain(right)], [['1', '2'], ['3']]);
    });
  }
}

test.run();
