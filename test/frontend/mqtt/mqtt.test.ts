/** MQTT on three nodes: mqtt.js for the usual flows, and raw packets for the rules. */
import { generate, type IPublishPacket } from 'mqtt-packet';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { Prng } from '#src/base/prng.js';
import { waitFor } from '../../support/wait-for.js';
import { mqttFixture } from './fixture.js';
import { connectPacket, PERSISTENT, publishPacket } from './raw-client.js';

const mqtt = mqttFixture(test);
const hex = (text: string) => Buffer.from(text.replaceAll(' ', ''), 'hex');
const idOf = ({ messageId }: IPublishPacket) => messageId as number;
const willOf = (topic: string, properties = {}) =>
  ({ topic, payload: Buffer.from(topic), qos: 1, retain: false, properties }) as const;

for (const [scheme, protocolVersion] of [
  ['mqtt', 3],
  ['ws', 4],
  ['mqtt', 5],
  ['ws', 5],
] as const) {
  test(`mqtt.js level ${protocolVersion} over ${scheme}: each QoS keeps its order`, async () => {
    const options = {
      protocolVersion,
      protocolId: protocolVersion === 3 ? 'MQIsdp' : 'MQTT',
    } as const;
    const open = (node: number) => mqtt.library(`${scheme}://${mqtt.address(node)}`, options);
    const [sender, receiver] = await Promise.all([open(0), open(1)]);
    const root = `${scheme}${protocolVersion}`;
    await receiver.client.subscribeAsync(`${root}/+/é`, { qos: 2 });
    const payloads = [Buffer.alloc(0), Buffer.of(0, 255), Buffer.alloc(100_000, 'x')];
    for (const qos of [0, 1, 2] as const) {
      const topic = `${root}/${qos}/é`;
      await Promise.all(payloads.map((it) => sender.client.publishAsync(topic, it, { qos })));
      const messages = await receiver.take(payloads.length);
      assert.equal(
        messages.map((it) => [it.topic, it.qos, it.payload.toString('hex')]),
        payloads.map((it) => [topic, qos, it.toString('hex')]),
      );
    }
  });
}

test('overlapping filters give one copy with all identifiers, and # skips $ topics', async () => {
  const [sender, receiver] = await Promise.all([mqtt.raw(0), mqtt.raw(1)]);
  assert.is(await receiver.subscribe('#', { qos: 0, rh: 2 }, 7), 0);
  assert.is(await receiver.subscribe('over/+', { qos: 1 }, 268_435_455), 1);
  for (const filter of ['a/#/b', 'a+', '$share/g', '$share/+/a', '$queue/', '$queue/#']) {
    assert.is(await receiver.subscribe(filter), 0x8f, filter);
  }
  for (const topic of ['$hidden', 'over/lap', 'over']) await sender.publish(topic, topic);
  const [both, one] = [await receiver.message(), await receiver.message()];
  assert.equal([both.topic, both.qos, one.topic, one.qos], ['over/lap', 1, 'over', 0]);
  assert.equal(
    new Set([both.properties?.subscriptionIdentifier].flat()),
    new Set([7, 268_435_455]),
  );
  receiver.send({ cmd: 'unsubscribe', messageId: 2, unsubscriptions: ['#', 'never'] });
  assert.equal((await receiver.next('unsuback')).granted, [0, 0x11]);
});

test('properties arrive unchanged, aliases resolve, and no-local skips own messages', async () => {
  const [sender, receiver] = await Promise.all([mqtt.raw(0), mqtt.raw(2)]);
  assert.ok(sender.connack?.properties?.assignedClientIdentifier);
  await Promise.all([receiver.subscribe('p'), sender.subscribe('p', { nl: true })]);
  const properties = {
    payloadFormatIndicator: true,
    contentType: 'text/plain',
    responseTopic: 'reply/1',
    correlationData: Buffer.of(0, 255),
  };
  assert.is(await sender.publish('p', 'a', { properties: { ...properties, topicAlias: 64 } }), 0);
  assert.equal((await receiver.message()).properties, properties);
  // b=1, a=, b=2, 1=x: an object would regroup and reorder them.
  const user = hex('26000162 000131 26000161 0000 26000162 000132 26000131 000178');
  const body = Buffer.concat([hex('0000 0002'), Buffer.of(user.length + 3), hex('230040'), user]);
  await sender.send(Buffer.of(0x32, body.length), body).next('puback');
  assert.is((await receiver.message()).topic, 'p');
  assert.ok(receiver.bytes.includes(user));
  receiver.send(publishPacket('p', 'other', { qos: 0 }));
  assert.equal(await sender.texts(1), ['other']);
});

test('a refused message gets its reason code in order, and the connection stays', async () => {
  const client = await mqtt.raw();
  client.send(
    publishPacket('r', 'ok', { messageId: 1 }),
    publishPacket('r', Buffer.of(255), {
      messageId: 2,
      properties: { payloadFormatIndicator: true },
    }),
    publishPacket('r', '', { messageId: 3, properties: { userProperties: { 'mqtt-qos': '0' } } }),
    publishPacket('$queue/a,b', '', { messageId: 4 }),
  );
  for (const expected of [
    [1, 0],
    [2, 0x99],
    [3, 0x83],
    [4, 0x90],
  ]) {
    const { messageId, reasonCode, properties } = await client.next('puback');
    assert.equal([messageId, reasonCode], expected);
    assert.is(properties?.reasonString !== undefined, reasonCode !== 0);
  }
  const refused = await client.send(publishPacket('$queue/', '', { qos: 2 })).next('pubrec');
  assert.is(refused.reasonCode, 0x90);
  // A repeated PUBREL looks the same, and must not fail.
  assert.is((await client.send({ cmd: 'pubrel', messageId: 1 }).next('pubcomp')).reasonCode, 0);
});

test('retained messages follow retain handling and retain-as-published', async () => {
  const [sender, receiver] = await Promise.all([mqtt.raw(0), mqtt.raw(1)]);
  for (const [topic, text] of [
    ['kept/a', 'old'],
    ['kept/b', 'gone'],
    ['kept/b', ''],
  ] as const) {
    await sender.publish(topic, text, { retain: true });
  }
  await sender.send(publishPacket('kept/a', 'new', { qos: 2, retain: true })).next('pubrec');
  const next = () => receiver.message().then(({ payload, retain }) => `${payload} ${retain}`);
  await receiver.subscribe('kept/+', { rh: 1 });
  assert.is(await next(), 'new true');
  await receiver.subscribe('kept/+', { rh: 1 });
  await sender.publish('kept/c', 'live', { retain: true, messageId: 2 });
  assert.is(await next(), 'live false');
  await receiver.subscribe('kept/+', { rh: 2, rap: true });
  await sender.publish('kept/c', 'live', { retain: true, messageId: 2 });
  assert.is(await next(), 'live true');
});

test('a will follows a broken connection or a takeover, but not DISCONNECT', async () => {
  const watcher = await mqtt.raw(2);
  await watcher.subscribe('will/#');
  await (await mqtt.raw(0, { will: willOf('will/polite') })).disconnect();
  (await mqtt.raw(0, { will: willOf('will/broken') })).socket.destroy();
  assert.equal(await watcher.texts(1), ['will/broken']);
  (await mqtt.raw(0, { will: willOf('will/asked') })).send({ cmd: 'disconnect', reasonCode: 4 });
  assert.equal(await watcher.texts(1), ['will/asked']);
  const first = await mqtt.raw(0, { clientId: 'twin', will: willOf('will/twin') });
  await mqtt.raw(1, { clientId: 'twin' });
  assert.is(await first.closure(), 0x8e);
  assert.equal(await watcher.texts(1), ['will/twin']);
});

test("a will precedes the next connection's messages, also as the retained one", async () => {
  const watcher = await mqtt.raw(2);
  await watcher.subscribe('state/#');
  for (const qos of [0, 1, 2] as const) {
    for (const [node, session] of [{}, PERSISTENT].entries()) {
      const topic = `state/${qos}/${node}`;
      const will = { topic, payload: Buffer.from('offline'), qos, retain: true };
      const options = { clientId: topic, will, ...session };
      await mqtt.raw(0, options);
      // In one write, so that the message is there when the connection is accepted.
      const online = publishPacket(topic, 'online', { qos, retain: true });
      mqtt.socket(node).send(connectPacket(options), online, { cmd: 'disconnect', reasonCode: 0 });
      assert.equal(await watcher.texts(2), ['offline', 'online'], topic);
    }
  }
  const late = await mqtt.raw(1);
  await late.subscribe('state/#');
  assert.equal(await late.texts(6), new Array(6).fill('online'));
});

test('time expires messages and sessions, and releases a delayed will', async () => {
  const watcher = await mqtt.raw(2);
  await watcher.subscribe('late/will');
  const brief = { clientId: 'brief', clean: false, properties: { sessionExpiryInterval: 2 } };
  await (await mqtt.raw(0, brief)).disconnect();
  const will = willOf('late/will', { willDelayInterval: 3 });
  const sleeper = await mqtt.raw(0, { clientId: 'sleeper', ...PERSISTENT, will });
  await sleeper.subscribe('late/news');
  await sleeper.send({ cmd: 'disconnect', reasonCode: 4 }).next('end');
  for (const seconds of [2, 100]) {
    await watcher.publish('late/news', `${seconds}`, {
      properties: { messageExpiryInterval: seconds },
    });
  }
  await mqtt.cluster.clock.advance(5_000);
  assert.equal(await watcher.texts(1), ['late/will']);
  assert.is((await mqtt.raw(1, brief)).connack?.sessionPresent, false);
  const { payload, properties } = await (
    await mqtt.raw(1, { clientId: 'sleeper', ...PERSISTENT })
  ).message();
  assert.is(String(payload), '100');
  assert.ok(Number(properties?.messageExpiryInterval) <= 95);
});

test("the client's Receive Maximum and Maximum Packet Size hold", async () => {
  const properties = { receiveMaximum: 1, maximumPacketSize: 100 };
  const [sender, receiver] = await Promise.all([mqtt.raw(0), mqtt.raw(0, { properties })]);
  await receiver.subscribe('small');
  for (const text of ['a', 'x'.repeat(100), 'b']) await sender.publish('small', text);
  const first = await receiver.next('publish');
  await receiver.ping();
  assert.equal(await receiver.send({ cmd: 'puback', messageId: idOf(first) }).texts(1), ['b']);
});

test('a queue keeps messages, and gives an unacknowledged one to the next consumer', async () => {
  const sender = await mqtt.raw(0);
  const properties = { userProperties: { 'x-record-key': 'k' } };
  await sender.publish('$queue/jobs', 'one', { properties });
  const once = publishPacket('$queue/jobs', 'two', { qos: 2 });
  await sender.send(once).next('pubrec');
  await sender.send({ ...once, dup: true }).next('pubrec');
  await sender.publish('$queue/jobs', 'three', { messageId: 2 });
  const first = await mqtt.raw(1, { properties: { receiveMaximum: 1 } });
  assert.is(await first.subscribe('$queue/jobs', { qos: 2 }), 1);
  const held = await first.next('publish');
  assert.equal(
    [held.topic, held.properties?.userProperties?.['x-record-key']],
    ['$queue/jobs', 'k'],
  );
  await first.disconnect();
  const options = { clientId: 'worker', ...PERSISTENT };
  const second = await mqtt.raw(2, options);
  await second.subscribe('$queue/jobs');
  assert.equal((await second.texts(3)).sort(), ['one', 'three', 'two']);
  await second.disconnect();
  await sender.publish('$queue/jobs', 'four', { messageId: 2 });
  assert.equal(await (await mqtt.raw(0, options)).texts(1), ['four']);
});

test('the members of a shared subscription divide its messages', async () => {
  const options = { properties: { receiveMaximum: 1 } };
  const [sender, ...members] = await Promise.all([
    mqtt.raw(0),
    mqtt.raw(1, options),
    mqtt.raw(2, options),
  ]);
  for (const member of members) assert.is(await member.subscribe('$share/g/work.1/+'), 1);
  for (const topic of ['work/1/x', 'work.1/a', 'work.1/b']) await sender.publish(topic, topic);
  const messages = await Promise.all(members.map((member) => member.next('publish')));
  assert.equal(messages.map(({ topic }) => topic).sort(), ['work.1/a', 'work.1/b']);
});

test('a shared subscription ends with UNSUBSCRIBE, also with a message in flight', async () => {
  const [sender, member] = await Promise.all([mqtt.raw(0), mqtt.raw(0)]);
  const filter = '$share/g/left';
  await member.subscribe(filter);
  await sender.publish('left', 'in flight');
  await member.next('publish');
  member.send({ cmd: 'unsubscribe', messageId: 2, unsubscriptions: [filter] });
  await member.next('unsuback');
  await member.disconnect();
  await sender.publish('left', 'no member');
  await sender.subscribe(filter);
  sender.send(publishPacket('left', 'new', { qos: 0 }));
  assert.equal(await sender.texts(1), ['new']);
});

test('malformed input closes only its connection, with the reason code', async () => {
  const bystander = await mqtt.raw();
  const cases: [string, number][] = [
    ['30 05 0002c328 00', 0x81], // Invalid UTF-8.
    ['30 04 000100 00', 0x81], // A null character.
    ['36 06 000161 0001 00', 0x81], // QoS 3.
    ['c1 00', 0x81], // Reserved flags.
    ['c0 01 00', 0x81], // Trailing bytes.
    ['30 ffffffff01', 0x81], // Five bytes of length.
    ['30 06 000161 02 0b01', 0x81], // A subscription identifier in PUBLISH.
    ['30 08 000161 04 0100 0100', 0x82], // A repeated property.
    ['32 06 000161 0000 00', 0x82], // Packet id 0.
    ['30 06 0000 03 230001', 0x82], // An unknown alias.
    ['82 03 0001 00', 0x82], // No filter.
    ['e0 07 00 05 1100000001', 0x82], // An expiry for a session that had none.
    ['10 00', 0x82], // A second CONNECT.
    ['30 04 000123 00', 0x90], // A wildcard in a name.
    ['30 07 000161 03 230041', 0x94], // Alias 65.
    ['30 ffffff7f', 0x95], // 256 MiB, of which nothing follows.
  ];
  const closures = cases.map(async ([bytes]) => [
    bytes,
    await (await mqtt.raw()).send(hex(bytes)).closure(),
  ]);
  assert.equal(await Promise.all(closures), cases);
  const refusals = [
    mqtt.socket(0, 4).send(hex('10 0c 00044d515454 06 02 0000 0000')),
    mqtt.socket(0, 4).send(hex('10 0c 00044d515454 04 00 0000 0000')),
    mqtt.socket().send(connectPacket({ clientId: 'x'.repeat(1_025) })),
    mqtt.socket().send(connectPacket({ properties: { authenticationMethod: 'GS2-KRB5' } })),
  ].map((client) => client.next('connack').then((it) => it.returnCode ?? it.reasonCode));
  assert.equal(await Promise.all(refusals), [1, 2, 0x85, 0x8c]);
  await mqtt.socket().send({ cmd: 'pingreq' }).next('end');
  await bystander.ping();
});

test('a conversation with any one byte damaged ends cleanly', async () => {
  const bystander = await mqtt.raw();
  await bystander.subscribe('intact');
  const properties = { userProperties: { a: 'b' }, messageExpiryInterval: 9, topicAlias: 1 };
  const packets = [
    connectPacket({ will: willOf('damage/will') }),
    { cmd: 'subscribe', messageId: 1, subscriptions: [{ topic: 'damage/#', qos: 2 }] },
    publishPacket('damage/a', 'x', { qos: 2, retain: true, properties }),
    { cmd: 'pubrel', messageId: 1 },
    { cmd: 'disconnect', reasonCode: 0 },
  ] satisfies Parameters<typeof generate>[0][];
  const intact = Buffer.concat(packets.map((it) => generate(it, { protocolVersion: 5 })));
  const random = new Prng(35);
  const sockets = Array.from(intact, (byte, at) => {
    const damaged = Buffer.from(intact).fill(byte ^ random.int(1, 255), at, at + 1);
    return mqtt.socket().socket.removeAllListeners('data').resume().end(damaged);
  });
  await waitFor('the connections to close', () => sockets.every(({ closed }) => closed), {
    timeoutMs: 60_000,
  });
  await (await mqtt.raw()).publish('intact', 'alive');
  assert.equal(await bystander.texts(1), ['alive']);
});

test('a silent client is closed after one and a half keep-alive periods', async () => {
  const startMs = performance.now();
  const client = await mqtt.raw(0, { keepalive: 1 });
  assert.is(await client.closure(), 0x8d);
  assert.ok(performance.now() - startMs >= 1_500);
});

test('a subscriber that does not read delays no other, and later gets everything', async () => {
  const [sender, slow, fast] = await Promise.all([mqtt.raw(0), mqtt.raw(1), mqtt.raw(1)]);
  await Promise.all([slow.subscribe('flood'), fast.subscribe('flood')]);
  slow.socket.pause();
  const numbers = Array.from({ length: 100 }, (_, i) => i);
  for (const i of numbers) {
    await sender.publish('flood', Buffer.alloc(500_000, i));
    assert.is((await fast.message()).payload[0], i);
  }
  slow.socket.resume();
  for (const i of numbers) assert.is((await slow.message()).payload[0], i);
});

test('after a kill, sessions resume elsewhere and repeat no QoS 2 message', async () => {
  const { cluster } = mqtt;
  const [senderOptions, receiverOptions] = ['source', 'sink'].map((clientId) => ({
    clientId,
    ...PERSISTENT,
  }));
  const watcher = await mqtt.raw(2, { clientId: 'watcher', ...PERSISTENT });
  await watcher.subscribe('dead');
  await watcher.disconnect();
  await mqtt.raw(0, { will: willOf('dead') });
  let [sender, receiver] = await Promise.all([
    mqtt.raw(0, senderOptions),
    mqtt.raw(0, receiverOptions),
  ]);
  await receiver.subscribe('resume', { qos: 2 });
  const packets = [1, 2].map((messageId) =>
    publishPacket('resume', `${messageId}`, { qos: 2, messageId }),
  );
  sender.send(...packets);
  const [released, unanswered] = [await receiver.next('publish'), await receiver.next('publish')];
  await receiver.send({ cmd: 'pubrec', messageId: idOf(released) }).next('pubrel');

  cluster.kill(1);
  await cluster.settle();
  [sender, receiver] = await Promise.all([
    mqtt.raw(1, senderOptions),
    mqtt.raw(2, receiverOptions),
  ]);
  assert.equal([sender.connack?.sessionPresent, receiver.connack?.sessionPresent], [true, true]);
  assert.is((await receiver.next('pubrel')).messageId, idOf(released));
  const repeated = await receiver.next('publish');
  assert.equal(
    [repeated.messageId, repeated.dup, String(repeated.payload)],
    [idOf(unanswered), true, '2'],
  );
  for (const packet of packets) {
    await sender.send({ ...packet, dup: true }).next('pubrec');
    await sender.send({ cmd: 'pubrel', messageId: idOf(packet) }).next('pubcomp');
  }
  await sender.send(publishPacket('resume', 'new', { qos: 2, messageId: 1 })).next('pubrec');
  assert.equal(await receiver.texts(1), ['new']);
  await cluster.clock.advance(20_000);
  assert.equal(await (await mqtt.raw(2, { clientId: 'watcher', ...PERSISTENT })).texts(1), [
    'dead',
  ]);
});

test('a node that stops says so', async () => {
  await mqtt.cluster.start(1);
  const client = await mqtt.raw(2);
  const [code] = await Promise.all([client.closure(), mqtt.cluster.stop(3)]);
  assert.is(code, 0x8b);
});

test.run();
