/** An injected exception ends its failure domain and nothing else, on every listener. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { isFatal } from '#src/base/fail-stop.js';
import { CompileCache } from '#src/delivery/filter/compile-cache.js';
import { PipelineGuard } from '#src/frontend/http/pipeline-guard.js';
import { FRONT_ENDS } from '#src/frontend/registry.js';
import { SocketLayer } from '#src/native/sockets.js';
import { Replica } from '#src/replication/replica.js';
import { ConnectionPermit } from '#src/service/quota/connection-quota.js';
import type { ShardService } from '#src/service/service.js';
import { startCluster, type TestCluster } from '#src/testing/start-cluster.js';
import { waitFor } from '../../support/wait-for.js';
import { post } from '../cross-protocol/protocols.js';
import { RawClient as MqttClient, PERSISTENT } from '../mqtt/raw-client.js';
import { RawClient as StompClient } from '../stomp/raw-client.js';
import { fault, restoreAll, takeDomains, throwOnce, wrap } from './injection.js';
import { type ListenerCase, MAIN_ROUTES, type Probe, SHARD_CASES } from './listeners.js';

type Target = { probe: Probe; service: ShardService; frontEnd: object };

const SOON = { everyMs: 5, timeoutMs: 30_000 };
const RECORD = { key: null, value: Buffer.from('x'), headers: [], timestamp: 1 };
const ACKS = { acks: -1, timeoutMs: 30_000, bytes: 1 } as const;

let cluster: TestCluster;
const addressOf = (listener: string) => cluster.brokersOf(listener)[0] as string;
const keyOf = (service: ShardService) => ({
  topicId: service.image().topics.get('records')?.topicId as string,
  partition: 0,
});

/** The ways in which control enters a connection's code. */
const ENTRIES: Record<string, (target: Target) => void> = {
  'a socket event': ({ probe, frontEnd }) => {
    throwOnce(frontEnd, 'onData');
    probe.poke();
  },
  'a timer': ({ service }) => service.clock.after(1, fault),
  'a promise': ({ service }) => service.afterMetadataChange(1, async () => fault()),
  'a commit': ({ service }) => service.publishRecord(keyOf(service), RECORD, ACKS, fault),
  'a read': ({ service }) => service.leader(keyOf(service)).epochEnd(0, -1, fault),
  'a tick': ({ service }) => throwOnce(service.clock, 'wallMs'),
};

async function openTarget({ listener, open }: ListenerCase): Promise<Target> {
  const loaded = await FRONT_ENDS.find(({ protocol }) => protocol === listener)?.loadShard();
  const frontEnd = loaded?.prototype as object;
  const services: ShardService[] = [];
  wrap(frontEnd, 'accept', (call, _id: number, service: ShardService) => {
    services.push(service);
    call();
  });
  const probe = await open(addressOf(listener));
  return { probe, frontEnd, service: await waitFor('the accept', () => services[0], SOON) };
}

/** Writing the text to a client throws, like a mapping that cannot encode it. */
function poison(text: string, isAffected = (_id: number) => true): void {
  wrap(SocketLayer.prototype, 'write', (call, id: number, bytes: Uint8Array, start = 0, end) => {
    const written = Buffer.from(bytes.subarray(start as number, end as number | undefined));
    return written.includes(text) && isAffected(id) ? fault() : call();
  });
}

async function fill(queue: string, ...messages: object[]): Promise<void> {
  await post(`${cluster.urls[0]}/queues`, { name: queue });
  await post(`${cluster.urls[0]}/queues/${queue}/messages`, messages);
}

async function stomp(): Promise<StompClient> {
  const client = new StompClient(addressOf('stomp'));
  await client.connect();
  return client;
}

test.before(async () => {
  cluster = await startCluster({ nodes: 1 });
  await fill('records', { value: 'first' });
});
test.after.each(() => restoreAll());
test.after(() => cluster?.close());

test('the cases cover the registry', () => {
  const covered = Object.values(SHARD_CASES).map(({ listener }) => listener);
  assert.equal(
    [...new Set([...covered, ...Object.keys(MAIN_ROUTES)])].sort(),
    FRONT_ENDS.map(({ protocol }) => protocol).sort(),
  );
});

for (const [name, listenerCase] of Object.entries(SHARD_CASES)) {
  test(`${name}: an exception ends one connection, however control came there`, async () => {
    const { errorFrame, hasTick } = listenerCase;
    const bystander = await openTarget(listenerCase);
    const failed = new Map<string, Probe>();
    for (const [entry, inject] of Object.entries(ENTRIES)) {
      if (entry === 'a tick' && !hasTick) continue;
      const target = await openTarget(listenerCase);
      inject(target);
      await waitFor(`the failure in ${entry}`, () => target.service.boundary.hasFailed, SOON);
      assert.equal(takeDomains(), ['connection'], entry);
      failed.set(entry, target.probe);
    }
    for (const [entry, probe] of failed) {
      await waitFor(`the close after ${entry}`, () => probe.isClosed, SOON);
      if (errorFrame !== null) assert.match(probe.received, errorFrame, entry);
    }
    assert.not(bystander.probe.isClosed);
    assert.equal(takeDomains(), []);
    bystander.probe.close();
  });
}

for (const [listener, route] of Object.entries(MAIN_ROUTES)) {
  test(`${listener}: on the main thread it fails one request or connection`, async () => {
    const status = () => fetch(`http://${addressOf(listener)}${route}`).then((it) => it.status);
    assert.is(await status(), 200);
    throwOnce(ConnectionPermit.prototype, 'renew');
    assert.equal([await status(), takeDomains()], [500, ['request']]);
    throwOnce(PipelineGuard.prototype, 'admit');
    assert.equal([await status().catch(() => 'closed'), takeDomains()], ['closed', ['connection']]);
    assert.is(await status(), 200);
  });
}

for (const listener of ['amqp', 'nsq', 'openwire', 'stomp', 'mqtt']) {
  test(`${listener}: an undeliverable message waits, and the next one passes`, async () => {
    const queue = `for-${listener}`;
    await fill(queue, { value: 'POISON' }, { value: 'HEALTHY' });
    poison('POISON');
    let probe: Probe;
    let connections = 0;
    do {
      assert.ok(++connections <= 3, 'the consumer is disconnected again and again');
      probe = await (SHARD_CASES[listener] as ListenerCase).open(addressOf(listener), queue);
      await waitFor('a delivery', () => probe.isClosed || probe.received.includes('HEALTHY'), SOON);
    } while (probe.isClosed);
    assert.equal(takeDomains(), Array(connections - 1).fill('connection'));
    const response = await fetch(`${cluster.urls[0]}/queues/${queue}/subscriptions/${queue}`);
    assert.is(((await response.json()) as { retrying: number }).retrying, 1);
    probe.close();
  });
}

test('one subscriber’s exception neither skips nor repeats a message for the others', async () => {
  const clients = [await stomp(), await stomp(), await stomp()] as const;
  for (const client of clients)
    await client.must('SUBSCRIBE', { id: 's', destination: '/topic/t' });
  let count = 0;
  poison('two', () => ++count === 2);
  const publisher = await stomp();
  for (const body of ['one', 'two', 'three'])
    publisher.write('SEND', { destination: '/topic/t' }, body);
  assert.match(await clients[1].fatalError(), 'internal error');
  await publisher.must('SEND', { destination: '/topic/t' }, 'four');
  for (const client of [clients[0], clients[2]]) {
    assert.equal(await client.bodies(4), ['one', 'two', 'three', 'four']);
  }
  assert.equal(takeDomains(), ['connection']);
});

test('an MQTT session skips a message that has ended it before', async () => {
  const open = () => new MqttClient(addressOf('mqtt')).connect({ clientId: 'd', ...PERSISTENT });
  const device = await open();
  const publisher = await new MqttClient(addressOf('mqtt')).connect();
  await device.subscribe('news');
  poison('POISON');
  await publisher.publish('news', 'POISON');
  assert.is(await device.closure(), 0x80);
  await publisher.publish('news', 'next');
  assert.equal(await (await open()).texts(1), ['next']);
  assert.equal(takeDomains(), ['connection', 'consumer']);
});

test('a selector that throws at the data leader ends its consumer only', async () => {
  wrap(CompileCache.prototype, 'get', (call, text: string) => {
    const compiled = call();
    return text.includes('faulty') && typeof compiled === 'function' ? fault : compiled;
  });
  const selector = 'faulty > 1';
  await fill('selected', { value: 'job' });
  const [failing, other] = [await stomp(), await stomp()];
  failing.write('SUBSCRIBE', { id: 's', destination: '/queue/selected', selector });
  assert.match((await failing.next()).body.toString(), 'the selector failed');
  other.write('SUBSCRIBE', { id: 's', destination: '/queue/selected', selector: 'a IS NULL' });
  assert.equal(await other.bodies(1), ['job']);

  const durable = new StompClient(addressOf('stomp'));
  await durable.connect({ 'client-id': 'c' });
  const subscription = { id: 's', destination: '/topic/d', 'activemq.subscriptionName': 'n' };
  await durable.must('SUBSCRIBE', { ...subscription, selector });
  await other.must('SEND', { destination: '/topic/d' }, 'news');
  assert.match((await durable.next()).body.toString(), 'the selector failed');
  assert.equal([...new Set(takeDomains())], ['consumer']);
});

test('an exception in Raft is not contained by the connection that led there', async () => {
  const { service } = await openTarget(SHARD_CASES['kafka'] as ListenerCase);
  throwOnce(Replica.prototype, 'transferLeadership');
  const call = () => service.transferLeadership(keyOf(service), 1, () => {});
  assert.throws(() => service.boundary.run(call), /injected/);
  const crash = await waitFor(
    'the crash',
    () => cluster.settle().catch(({ cause }) => cause),
    SOON,
  );
  assert.equal([isFatal(crash), [...new Set(takeDomains())]], [true, ['node']]);
});

test.run();
