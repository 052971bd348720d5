/** Delivery of topic messages with large, shared bodies, and with names that JMS cannot have. */
import { once } from 'node:events';
import { connectAsync } from 'mqtt';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { WebSocket } from 'ws';
import { startCluster, type TestCluster } from '#src/testing/start-cluster.js';
import { waitFor } from '../../support/wait-for.js';
import { RawClient as OpenWireClient, topic } from '../openwire/raw-client.js';
import { RawClient as StompClient } from '../stomp/raw-client.js';

const BODIES = ['first', 'é-'.repeat(1_000_000), 'between', '0123456789'.repeat(7_000), 'last'];

let cluster: TestCluster;
const addressOf = (listener: string) => cluster.brokersOf(listener)[0] as string;

test.before.each(async () => {
  cluster = await startCluster({ nodes: 1 });
});
test.after.each(() => cluster.close());

async function overMqtt(scheme: string): Promise<() => Promise<string[]>> {
  const client = await connectAsync(`${scheme}://${addressOf('mqtt')}`, { reconnectPeriod: 0 });
  const bodies: string[] = [];
  await client.on('message', (_, body) => bodies.push(`${body}`)).subscribeAsync('big', { qos: 1 });
  return () => waitFor(scheme, () => bodies.length === BODIES.length && bodies);
}

async function overStompWebSocket(): Promise<() => Promise<string[]>> {
  const socket = new WebSocket(`ws://${addressOf('stomp')}`).on('error', () => {});
  const frames: string[] = [];
  socket.on('message', (frame) => frames.push(`${frame}`));
  await once(socket, 'open');
  socket.send('CONNECT\naccept-version:1.2\n\n\0');
  socket.send('SUBSCRIBE\nid:s\ndestination:/topic/big\nreceipt:r\n\n\0');
  await waitFor('the receipt', () => frames.length === 2);
  return async () => {
    await waitFor('the frames', () => frames.length === 2 + BODIES.length);
    return frames.slice(2).map((frame) => frame.slice(frame.indexOf('\n\n') + 2, -1));
  };
}

async function overOpenWire(): Promise<() => Promise<string[]>> {
  const client = await OpenWireClient.connect(addressOf('openwire'));
  const consumer = await client.consume(topic('big'));
  return async () => {
    const bodies: string[] = [];
    for (const _ of BODIES) bodies.push((await consumer.next()).text);
    return bodies;
  };
}

test('large and small messages keep their bytes and their order', async () => {
  const stomp = new StompClient(addressOf('stomp'));
  await stomp.connect();
  await stomp.must('SUBSCRIBE', { id: 's', destination: '/topic/big' });
  const readers = [
    ...[await overMqtt('mqtt'), await overMqtt('ws'), await overStompWebSocket()],
    ...[await overOpenWire(), await overOpenWire(), () => stomp.bodies(BODIES.length)],
  ];
  const sender = await OpenWireClient.connect(addressOf('openwire'));
  for (const body of BODIES) await sender.send(topic('big'), body);
  for (const [i, read] of readers.entries()) {
    assert.ok((await read()).join() === BODIES.join(), `reader ${i}`);
  }
});

test('a JMS consumer gets no name that its client cannot parse', async () => {
  const consumer = await (await OpenWireClient.connect(addressOf('openwire'))).consume(topic('>'));
  const stomp = new StompClient(addressOf('stomp'));
  await stomp.connect();
  const seen = [];
  for (const replyTo of ['/queue/', '/queue/a?x=%', '/queue/a,']) {
    await stomp.must('SEND', { destination: '/topic/t?max=100%', 'reply-to': replyTo }, 'x');
    const { message } = await consumer.next();
    assert.is(message.destination?.name, 't%3Fmax=100%');
    seen.push(message.replyTo?.name);
  }
  assert.equal(seen, [undefined, undefined, 'a']);
});

test.run();
