/** Connections and channels: handshakes, ordering, bad input and backpressure. */
import { once } from 'node:events';
import { setImmediate as nextTurn, setTimeout as sleep } from 'node:timers/promises';
import fc from 'fast-check';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { HANDLERS } from '#src/frontend/amqp/handlers.js';
import { PROTOCOL_HEADER } from '#src/protocol/amqp/frames.js';
import type { MethodName } from '#src/protocol/amqp/methods.js';
import { methods } from '../../protocol/amqp/arbitraries.js';
import { until } from '../../service/delivery/service-cluster.js';
import { amqpFixture, closeOf, refusal, take } from './fixture.js';
import { managementApi } from './http/api.js';
import { frame, handshake, method, publish, RawClient } from './raw-client.js';

const MiB = 1024 * 1024;
const bugs: unknown[] = [];
const amqp = amqpFixture(test, {
  onLog: (line) => void (line.message.includes('unexpectedly') && bugs.push(line)),
});
const open = () => RawClient.open(amqp.url());

/** A basic.publish up to its content header. */
function announce(bodyBytes: number, channel = 1, flags = 0): Buffer {
  const header = Buffer.alloc(14);
  header.writeUInt16BE(60);
  header.writeUInt32BE(bodyBytes, 8);
  header.writeUInt16BE(flags, 12);
  return Buffer.concat([method('basic.publish', {}, channel), frame(2, channel, header)]);
}

test('bodies of any size cross nodes and frame sizes', async () => {
  const [sender, receiver] = [await amqp.channel(0), await amqp.channel(1, { frameMax: 4096 })];
  await sender.assertQueue('sizes');
  const bodies = [0, 1, 4088, 4089, 131_064, 500_000].map((size) => Buffer.alloc(size, 'abcdefg'));
  for (const body of bodies) sender.sendToQueue('sizes', body);
  await sender.waitForConfirms();
  const messages = await take(receiver, 'sizes', bodies.length);
  assert.ok(messages.every(({ content }, index) => bodies[index]?.equals(content)));
});

test('another protocol gets the supported header', async () => {
  for (const header of ['AMQP\x03\x01\x00\x00', 'AMQP\x01\x01\x08\x00', 'GET / HTTP/1.1\r\n']) {
    const { socket } = new RawClient(amqp.url()).send(Buffer.from(header));
    assert.equal(Buffer.concat(await socket.toArray()), PROTOCOL_HEADER);
  }
});

test('input may arrive byte by byte', async () => {
  const client = new RawClient(amqp.url());
  for (const byte of Buffer.concat([...handshake(), publish({ mandatory: true })])) {
    await nextTurn(client.send(Buffer.of(byte)));
  }
  assert.is(await client.until(/return|close/), 'basic.return 312 NO_ROUTE');
});

test('a bad handshake is refused with its cause', async () => {
  const cases: [Buffer[], RegExp][] = [
    [handshake('guest:wrong'), /403 ACCESS_REFUSED - Login was refused/],
    [handshake(undefined, { frameMax: 100 }), /530 .* frame_max = 100 is lower/],
    [handshake(undefined, { channelMax: 5000 }), /530 .* channel_max = 5000 is higher/],
    [
      [...handshake(undefined, { channelMax: 1 }), method('channel.open', {}, 2)],
      /530 .* channel_max \(1\)/,
    ],
    [
      [...handshake().slice(0, 3), method('connection.open', { vhost: 'x' })],
      /530 .* vhost x not found/,
    ],
    [
      [PROTOCOL_HEADER, method('connection.start-ok', { mechanism: 'EXTERNAL' })],
      /503 .* mechanism/,
    ],
  ];
  for (const [frames, expected] of cases) {
    assert.match(await new RawClient(amqp.url()).send(...frames).until(/close/), expected);
  }
});

test('a protocol violation closes the connection with its code', async () => {
  const unfinished = [2, 3, 4, 5, 6, 7, 8, 9].flatMap((id) => [
    method('channel.open', {}, id),
    announce(16 * MiB, id),
    frame(3, id, [0]),
  ]);
  const cases: [number, ...Buffer[]][] = [
    [501, frame(9, 1)],
    [501, frame(8, 0).fill(0, 7)],
    [501, Buffer.of(1, 0, 1, 255, 255, 255, 255)],
    [501, frame(1, 1, [0, 99, 0, 99])],
    [501, method('queue.declare', { queue: '\udcff' })],
    [501, announce(1), frame(3, 1, [1, 2])],
    [501, announce(0, 1, 0x8000)],
    [503, method('basic.deliver')],
    [504, method('channel.open')],
    [504, method('basic.qos', {}, 2)],
    [504, method('basic.qos', {}, 0)],
    [505, frame(3, 1)],
    [505, frame(8, 1)],
    [505, method('basic.publish'), method('basic.qos')],
    [505, announce(1), method('basic.qos')],
    [506, ...unfinished],
    [540, method('channel.flow')],
  ];
  for (const [code, ...frames] of cases) {
    const client = (await open()).send(...frames);
    assert.match(await client.until(/close/), `connection.close ${code}`);
    client.socket.end(method('connection.close-ok'));
    assert.is(await client.next(), 'end');
  }
});

test('after close-ok, the client is the first to close the socket', async () => {
  const client = (await open()).send(method('connection.close'));
  assert.is(await client.next(), 'connection.close-ok');
  const next = client.next();
  assert.is(await Promise.race([next, sleep(100, 'open')]), 'open');
  client.socket.end();
  assert.is(await next, 'end');
});

test('a failed channel drops its input until close-ok, and its number can be reused', async () => {
  const client = (await open()).send(announce(16 * MiB + 1), frame(3, 1, [0]), method('basic.qos'));
  assert.match(
    await client.next(),
    'channel.close 406 PRECONDITION_FAILED - message size 16777217',
  );
  client.send(publish({}), method('channel.close-ok'), method('channel.open'));
  assert.is(await client.next(), 'channel.open-ok');

  client.send(publish({ exchange: 'missing' }), method('channel.close'));
  assert.match(await client.next(), 'channel.close 404');
  assert.is(await client.next(), 'channel.close-ok');
  client.send(method('channel.close-ok'), method('channel.open'));
  assert.is(await client.next(), 'channel.open-ok');
});

test('commands wait behind a declaration, and every kind of close waits for them', async () => {
  const channel = await amqp.channel(1);
  for (const queue of ['channel.close', 'connection.close', 'end'] as const) {
    const client = await open();
    // More than the backlog holds.
    const count = queue === 'end' ? 9_000 : 10;
    client.send(method('queue.declare', { queue, noWait: true }));
    client.send(...Array(count).fill(publish({ routingKey: queue })));
    if (queue === 'end') client.socket.end();
    else client.send(method(queue));
    assert.is(await client.next(), queue === 'end' ? 'end' : `${queue}-ok`);
    assert.is((await channel.checkQueue(queue)).messageCount, count);
  }
});

test('deliveries pause for a client that does not read', async () => {
  const channel = await amqp.channel();
  const ready = async () => (await channel.assertQueue('slow')).messageCount;
  await ready();
  for (let i = 0; i < 60; i++) channel.sendToQueue('slow', Buffer.alloc(MiB / 2));
  await channel.waitForConfirms();
  const client = (await open()).send(method('basic.consume', { queue: 'slow', noAck: true }));
  await until('the first deliveries', async () => (await ready()) < 60);
  await amqp.cluster.clock.advance(1_000);
  assert.ok((await ready()) > 0);
  for (let i = 0; i < 60; i++) assert.is(await client.until(/deliver/), 'basic.deliver');
});

test('heartbeats follow real time, and a silent client is dropped', async () => {
  const client = await RawClient.open(amqp.url(), undefined, { heartbeat: 1 });
  const beating = setInterval(() => client.send(frame(8, 0)), 500);
  await amqp.cluster.clock.advance(5_000);
  clearInterval(beating);
  assert.is(await client.send(method('basic.qos')).next(), 'basic.qos-ok');
  assert.is(await client.next(), 'end');
  assert.ok(client.heartbeats >= 3);
});

test('random commands get replies, and cause no internal error', async () => {
  const sessions = fc.array(methods(Object.keys(HANDLERS) as MethodName[]), { minLength: 3 });
  for (const session of fc.sample(sessions, { seed: 91, numRuns: 60 })) {
    const client = await open();
    for (const { name, args } of session) {
      client.send(name === 'basic.publish' ? publish(args) : method(name, args));
    }
    const reply = await client.send(method('connection.close')).until(/ 541 |connection.close-ok/);
    assert.is(reply, 'connection.close-ok');
  }
  assert.equal(bugs, []);
});

test('full disks block a publisher until there is space', async () => {
  const { cluster } = amqp;
  const connection = await amqp.connect();
  const channel = await connection.createConfirmChannel();
  await channel.assertQueue('blocked');
  for (const nodeId of cluster.nodeIds) cluster.fillDisk(nodeId);
  await amqp.advanceUntil('an alarm for every disk', async () => {
    const nodes: { disk_free_alarm: boolean }[] = await managementApi(amqp).get('/nodes');
    return nodes.every((node) => node.disk_free_alarm);
  });
  channel.sendToQueue('blocked', Buffer.from('kept'));
  assert.equal(await once(connection, 'blocked'), ['low on disk']);
  assert.is((await refusal((await amqp.channel()).checkExchange('missing'))).code, 404);
  cluster.heal();
  await Promise.all([once(connection, 'unblocked'), channel.waitForConfirms()]);
  assert.is((await take(channel, 'blocked', 1))[0]?.content.toString(), 'kept');
});

test('a node that stops requeues its deliveries and closes with 320', async () => {
  const connection = await amqp.connect(2);
  const channel = await connection.createChannel();
  await channel.assertQueue('stopping');
  channel.sendToQueue('stopping', Buffer.from('again'));
  await take(channel, 'stopping', 1);
  const [{ code }] = await Promise.all([closeOf(connection), amqp.cluster.stop(3)]);
  assert.is(code, 320);
  assert.is((await take(await amqp.channel(), 'stopping', 1))[0]?.fields.redelivered, true);
});

test.run();
