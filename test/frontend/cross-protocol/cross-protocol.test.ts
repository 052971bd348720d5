/** What one protocol writes, every protocol reads. docs/cross-protocol.md has the mapping. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { startCluster, type TestCluster } from '#src/testing/start-cluster.js';
import { RawClient as StompClient } from '../stomp/raw-client.js';
import {
  type Client,
  type Message,
  type Outgoing,
  openMqtt,
  PROTOCOLS,
  post,
} from './protocols.js';

const EVERY_BYTE = Buffer.from(Array.from({ length: 256 }, (_, byte) => byte));
const HEADERS = { 'trace-id': 'a1', Greeting: 'grüße 🌍' };

let cluster: TestCluster;
const clients = new Map<string, Client>();

function messagesOf(writer: string): Outgoing[] {
  const common = { key: `clé-${writer}`, headers: HEADERS };
  return [
    { ...common, isText: true, body: Buffer.from(`${writer} says\r\n\n"héllo" 🌍`) },
    { ...common, isText: false, body: Buffer.concat([EVERY_BYTE, Buffer.from(writer)]) },
  ];
}

/** NSQ has only a body. */
function compared({ body, key, headers }: Message, protocols: readonly string[]): unknown[] {
  if (protocols.includes('nsq')) return [body.toString('hex')];
  return [body.toString('hex'), key, ...Object.keys(HEADERS).map((name) => headers[name])];
}

test.before(async () => {
  cluster = await startCluster({ nodes: 3 });
  for (const [name, open] of Object.entries(PROTOCOLS)) {
    clients.set(name, await open(cluster, clients.size % 3));
  }
});
test.after(async () => {
  await Promise.all(Array.from(clients.values(), (client) => client.close()));
  await cluster?.close();
});

for (const reader of Object.keys(PROTOCOLS)) {
  test(`${reader} reads the body, key and headers that each protocol writes`, async () => {
    const queue = `for-${reader}`;
    await post(`${cluster.urls[0]}/queues`, { name: queue });
    const written: { writer: string; message: Outgoing }[] = [];
    for (const [writer, client] of clients) {
      for (const message of messagesOf(writer)) {
        await client.write(queue, message);
        written.push({ writer, message });
      }
    }
    const read = await (clients.get(reader) as Client).read(queue, written.length);
    assert.is(read.length, written.length);
    // JMS and STOMP write a higher default priority, so the order differs.
    const byBody = new Map(read.map((message) => [message.body.toString('hex'), message]));
    for (const { writer, message } of written) {
      const got = byBody.get(message.body.toString('hex'));
      assert.ok(got, `the ${message.isText ? 'text' : 'bytes'} of ${writer} did not arrive`);
      const pair = [writer, reader];
      assert.equal(compared(got, pair), compared(message, pair), `written by ${writer}`);
    }
  });
}

test('an MQTT topic, a STOMP topic and the pubsub log meet', async () => {
  const mqtt = await openMqtt(cluster, 0);
  const stomp = new StompClient(cluster.brokersOf('stomp')[1] as string);
  const kafka = clients.get('kafka') as Client;
  try {
    await stomp.connect();
    await stomp.must('SUBSCRIBE', { id: 's', destination: '/topic/plant.*' });
    await mqtt.client.subscribeAsync('plant/+', { qos: 1 });
    const properties = { userProperties: { by: 'mqtt' } };
    await mqtt.client.publishAsync('plant/a', 'one', { qos: 1, properties });
    await stomp.must('SEND', { destination: '/topic/plant.b', by: 'stomp' }, 'two');
    const third = { key: 'plant/c', body: Buffer.from('three'), headers: { by: 'kafka' } };
    await kafka.write('pubsub', { ...third, isText: true });

    const expected = ['plant/a one mqtt', 'plant/b two stomp', 'plant/c three kafka'];
    const lineOf = (name: unknown, { body, headers }: Omit<Message, 'key'>) =>
      `${name} ${body} ${headers['by']}`;
    const frames = [await stomp.next(), await stomp.next(), await stomp.next()];
    assert.equal(
      frames.map((it) => lineOf(it.headers['destination'], it)),
      expected.map((line) => `/topic/${line.replace('/', '.')}`),
    );
    assert.equal(
      (await mqtt.received(3)).map((it) => lineOf(it.topic, it)),
      expected,
    );
    assert.equal(
      (await kafka.read('pubsub', 3)).map((it) => lineOf(it.key, it)),
      expected,
    );
  } finally {
    stomp.socket.destroy();
    await mqtt.client.endAsync();
  }
});

test.run();
