/** ActiveMQ's destinations across the nodes of one cluster, called as a front end would. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import type {
  ConsumeOptions,
  Consumer,
  Received,
} from '#src/service/destinations/consumer-types.js';
import { parseDestination } from '#src/service/destinations/destination.js';
import type { DestinationClient } from '#src/service/destinations/destination-client.js';
import { DestinationError } from '#src/service/destinations/destination-error.js';
import { BODY_BYTES_MAX } from '#src/service/destinations/limits.js';
import type { Message, ReceivedMessage } from '#src/service/destinations/message.js';
import type { ShardService } from '#src/service/service.js';
import { acl } from '../../support/acl.js';
import { ServiceCluster, TIMEOUT_MS, until } from '../delivery/service-cluster.js';
import { int, textMessage } from './messages.js';

const ACK = { kind: 'ack' } as const;
const to = (text: string) => parseDestination(text, 'queue');

let nodes: ServiceCluster;
const clients: DestinationClient[] = [];
const evicted = new Set<DestinationClient>();

function connect(node: number | ShardService, connectionKey?: string): DestinationClient {
  const { destinations } = typeof node === 'number' ? nodes.node(node) : node;
  const client = destinations.connect({ connectionKey, onEvicted: () => evicted.add(client) });
  clients.push(client);
  return client;
}

async function send(client: DestinationClient, name: string, ...all: (string | Message)[]) {
  const sent = all.map((each) => {
    const message = typeof each === 'string' ? textMessage(each) : each;
    return new Promise<void>((resolve, reject) => {
      client.send(to(name), message, (error) => (error === null ? resolve() : reject(error)));
    });
  });
  await Promise.all(sent);
}

async function reasonOf(work: Promise<unknown>): Promise<string> {
  const error = await work.then(() => null).catch((thrown: unknown) => thrown);
  assert.instance(error, DestinationError);
  return (error as DestinationError).reason;
}

class Inbox {
  consumer!: Consumer;
  readonly received: Received[] = [];
  readonly messages: ReceivedMessage[] = [];
  isEnded = false;
  closedBy: string | null = null;

  static async open(
    client: DestinationClient,
    name: string,
    { prefetch = 100, ...options }: Partial<ConsumeOptions> & { prefetch?: number } = {},
  ): Promise<Inbox> {
    const inbox = new Inbox();
    inbox.consumer = await client.consume(to(name), {
      ...options,
      onMessages: (all) => {
        inbox.received.push(...all);
        inbox.messages.push(...all.map(({ message }) => message));
      },
      onEnd: () => {
        inbox.isEnded = true;
      },
      onClosed: ({ reason }) => {
        inbox.closedBy = reason;
      },
    });
    inbox.consumer.setPrefetch(prefetch);
    return inbox;
  }

  at(index: number): Received {
    return this.received[index] as Received;
  }

  /** The bodies, once there are at least `count`. Each `'` is a redelivery. */
  async texts(count: number): Promise<string[]> {
    await until(`${count} messages`, () => this.messages.length >= count);
    return this.messages.map(
      ({ body }, i) => Buffer.from(body ?? []).toString() + "'".repeat(this.at(i).redeliveryCount),
    );
  }
}

test.before(async () => {
  nodes = await ServiceCluster.start();
});
test.after.each(async () => {
  await Promise.all(clients.splice(0).map((client) => client.close()));
});
test.after(() => nodes.cluster.close());

test('a queue keeps order and priority, skips resends, and counts seen messages', async () => {
  const [producer, client] = [connect(1), connect(2)];
  const first = textMessage('a');
  await send(producer, 'jobs:1', first, 'b', textMessage('urgent', { priority: 9 }), 'c');
  await send(connect(3), 'jobs:1', first, 'd');
  const browser = await Inbox.open(client, 'jobs:1', { isBrowser: true });
  await until('the end of the queue', () => browser.isEnded);
  assert.equal(await browser.texts(0), ['a', 'b', 'urgent', 'c', 'd']);

  const inbox = await Inbox.open(client, 'jobs:1', { prefetch: 2 });
  assert.equal(await inbox.texts(2), ['urgent', 'a']);
  inbox.consumer.markDelivered(inbox.at(1));
  inbox.consumer.settle(inbox.at(0), ACK);
  assert.equal(await inbox.texts(4), ['urgent', 'a', 'b', 'c']);
  assert.is(await reasonOf(producer.delete(to('jobs:1'))), 'illegal-state');
  await inbox.consumer.close((received) => received === inbox.at(1));

  const puller = await Inbox.open(producer, 'jobs:1', { prefetch: 0 });
  for (let count = 1; count <= 4; count++) {
    puller.consumer.pull(0, () => assert.unreachable('the queue has a message'));
    assert.is((await puller.texts(count)).length, count);
  }
  await new Promise<void>((onTimeout) => puller.consumer.pull(20, onTimeout));
  assert.equal(await puller.texts(4), ["a'", 'b', 'c', 'd']);
});

test('poisoned and expired messages go to ActiveMQ.DLQ if they are persistent', async () => {
  const client = connect(1);
  const expired = textMessage('expired', { expiresAtMs: 1 });
  await send(client, 'risky', textMessage('volatile', { isPersistent: false }), 'poison');
  const inbox = await Inbox.open(client, 'risky');
  await inbox.texts(2);
  for (const each of inbox.received) inbox.consumer.settle(each, { kind: 'poison', cause: 'bad' });
  const letters = await Inbox.open(connect(2), 'ActiveMQ.DLQ');
  await letters.texts(1);
  await send(client, 'risky', expired);
  assert.equal(await letters.texts(2), ['poison', 'expired']);
  for (const [i, cause] of ['bad', 'Message Expired'].entries()) {
    const { originalDestination, properties, expiresAtMs } = letters.messages[i] as ReceivedMessage;
    assert.equal([originalDestination, expiresAtMs], [to('risky'), 0]);
    assert.is(properties.get('dlqDeliveryFailureCause')?.value, cause);
  }
});

test('wildcards, composites, selectors, delays and exclusive consumers', async () => {
  const client = connect(1);
  const options = { selector: 'n > 1' };
  const queues = await Inbox.open(connect(2), 'w.*', options);
  const topics = await Inbox.open(connect(3), 'topic://w.>', options);
  const own = await Inbox.open(client, 'topic://w.t', { noLocal: true });
  const numbered = (n: number, extra = {}) => textMessage(`${n}`, {}, { n: int(n), ...extra });
  const late = numbered(3, { AMQ_SCHEDULED_DELAY: int(200) });
  await send(client, 'w.a,w.b,topic://w.t', late, numbered(1), numbered(2));
  assert.equal((await queues.texts(4)).sort(), ['2', '2', '3', '3']);
  assert.equal(await topics.texts(2), ['2', '3']);
  assert.equal(topics.at(0).destination, to('topic://w.t'));
  await send(connect(2), 'topic://w.t', 'other');
  assert.equal(await own.texts(1), ['other']);
  assert.is(await reasonOf(Inbox.open(client, 'w.a', { selector: 'n >' })), 'invalid-selector');

  const ordinary = await Inbox.open(connect(2), 'single');
  const exclusive = await Inbox.open(connect(3), 'single', { isExclusive: true });
  await send(client, 'single', 'x', 'y');
  assert.equal(await exclusive.texts(2), ['x', 'y']);
  await exclusive.consumer.close(() => false);
  assert.equal(await ordinary.texts(2), ['x', 'y']);
});

test('durable subscriptions and virtual topics keep messages for absent consumers', async () => {
  const [producer, client] = [connect(1), connect(2, 'key')];
  const durable = { durableName: 'd' };
  await client.claimClientId('app');
  assert.is(await reasonOf(producer.claimClientId('app')), 'invalid-client-id');
  await (await Inbox.open(client, 'topic://VirtualTopic.X', durable)).consumer.close();
  await producer.create(to('Consumer.A.VirtualTopic.X'));
  await send(producer, 'topic://VirtualTopic.X,topic://VirtualTopic.Y', 'kept');
  const virtual = await Inbox.open(producer, 'Consumer.A.VirtualTopic.X');
  assert.equal(await virtual.texts(1), ['kept']);

  const successor = connect(3, 'key');
  await successor.claimClientId('app');
  await until('the eviction', () => evicted.has(client));
  const resumed = await Inbox.open(successor, 'topic://VirtualTopic.X', durable);
  assert.equal(await resumed.texts(1), ['kept']);
  assert.is(await reasonOf(successor.unsubscribe('d')), 'illegal-state');
  await resumed.consumer.close();
  const changed = await Inbox.open(successor, 'topic://VirtualTopic.*', durable);
  await send(producer, 'topic://VirtualTopic.Y', 'new');
  assert.equal(await changed.texts(1), ['new']);
  await changed.consumer.close();
  await successor.unsubscribe('d');
  assert.is(await reasonOf(successor.unsubscribe('d')), 'invalid-destination');
});

test('a shared subscription keeps each group with one member, until the last leaves', async () => {
  const client = connect(1);
  const options = { shareName: 'workers' };
  const members = [
    await Inbox.open(connect(2), 'topic://s.*', options),
    await Inbox.open(connect(3), 'topic://s.*', options),
  ];
  for (const groupId of 'abcabc')
    await send(client, 'topic://s.t', textMessage(groupId, { groupId }));
  await until('all messages', () => members.flatMap(({ messages }) => messages).length === 6);
  const groups = members.flatMap(({ messages }) => [...new Set(messages.map((m) => m.groupId))]);
  assert.equal(groups.sort(), ['a', 'b', 'c']);
  for (const { consumer } of members) {
    await consumer.close();
    await client.leaveShare(to('topic://s.*'), 'workers');
  }
  const next = await Inbox.open(client, 'topic://s.*', options);
  await send(client, 'topic://s.t', 'new');
  assert.equal(await next.texts(1), ['new']);
});

test('a body of 16 MiB passes, and a larger one is refused', async () => {
  const client = connect(1);
  const inboxes = [await Inbox.open(client, 'large'), await Inbox.open(client, 'topic://large')];
  const body = Buffer.alloc(BODY_BYTES_MAX + 1);
  assert.is(await reasonOf(send(client, 'large', textMessage('', { body }))), 'invalid-message');
  const sent = send(client, 'large,topic://large', textMessage('', { body: body.subarray(1) }));
  assert.ok(client.isBackedUp);
  await Promise.all([sent, new Promise<void>((ready) => client.whenReady(ready))]);
  await until('both copies', () => inboxes.every(({ messages }) => messages.length === 1));
  for (const { messages } of inboxes) assert.is(messages[0]?.body?.length, BODY_BYTES_MAX);
});

test('a temporary destination is announced everywhere, and ends with its connection', async () => {
  const [owner, responder] = [connect(1), connect(2)];
  const changes: string[] = [];
  responder.watchTemporaries((change, { kind }) => changes.push(`${change} ${kind}`));
  const names = ['temp-queue://ID:host.a-1:1:1', 'temp-topic://ID:host.a-1:1:2'];
  for (const name of names) {
    await owner.create(to(name));
    const inbox = await Inbox.open(owner, name);
    assert.is(await reasonOf(Inbox.open(responder, name)), 'invalid-destination');
    await send(responder, name, 'reply');
    assert.equal(await inbox.texts(1), ['reply']);
    assert.equal(inbox.at(0).destination, to(name));
  }
  assert.equal(changes.splice(0), ['added temp-queue', 'added temp-topic']);
  await owner.close();
  await until('the removals', () => changes.length === 2);
  for (const name of names) {
    assert.is(await reasonOf(send(responder, name, 'late')), 'invalid-destination');
  }
});

test('a transaction takes effect as a whole, or not at all', async () => {
  const client = connect(1);
  await send(client, 'in', 'job');
  const input = await Inbox.open(client, 'in', { prefetch: 1 });
  const topic = await Inbox.open(connect(2), 'topic://out');
  await input.texts(1);
  const work = (text: string) => {
    const transaction = client.begin();
    transaction.settle(input.consumer, input.at(0));
    transaction.send(to('out,topic://out'), textMessage(text));
    return transaction;
  };
  work('rolled back').rollback();
  const refused = work('refused');
  assert.throws(() => refused.send(to('temp-queue://gone'), textMessage('')));
  assert.is(await reasonOf(refused.commit()), 'rolled-back');
  assert.is(input.consumer.unsettled.size, 1);
  const committed = work('done');
  await input.consumer.close();
  await committed.commit();
  await send(client, 'in', 'next');
  assert.equal(await (await Inbox.open(client, 'in')).texts(1), ['next']);
  assert.equal(await (await Inbox.open(client, 'out')).texts(1), ['done']);
  assert.equal(await topic.texts(1), ['done']);
});

test('every destination needs its permission, and a consumer is told when it is gone', async () => {
  const admin = nodes.node(1);
  const client = connect(admin.withPrincipal('User:alice'));
  for (const name of ['mine', 'topic://mine', 'Consumer.B.VirtualTopic.X']) {
    assert.is(await reasonOf(Inbox.open(client, name)), 'security');
  }
  for (const name of ['mine', 'topic://mine', 'temp-queue://t']) {
    assert.is(await reasonOf(send(client, name, 'x')), 'security');
  }
  assert.is(await reasonOf(client.create(to('temp-queue://t'))), 'security');
  const bindings = [
    ...['mine', 'pubsub/mine'].map((name) => acl('ALL TOPIC', name)),
    acl('READ GROUP', 'durable:alice:d'),
  ];
  await admin.control({ kind: 'createAcls', bindings }, TIMEOUT_MS);
  await client.claimClientId('alice');
  const inboxes = [
    await Inbox.open(client, 'mine'),
    await Inbox.open(client, 'topic://mine'),
    await Inbox.open(client, 'topic://mine', { durableName: 'd' }),
  ];
  await send(client, 'mine,topic://mine', 'x');
  for (const inbox of inboxes) assert.equal(await inbox.texts(1), ['x']);
  assert.is(inboxes[0]?.messages[0]?.user, 'alice');
  await admin.control({ kind: 'deleteAcls', filters: bindings }, TIMEOUT_MS);
  await until('the closes', () => inboxes.every(({ closedBy }) => closedBy === 'security'));
});

test('a client whose node has died gets its id and subscription back', async () => {
  const lost = connect(3);
  await lost.claimClientId('mobile');
  await Inbox.open(lost, 'topic://news', { durableName: 'd' });
  clients.pop();
  nodes.cluster.kill(3);
  const client = connect(1);
  await send(client, 'topic://news', 'missed');
  await client.claimClientId('mobile');
  const inbox = await Inbox.open(client, 'topic://news', { durableName: 'd' });
  assert.equal(await inbox.texts(1), ['missed']);
});

test.run();
