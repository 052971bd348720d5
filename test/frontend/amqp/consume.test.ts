/** Consuming over AMQP, with amqplib on three nodes. */
import type { ConfirmChannel, ConsumeMessage, GetMessage, Message, Options } from 'amqplib';
import { Kafka } from 'kafkajs';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { tableFromJson } from '#src/protocol/amqp/field-values.js';
import { until } from '../../service/delivery/service-cluster.js';
import { amqpFixture, closeOf, refusal, take } from './fixture.js';
import { handshake, method, RawClient } from './raw-client.js';

const test = suite('AMQP consumers');
const amqp = amqpFixture(test);
const QUORUM = { 'x-queue-type': 'quorum' };

/** A redelivered message is in upper case. */
function textOf(messages: readonly Message[]): string {
  return messages
    .map(({ content, fields }) => (fields.redelivered ? `${content}`.toUpperCase() : `${content}`))
    .join('');
}

/** Sends one message per letter. */
async function send(channel: ConfirmChannel, queue: string, letters: string, options = {}) {
  for (const letter of letters) channel.sendToQueue(queue, Buffer.from(letter), options);
  await channel.waitForConfirms();
}

async function filled(queue: string, letters: string, options: Options.AssertQueue = {}) {
  const channel = await amqp.channel();
  await channel.assertQueue(queue, options);
  await send(channel, queue, letters);
  return channel;
}

async function listen(channel: ConfirmChannel, queue: string, options?: Options.Consume) {
  const messages: ConsumeMessage[] = [];
  const { consumerTag } = await channel.consume(queue, (m) => m && messages.push(m), options);
  return {
    channel,
    messages,
    cancel: () => channel.cancel(consumerTag),
    async sees(expected: string) {
      await until(`${expected} from ${queue}`, () => messages.length >= expected.length);
      assert.is(textOf(messages), expected);
    },
  };
}

async function countsOf(channel: ConfirmChannel, queue: string) {
  const { messageCount, consumerCount } = await channel.checkQueue(queue);
  return [messageCount, consumerCount];
}

test('a channel that deletes its own queue gets delete-ok before the cancel', async () => {
  const clientProperties = tableFromJson({ capabilities: { consumer_cancel_notify: true } });
  const login = method('connection.start-ok', { clientProperties, mechanism: 'ANONYMOUS' });
  const client = new RawClient(amqp.url()).send(...handshake().with(1, login));
  await client.until(/channel.open-ok/);
  for (const name of ['queue.declare', 'basic.consume', 'queue.delete'] as const) {
    assert.is(await client.send(method(name, { queue: 'own' })).next(), `${name}-ok`);
  }
  assert.is(await client.next(), 'basic.cancel');
  client.socket.destroy();
});

test('get counts what is left, and requeued messages keep their order', async () => {
  const channel = await filled('get', 'abcd', { arguments: QUORUM });
  const get = async (noAck = false) => (await channel.get('get', { noAck })) as GetMessage;
  const [a, b, c] = [await get(), await get(), await get()];
  assert.equal([a.fields.messageCount, c.fields.messageCount], [3, 1]);
  channel.reject(c, false);
  channel.nack(b, true);
  const again = [await get(true), await get(true), await get(true)];
  assert.is(textOf(again), 'ABd');
  assert.is(again[0]?.properties.headers?.['x-delivery-count'], 1);
  assert.is(await get(), false);
  channel.ack(a);
  const text = 'PRECONDITION_FAILED - unknown delivery tag 1';
  assert.equal(await closeOf(channel), { code: 406, text });
});

test('cancel keeps the messages, and recover and close requeue them', async () => {
  const other = await filled('held', 'abcd');
  const channel = await amqp.channel(1);
  await channel.prefetch(2);
  const consumer = await listen(channel, 'held');
  await consumer.sees('ab');
  assert.equal(await countsOf(other, 'held'), [2, 1]);
  await channel.recover();
  await consumer.sees('abAB');
  await consumer.cancel();
  await channel.get('held');
  assert.equal(await countsOf(other, 'held'), [1, 0]);
  channel.ack(consumer.messages[2] as Message);
  await channel.close();
  assert.equal(await countsOf(other, 'held'), [3, 0]);
  assert.is(textOf(await take(other, 'held', 3)), 'BCd');
});

test('queues take turns under a global prefetch, and an empty one takes none of it', async () => {
  const [channel] = await Promise.all([filled('g0', ''), filled('g1', 'ab'), filled('g2', 'xy')]);
  await channel.prefetch(1, true);
  await listen(channel, 'g0');
  const first = await listen(channel, 'g1');
  await first.sees('a');
  const second = await listen(channel, 'g2');
  assert.equal(await countsOf(channel, 'g2'), [2, 1]);
  channel.ackAll();
  await until('a second message', () => first.messages.length + second.messages.length === 2);
  channel.ackAll();
  await second.sees('x');
  await first.sees('ab');
  assert.equal(await countsOf(channel, 'g2'), [1, 1]);
  await channel.prefetch(2, true);
  await second.sees('xy');
});

test('one of the racing exclusive consumers wins, and auto-delete follows it', async () => {
  const other = await filled('solo', '', { autoDelete: true });
  const channels = await Promise.all([0, 1, 2].map((node) => amqp.channel(node)));
  const racing = channels.map((channel) => listen(channel, 'solo', { exclusive: true }));
  const winners = (await Promise.allSettled(racing)).filter((r) => r.status === 'fulfilled');
  assert.is(winners.length, 1);
  const text = "ACCESS_REFUSED - queue 'solo' in vhost '/' in exclusive use";
  assert.equal(await refusal(listen(await amqp.channel(), 'solo')), { code: 403, text });
  await winners[0]?.value.cancel();
  assert.is((await refusal(other.checkQueue('solo'))).code, 404);
});

test('a single active consumer is replaced when it leaves or is outranked', async () => {
  const single = { arguments: { ...QUORUM, 'x-single-active-consumer': true } };
  const channel = await filled('single', '', single);
  const first = await listen(await amqp.channel(1), 'single');
  const second = await listen(await amqp.channel(2), 'single');
  await send(channel, 'single', 'abc');
  await first.sees('abc');
  await first.channel.close();
  await second.sees('ABC');
  const preferred = await listen(channel, 'single', { priority: 1 });
  await amqp.cluster.clock.advance(200);
  await send(channel, 'single', 'd');
  assert.equal(await countsOf(channel, 'single'), [1, 2]);
  second.channel.ackAll();
  await preferred.sees('d');
});

test('a higher priority is served first, from any node', async () => {
  const channel = await filled('ranked', '');
  const low = await listen(await amqp.channel(1), 'ranked');
  await channel.prefetch(3);
  const high = await listen(channel, 'ranked', { priority: 9 });
  await channel.checkQueue('ranked');
  await send(channel, 'ranked', 'abcde');
  await high.sees('abc');
  await low.sees('de');
});

test('a TTL of 0 reaches only a waiting consumer', async () => {
  for (const exclusive of [false, true]) {
    const queue = `now-${exclusive}`;
    const channel = await filled(queue, '', { exclusive });
    await send(channel, queue, 'a', { expiration: 0 });
    assert.is(await channel.get(queue), false);
    const consumer = await listen(channel, queue);
    await channel.checkQueue(queue);
    await send(channel, queue, 'b', { expiration: 0 });
    await consumer.sees('b');
  }
});

test('the consumers of a deleted queue or stream are notified', async () => {
  for (const type of ['classic', 'stream']) {
    const channel = await filled(type, '', { arguments: { 'x-queue-type': type } });
    const events: unknown[] = [];
    await channel.prefetch(1);
    await channel.consume(type, (message) => events.push(message));
    await (await amqp.channel(1)).deleteQueue(type);
    await until('the notification', () => events.length > 0);
    assert.equal(events, [null]);
  }
});

test('a late ack closes the channel and requeues the message', async () => {
  const channel = await filled('late', 'a', { arguments: { 'x-consumer-timeout': 50 } });
  const closed = closeOf(channel);
  await listen(channel, 'late');
  assert.match((await closed).text, 'timed out. Timeout value used: 50 ms');
  assert.is(textOf(await take(await amqp.channel(), 'late', 1, { noAck: true })), 'A');
});

test('a queue expires unless it is consumed, read or redeclared', async () => {
  const channel = await amqp.channel();
  const used = ['consumed', 'read', 'redeclared'];
  for (const queue of [...used, 'unused']) await channel.assertQueue(queue, { expires: 30_000 });
  await listen(channel, 'consumed');
  await amqp.cluster.clock.advance(16_000);
  await channel.get('read');
  await channel.checkQueue('redeclared');
  await amqp.cluster.clock.advance(1_000);
  await amqp.cluster.clock.advance(16_000);
  for (const queue of used) await channel.checkQueue(queue);
  assert.is((await refusal(channel.checkQueue('unused'))).code, 404);
});

test('a stream is read from any position, and keeps its messages', async () => {
  const channel = await filled('log', 'ab', { arguments: { 'x-queue-type': 'stream' } });
  await amqp.cluster.clock.advance(60_000);
  const timestamp = { '!': 'timestamp', value: Math.floor(amqp.cluster.clock.now() / 1_000) };
  await send(channel, 'log', 'c', { headers: { 'x-stream-filter-value': 'red' } });
  const from = async (offset: unknown, prefetch = 9, more = {}) => {
    const reader = await amqp.channel(1);
    await reader.prefetch(prefetch);
    return listen(reader, 'log', { arguments: { 'x-stream-offset': offset, ...more } });
  };
  const starts = ['first', 1, 'last', timestamp, '30s', 'next', 99];
  const readers = await Promise.all(starts.map((start) => from(start)));
  await send(channel, 'log', 'd');
  const expected = ['abcd', 'bcd', 'cd', 'cd', 'cd', 'd', 'd'];
  await Promise.all(expected.map((letters, i) => readers[i]?.sees(letters)));
  await (await from(0, 1, { 'x-stream-filter': 'red' })).sees('c');
  const slow = await from(0, 1);
  await slow.sees('a');
  slow.channel.ackAll();
  await slow.sees('ab');
  assert.is(slow.messages[1]?.properties.headers?.['x-stream-offset'], 1);
  assert.is((await refusal(from('soon'))).code, 406);
  assert.is((await refusal(from('first', 0))).code, 406);
});

test('a topic of several partitions is consumed as a queue', async () => {
  const admin = new Kafka({ brokers: [...amqp.cluster.brokers], logLevel: 0 }).admin();
  await admin.createTopics({ topics: [{ topic: 'wide', numPartitions: 3 }] });
  await admin.disconnect();
  const channel = await filled('wide', '');
  for (const letter of 'abcdef') await send(channel, 'wide', letter);
  const got = (await channel.get('wide')) as GetMessage;
  assert.is(got.fields.messageCount, 5);
  const rest = await take(channel, 'wide', 5);
  assert.is([...textOf([got, ...rest])].sort().join(''), 'abcdef');
});

test('consumers carry on through failovers, and inherit from a dead node', async () => {
  const { cluster } = amqp;
  const channel = await filled('heir', 'a', { arguments: { 'x-single-active-consumer': true } });
  await (await listen(await amqp.channel(1), 'heir')).sees('a');
  const heir = await listen(channel, 'heir');
  cluster.kill(2);
  await cluster.clock.advance(20_000);
  await heir.sees('A');
  await cluster.start(2);
  await cluster.settle();
  cluster.kill(3);
  channel.ackAll();
  await send(channel, 'heir', 'b');
  await heir.sees('Ab');
  await channel.close();
  assert.equal(await countsOf(await amqp.channel(), 'heir'), [1, 0]);
});

test.run();
