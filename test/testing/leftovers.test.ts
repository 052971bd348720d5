/** An in-process node never throws into the user's process, and leaves nothing behind in it. */
import { once } from 'node:events';
import { readdirSync } from 'node:fs';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import { setImmediate as nextTurn } from 'node:timers/promises';
import * as tls from 'node:tls';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { failStop } from '#src/base/fail-stop.js';
import { REQUEST } from '#src/frontend/rocketmq/codec/codes.js';
import { MemoryDisk } from '#src/testing/memory-disk.js';
import { type LogLine, startCluster, type TestCluster } from '#src/testing/start-cluster.js';
import { RawClient as MqttClient, publishPacket } from '../frontend/mqtt/raw-client.js';
import { RawClient as RocketMqClient } from '../frontend/rocketmq/raw-client.js';
import { RawClient as StompClient } from '../frontend/stomp/raw-client.js';
import { writeCertificates } from '../support/certificates.js';
import { parseAddress } from '../support/kafka-client.js';
import { tempDir } from '../support/temp-dir.js';
import { sleep, waitFor } from '../support/wait-for.js';

const V2 = 'Content-Type: application/vnd.kafka.v2+json\r\n';
const CONSUMER = '/consumers/g/instances/c';

let cluster: TestCluster;
test.after.each(() => cluster.close());

const descriptorCount = () => readdirSync('/proc/self/fd').length;
const timerCount = () => process.getActiveResourcesInfo().filter((it) => it === 'Timeout').length;

function open(listener: string, nodeIndex = 0): Socket {
  const address = parseAddress(cluster.brokersOf(listener)[nodeIndex] as string);
  const socket =
    listener === 'https'
      ? tls.connect({ ...address, rejectUnauthorized: false })
      : connect(address);
  return socket.on('error', () => undefined);
}

/** Each request has a new connection, so it starts on the fast path. */
function send(socket: Socket, line: string, body = '', headers = ''): Socket {
  const head = `${line} HTTP/1.1\r\nHost: localhost\r\n${headers}`;
  socket.write(`${head}${body && `Content-Length: ${body.length}\r\n`}\r\n${body}`);
  return socket;
}

async function call(socket: Socket, line: string, body = '', headers = ''): Promise<string> {
  const chunks = await send(socket, line, body, `${headers}Connection: close\r\n`).toArray();
  const text = Buffer.concat(chunks).toString();
  assert.match(text, /^HTTP\/1.1 2/, text);
  return text;
}

/** A socket notices the server's close only while it reads. */
async function awaitClosed(sockets: readonly Socket[]): Promise<void> {
  for (const socket of sockets) socket.resume();
  await waitFor('the connections to close', () => sockets.every(({ closed }) => closed));
}

test('a record is read from its file on every node', async () => {
  cluster = await startCluster();
  await call(open('http'), 'POST /topics', '{"name":"notes","partitions":1}');
  await call(open('http'), 'POST /topics/notes/records', 'hello');
  // The record leaves the write buffer.
  await cluster.clock.advance(2_000);
  for (const index of [0, 1, 2]) {
    for (const route of ['records', 'stream']) {
      const line = `GET /topics/notes/partitions/0/${route}`;
      assert.match(await call(open('http', index), line), 'hello');
    }
  }
});

test('close ends the requests in progress, with their timers and descriptors', async () => {
  const https = { name: 'https', protocol: 'http', tls: true };
  const plain = ['kafka', 'http', 'amqp', 'openwire', 'mqtt', 'stomp', 'rocketmq'];
  const listeners = [...plain.map((name) => ({ name })), https];
  const pki = await writeCertificates(tempDir('pki'), [1]);
  const [descriptors, timers] = [descriptorCount(), timerCount()];
  cluster = await startCluster({ nodes: 1, listeners, tls: pki.tls });
  const http = () => open('http');
  const address = (listener: string) => cluster.brokersOf(listener)[0] as string;
  await call(http(), 'POST /topics', '{"name":"t","partitions":1}');
  await call(http(), 'POST /queues', '{"name":"q"}');
  await call(http(), 'POST /consumers/g', '{"name":"c"}', V2);
  await call(http(), `POST ${CONSUMER}/subscription`, '{"topics":["t"]}', V2);
  await call(http(), `GET ${CONSUMER}/records?timeout=1`);
  const mqtt = await new MqttClient(address('mqtt')).connect();
  await mqtt.subscribe('#');
  const stomp = new StompClient(address('stomp'));
  await stomp.connect({ 'heart-beat': '1000,1000' });
  await stomp.must('SUBSCRIBE', { id: 's', destination: '/queue/q' });
  const rocketMq = new RocketMqClient(address('rocketmq'));
  await rocketMq.must(REQUEST.ROUTE, { topic: 't' });

  cluster.slowDisk(1, 60_000);
  void rocketMq.pull('t', 0, { sysFlag: 6, suspendTimeoutMillis: 20_000 });
  mqtt.send(publishPacket('a', 'b'));
  stomp.write('SEND', { destination: '/queue/q', receipt: 'r' }).write('DISCONNECT');
  const sockets = [mqtt.socket, stomp.socket, rocketMq.socket];
  for (const listener of ['http', 'https']) {
    const start = (line: string, body?: string) => send(open(listener), line, body);
    sockets.push(
      ...['records?wait=30000', 'events', 'stream?follow=true'].map((route) =>
        start(`GET /topics/t/partitions/0/${route}`),
      ),
      start(`GET ${CONSUMER}/records?timeout=30000`),
      start('POST /queues/q/receive?wait=30s'),
      start('POST /topics', `{"name":"${listener}"}`),
      start('POST /topics/t/records', 'half-closed').end(),
      send(start('POST /topics/t/records', 'before a fallback'), 'GET /metrics'),
    );
  }
  sockets.push(...listeners.map(({ name }) => open(name)));
  await sleep(300);

  await cluster.close();
  await awaitClosed(sockets);
  assert.is(timerCount(), timers);
  await waitFor('the descriptors to close', () => descriptorCount() <= descriptors);
});

test('a kill closes a connection at any stage of its way to a shard', async () => {
  cluster = await startCluster({ nodes: 1 });
  for (let turns = 0; turns < 8; turns++) {
    const sockets = [open('amqp'), send(open('http'), 'GET /topics')];
    for (let turn = 0; turn < turns; turn++) await nextTurn();
    cluster.kill(1);
    await awaitClosed(sockets);
    await cluster.start(1);
    await cluster.settle();
  }
});

test('the ports of a node that is down refuse connections, and go to no other socket', async () => {
  cluster = await startCluster({ nodes: 1 });
  const listeners = ['kafka', 'http', 'amqp', 'nsq', 'openwire', 'mqtt', 'stomp', 'rocketmq'];
  const ports = listeners.map((name) => parseAddress(cluster.brokersOf(name)[0] as string).port);
  for (let round = 0; round < 2; round++) {
    cluster.kill(1);
    assert.is((await once(open('kafka'), 'error'))[0].code, 'ECONNREFUSED');
    for (let i = 0; i < 2_000; i++) {
      const server = createServer().listen(0, '127.0.0.1');
      await once(server, 'listening');
      const { port } = server.address() as AddressInfo;
      server.close();
      assert.not(ports.includes(port), `port ${port} was handed out`);
    }
    await cluster.start(1);
    await cluster.settle();
  }
});

test('close ends a start or a stop in progress', async () => {
  const timers = timerCount();
  cluster = await startCluster();
  cluster.kill(1);
  const started = cluster.start(1).catch((error) => error.code);
  const stopped = cluster.stop(2);
  await cluster.close();
  assert.equal([await started, await stopped], ['NOT_RUNNING', undefined]);
  assert.is(timerCount(), timers);
});

test('an exception kills only its node, and is reported', async () => {
  const lines: LogLine[] = [];
  cluster = await startCluster({ onLog: (line) => lines.push(line) });
  const { sync } = MemoryDisk.prototype;
  MemoryDisk.prototype.sync = function (file, done) {
    if (!file.path.startsWith('/node-3/')) return sync.call(this, file, done);
    MemoryDisk.prototype.sync = sync;
    sync.call(this, file, () => {
      throw failStop(new Error('injected by a test'));
    });
  };
  const warned = once(process, 'warning');
  await call(open('http'), 'POST /topics', '{"name":"t","partitions":1}');
  assert.match((await warned)[0].message, /^node 3 crashed: .*injected/);
  assert.equal(
    lines.filter(({ message }) => message === 'the node crashed').map(({ node }) => node),
    [3],
  );
  assert.match(await cluster.settle().then(String, String), 'node 3 crashed: injected by a test');
  await cluster.start(3);
  await cluster.settle();
  await call(open('http', 2), 'POST /topics/t/records', 'again');
});

test.run();
