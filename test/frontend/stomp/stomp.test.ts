/** STOMP on three nodes: raw frames, and stompjs over TCP and WebSocket. */
import { once } from 'node:events';
import { Client, type IMessage, type IStompSocket } from '@stomp/stompjs';
import { TCPWrapper } from '@stomp/tcp-wrapper';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { WebSocket } from 'ws';
import { waitFor } from '../../support/wait-for.js';
import { stompFixture } from './fixture.js';
import type { RawClient } from './raw-client.js';
import { frame, type Headers } from './wire.js';

const stomp = stompFixture(test, () => ({ nodes: 3 }));

async function sendAll(client: RawClient, destination: string, bodies: string, more: Headers = {}) {
  for (const body of bodies)
    client.write('SEND', { destination, persistent: 'true', ...more }, body);
  await client.must('BEGIN', { transaction: 'barrier' });
  await client.must('ABORT', { transaction: 'barrier' });
}

async function subscriber(nodeIndex: number, destination: string, more: Headers = {}) {
  const client = await stomp.open(nodeIndex);
  await client.must('SUBSCRIBE', { id: 's', destination, ...more });
  return client;
}

/** What is left in a queue: everything before a new last message. */
async function remaining(destination: string): Promise<string> {
  const client = await subscriber(0, destination);
  await client.must('SEND', { destination, priority: 0 }, '.');
  let bodies = '';
  while (!bodies.endsWith('.')) bodies += (await client.next()).body;
  await client.must('DISCONNECT');
  return bodies.slice(0, -1);
}

const SOCKETS: Record<string, (address: string) => unknown> = {
  TCP: (address) => new TCPWrapper('127.0.0.1', Number(address.split(':')[1])),
  WebSocket: (address) => new WebSocket(`ws://${address}/any/path`, ['v10.stomp', 'v12.stomp']),
};

for (const [name, socketTo] of Object.entries(SOCKETS)) {
  test(`stompjs over ${name}: text, bytes, headers and a transaction`, async () => {
    const webSocketFactory = () => socketTo(stomp.address(1)) as IStompSocket;
    const client = new Client({ webSocketFactory, reconnectDelay: 0 });
    client.activate();
    try {
      await waitFor('the connection', () => client.connected);
      const destination = `/queue/js.${name}`;
      const messages: IMessage[] = [];
      client.subscribe(destination, (it) => messages.push(it), { ack: 'client-individual' });
      const binaryBody = Uint8Array.from({ length: 600_000 }, (_, n) => n);
      client.publish({ destination, body: 'grüße 🌍', headers: { note: ':\r\n\\' } });
      client.publish({ destination, binaryBody });
      await waitFor('two messages', () => messages.length === 2, { timeoutMs: 40_000 });
      const [text, bytes] = messages as [IMessage, IMessage];
      assert.equal([text.body, text.headers['note']], ['grüße 🌍', ':\r\n\\']);
      assert.ok(Buffer.from(bytes.binaryBody).equals(binaryBody));
      const { id: transaction, commit } = client.begin();
      for (const message of messages) message.ack({ transaction });
      client.publish({ destination, body: 'x', headers: { transaction } });
      commit();
      await waitFor('the committed message', () => messages.length === 3, { timeoutMs: 40_000 });
    } finally {
      await client.deactivate();
    }
    assert.is(await remaining(`/queue/js.${name}`), 'x');
  });
}

test("ActiveMQ's headers survive, and only the broker sets its own", async () => {
  const kept = {
    ...{ destination: '/queue/headers', persistent: 'true', priority: '7', type: 't', own: 'x' },
    ...{ 'correlation-id': 'c', 'reply-to': '/topic/a.b', JMSXGroupID: 'g', timestamp: '5' },
    ...{ expires: String(stomp.cluster.clock.now() + 600_000), 'content-length': '1' },
  };
  const forged = { 'message-id': 'f', redelivered: 'true', JMSXUserID: 'f', ' Ack\\r': 'f' };
  const client = await subscriber(2, '/queue/headers');
  await client.must('SEND', { ...kept, ...forged }, 'b');
  const { 'message-id': id, ...headers } = (await client.next()).headers;
  assert.equal(headers, { ...kept, subscription: 's' });
  assert.match(id as string, /^ID/);
  await client.must('SEND', { destination: '/queue/headers', 'reply-to': 'plain' }, 'text');
  const text = (await client.next()).headers;
  assert.equal([text['content-length'], text['persistent']], [undefined, undefined]);
  assert.equal([text['priority'], text['reply-to']], ['4', 'plain']);
});

test('each version acknowledges in its own way, and 1.0 cannot be sent a forged line', async () => {
  const producer = await stomp.open();
  for (const version of ['1.0', '1.1', '1.2']) {
    const destination = `/queue/version.${version}`;
    await sendAll(producer, destination, 'abc', { note: 'x\\nforged\\c1' });
    const client = stomp.dial(1);
    assert.is((await client.connect({ 'accept-version': version })).headers['version'], version);
    await client.must('SUBSCRIBE', { id: 's', destination, ack: 'client' });
    await client.next();
    const { headers } = await client.next();
    assert.is(headers['note'], version === '1.0' ? 'x\\nforged:1' : 'x\\nforged\\c1');
    assert.is('ack' in headers, version === '1.2');
    const ack: Headers =
      version === '1.2'
        ? { id: `${headers['ack']}` }
        : { 'message-id': `${headers['message-id']}`, subscription: 's' };
    await client.must('ACK', ack);
    assert.match(await client.call('ACK', ack), 'unexpected ACK');
    await client.must('DISCONNECT');
    assert.is(await remaining(destination), 'c');
  }
});

test('client-individual: prefetch, NACK to the dead-letter queue, and redelivery', async () => {
  const destination = '/queue/individual';
  const options = { ack: 'client-individual', 'activemq.prefetchSize': 2 };
  const client = await subscriber(1, destination, options);
  await sendAll(client, destination, 'abcd');
  await client.next();
  const b = await client.next();
  await client.must('SEND', { destination: '/topic/elsewhere' });
  assert.equal(client.frames, []);
  await client.must('ACK', { id: `${b.headers['ack']}` });
  await client.must('NACK', { id: `${(await client.next()).headers['ack']}` });
  const { body, headers } = await (await subscriber(2, '/queue/ActiveMQ.DLQ')).next();
  assert.equal([`${body}`, headers['original-destination']], ['c', destination]);
  client.socket.destroy();
  const again = await (await subscriber(0, destination)).next();
  assert.equal([`${again.body}`, again.headers['redelivered']], ['a', 'true']);
});

test('ABORT drops sends and takes back acks, and COMMIT applies both', async () => {
  const client = await subscriber(0, '/queue/tx.in', { ack: 'client' });
  await sendAll(client, '/queue/tx.in', 'a');
  const id = `${(await client.next()).headers['ack']}`;
  for (const end of ['ABORT', 'COMMIT']) {
    client.write('BEGIN', { transaction: 't' });
    await client.must('ACK', { id, transaction: 't' });
    client.write('SEND', { destination: '/queue/tx.out', transaction: 't' }, end);
    await client.must(end, { transaction: 't' });
  }
  assert.match(await client.call('COMMIT', { transaction: 't' }), 'invalid transaction');
  client.write('BEGIN', { transaction: 'open' });
  client.write('SEND', { destination: '/queue/tx.out', transaction: 'open' }, 'never');
  await client.must('DISCONNECT');
  assert.equal([await remaining('/queue/tx.in'), await remaining('/queue/tx.out')], ['', 'COMMIT']);
});

test('receipts keep the order of their frames, also after the client has shut down', async () => {
  const client = stomp.dial(2);
  const targets = ['/queue/new.one', '/topic/t', '/queue/', '/queue/new.two', '/topic/t'];
  const sends = targets.map((destination, receipt) => frame('SEND', { destination, receipt }, 'x'));
  client.socket.end(Buffer.concat([frame('CONNECT'), ...sends]));
  await once(client.socket, 'close');
  assert.equal(
    client.frames.map(({ command, headers }) => `${command} ${headers['receipt-id'] ?? ''}`),
    ['CONNECTED ', 'RECEIPT 0', 'RECEIPT 1', 'ERROR 2', 'RECEIPT 3', 'RECEIPT 4'],
  );
});

test('topics: wildcards, selectors, noLocal and UNSUBSCRIBE', async () => {
  const selective = await subscriber(1, '/topic/price.*', { selector: 'n > 1' });
  const local = await subscriber(2, '/topic/price.>', { 'activemq.noLocal': 'true' });
  const invalid = { id: 'x', destination: '/topic/a', selector: 'n >' };
  assert.not.match(await local.call('SUBSCRIBE', invalid), /^ok$/);
  await local.must('SEND', { destination: '/topic/price.a', n: 1 }, 'low');
  await local.must('SEND', { destination: '/topic/price.a.b', n: 2 }, 'deep');
  await selective.must('SEND', { destination: '/topic/price.b', n: 10 }, 'high');
  for (const client of [selective, local]) {
    const { body, headers } = await client.next();
    assert.equal([`${body}`, headers['destination']], ['high', '/topic/price.b']);
  }
  await local.must('UNSUBSCRIBE', { id: 's' });
  assert.is(await local.call('UNSUBSCRIBE', { id: 's' }), 'no subscription matched');
});

test('a selector that takes many turns gets exactly its messages, in order', async () => {
  const selector = `x LIKE '%${'a_'.repeat(480)}b%'`;
  const durable = await stomp.open(2, { 'client-id': 'costly' });
  const name = { 'activemq.subscriptionName': 'costly' };
  await durable.must('SUBSCRIBE', { id: 's', destination: '/topic/costly', selector, ...name });
  const topic = await subscriber(0, '/topic/costly', { selector });
  const producer = await stomp.open(1);
  for (const destination of ['/topic/costly', '/queue/costly']) {
    for (const [n, last] of [...'bcbb'].entries()) {
      const x = 'a'.repeat(n === 3 ? 960 : 60_000) + last;
      await producer.must('SEND', { destination, x, n });
    }
  }
  const receive = async (client: RawClient) => {
    for (const n of '023') assert.is((await client.next()).headers['n'], n);
  };
  await receive(topic);
  await receive(durable);
  await receive(await subscriber(1, '/queue/costly', { selector, browser: 'true' }));
  await receive(await subscriber(2, '/queue/costly', { selector }));
});

test('a durable subscription keeps messages for its client id, on any node', async () => {
  const durable = { id: 's', destination: '/topic/news', 'activemq.subscriptionName': 'daily' };
  const first = await stomp.open(0, { 'client-id': 'reader' });
  assert.is((await stomp.dial(1).connect({ 'client-id': 'reader' })).command, 'ERROR');
  await first.must('SUBSCRIBE', durable);
  await first.must('DISCONNECT');
  const producer = await stomp.open(1);
  await sendAll(producer, '/topic/news', 'ab');
  const second = await stomp.open(2, { 'client-id': 'reader' });
  await second.must('SUBSCRIBE', durable);
  assert.equal(await second.bodies(2), ['a', 'b']);
  await second.must('UNSUBSCRIBE', durable);
  await sendAll(producer, '/topic/news', 'c');
  await second.must('SUBSCRIBE', durable);
  await sendAll(producer, '/topic/news', 'd');
  assert.equal(await second.bodies(1), ['d']);
});

test('a reply reaches a temporary queue or topic from another node', async () => {
  const server = await subscriber(2, '/queue/requests');
  for (const kind of ['queue', 'topic']) {
    const inbox = `/temp-${kind}/inbox`;
    const client = await subscriber(0, inbox);
    client.write('SEND', { destination: '/queue/requests', 'reply-to': inbox });
    const destination = `${(await server.next()).headers['reply-to']}`;
    assert.match(destination, `/remote-temp-${kind}/`);
    await server.must('SEND', { destination }, 'reply');
    const { body, headers } = await client.next();
    assert.equal([`${body}`, headers['destination']], ['reply', inbox]);
  }
});

test('a browser takes nothing, and an exclusive consumer everything', async () => {
  const destination = '/queue/exclusive';
  const producer = await stomp.open();
  await sendAll(producer, destination, 'ab', { browser: 'end' });
  const browser = await subscriber(1, destination, { browser: 'true' });
  const shown = [await browser.next(), await browser.next(), await browser.next()];
  assert.equal(
    shown.map(({ body, headers }) => headers['browser'] ?? `${body}`),
    ['a', 'b', 'end'],
  );
  const exclusive = await subscriber(1, destination, { 'activemq.exclusive': 'true' });
  await subscriber(2, destination, { 'activemq.exclusive': 'true' });
  await sendAll(producer, destination, 'cdef');
  assert.equal(await exclusive.bodies(6), [...'abcdef']);
});

test('a delayed message waits, and an expired one is not delivered', async () => {
  const { clock } = stomp.cluster;
  const destination = '/queue/timed';
  const client = await subscriber(0, destination);
  await client.must('SEND', { destination, AMQ_SCHEDULED_DELAY: 2_000 }, 'late');
  await client.must('SEND', { destination, expires: 1 }, 'expired');
  await client.must('SEND', { destination }, 'now');
  assert.equal(await client.bodies(1), ['now']);
  await waitFor('the delay', () => clock.advance(1_000).then(() => client.frames.length > 0));
  assert.equal(await client.bodies(1), ['late']);
});

test('a subscriber that does not read leaves the queue to others', async () => {
  const destination = '/queue/slow';
  const slow = await subscriber(0, destination);
  slow.socket.pause();
  const producer = await stomp.open(0);
  const body = Buffer.alloc(1 << 20, 'x');
  for (let n = 0; n < 24; n++) await producer.must('SEND', { destination, n }, body);
  const other = await subscriber(0, destination, { selector: 'n = 23' });
  assert.is((await other.next()).headers['n'], '23');
  slow.socket.resume();
  for (let n = 0; n < 23; n++) assert.is((await slow.next()).headers['n'], `${n}`);
});

test('heartbeats are sent, and a silent client is closed', async () => {
  const client = stomp.dial();
  assert.is((await client.connect({ 'heart-beat': '301,1' })).headers['heart-beat'], '300,301');
  assert.match(await client.fatalError(), 'missed heartbeats');
  assert.ok(client.heartbeats > 0);
});

test('malformed input gets an ERROR, and closes only its connection', async () => {
  const bystander = await stomp.open();
  const connected = (...frames: Buffer[]) => Buffer.concat([frame('CONNECT'), ...frames]);
  const cases: [Buffer, string][] = [
    [Buffer.from('\x00\x01\x02'), 'unknown STOMP command'],
    [frame('SEND', { destination: '/queue/a' }), 'must be CONNECT'],
    [frame('CONNECT', { 'accept-version': '2.0' }), 'no supported version'],
    [frame('CONNECT', { 'heart-beat': 'often' }), 'invalid heart-beat'],
    [frame('CONNECT', { 'content-length': 70_000 }), 'body is larger'],
    [connected(frame('CONNECT')), 'already connected'],
    [connected(frame('SEND')), "needs the header 'destination'"],
    [connected(frame('SEND', { destination: '/queue/a', priority: 'high' })), 'an integer'],
    [connected(frame('SUBSCRIBE', { destination: '/queue/a', ack: 'manual' })), 'ack must be'],
    [connected(frame('NACK', { 'message-id': 'a' })), 'has no NACK'],
    [connected(frame('SEND', { 'content-length': 2 ** 24 + 1 }, 'x'.repeat(1e6))), 'is larger'],
  ];
  const refuse = async ([input, reason]: [Buffer, string]) => {
    const client = stomp.dial();
    client.socket.write(input);
    assert.match(await client.fatalError(), reason);
  };
  await Promise.all(cases.map(refuse));
  await bystander.must('SEND', { destination: '/topic/a' });
});

test('a node that stops says so, and its unacknowledged messages go to others', async () => {
  const client = await subscriber(2, '/queue/stopping', { ack: 'client' });
  await sendAll(client, '/queue/stopping', 'a');
  await client.next();
  await stomp.cluster.stop(3);
  assert.match(await client.fatalError(), 'shutting down');
  assert.equal(await (await subscriber(0, '/queue/stopping')).bodies(1), ['a']);
});

test.run();
