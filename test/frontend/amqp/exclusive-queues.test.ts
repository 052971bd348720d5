/** Exclusive queues and direct replies, between the nodes and shards of a cluster. */
import type { Channel, ConfirmChannel, Message, Options } from 'amqplib';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { amqpFixture, closeOf, refusal, take } from './fixture.js';

const REPLY_QUEUE = 'amq.rabbitmq.reply-to';
const amqp = amqpFixture(test, { settings: { 'num.shards': 2 } });

const textsOf = (messages: readonly Message[]) => messages.map(({ content }) => String(content));
const numbers = (count: number) => Array.from({ length: count }, (_, i) => String(i));

/** A node gives its connections to its shards in turn. */
function onEveryShard(): Promise<ConfirmChannel[]> {
  return Promise.all([0, 0, 1, 1, 2, 2].map((node) => amqp.channel(node)));
}

async function declare(channel: Channel, options: Options.AssertQueue = {}): Promise<string> {
  return (await channel.assertQueue('', { exclusive: true, ...options })).queue;
}

/** Resolves with whether the message was confirmed. */
function send(channel: ConfirmChannel, queue: string, text: string, options: Options.Publish = {}) {
  return new Promise<boolean>((resolve) => {
    channel.sendToQueue(queue, Buffer.from(text), options, (error) => resolve(error === null));
  });
}

async function drain(channel: Channel, queue: string): Promise<string[]> {
  const message = await channel.get(queue, { noAck: true });
  return message ? [String(message.content), ...(await drain(channel, queue))] : [];
}

test('every subscriber of a fanout gets the messages of each publisher in order', async () => {
  const channels = await onEveryShard();
  const subscribing = channels.map(async (channel) => {
    await channel.assertExchange('logs', 'fanout');
    const queue = await declare(channel);
    await channel.bindQueue(queue, 'logs', '');
    return { received: take(channel, queue, 40 * channels.length, { noAck: true }) };
  });
  const subscribers = await Promise.all(subscribing);
  for (const text of numbers(40)) {
    for (const [i, channel] of channels.entries())
      channel.publish('logs', `${i}`, Buffer.from(text));
    if (text.endsWith('9')) await new Promise(setImmediate);
  }
  for (const { received } of subscribers) {
    for (const key of numbers(channels.length)) {
      const own = (await received).filter(({ fields }) => fields.routingKey === key);
      assert.equal(textsOf(own), numbers(40));
    }
  }
});

test('direct and topic exchanges select what an exclusive queue gets', async () => {
  const [publisher, owner] = [await amqp.channel(0), await amqp.channel(1)];
  const cases = [
    ['amq.direct', 'kern.error', ['kern.error']],
    ['amq.topic', '*.error', ['kern.error', 'app.error']],
  ] as const;
  for (const [exchange, pattern, expected] of cases) {
    const queue = await declare(owner);
    await owner.bindQueue(queue, exchange, pattern);
    for (const key of ['kern.error', 'kern.info', 'app.error']) {
      publisher.publish(exchange, key, Buffer.from(key));
    }
    await publisher.waitForConfirms();
    assert.equal(await drain(owner, queue), expected);
  }
});

test('replies reach clients on every shard, through a queue or directly', async () => {
  const server = await amqp.channel(0);
  const requests = await declare(server);
  await server.consume(requests, (request) => {
    if (request === null) return;
    const { replyTo, correlationId } = request.properties;
    server.sendToQueue(replyTo, request.content, { correlationId });
    server.ack(request);
  });
  for (const [i, client] of (await onEveryShard()).entries()) {
    for (const replyTo of [await declare(client), REPLY_QUEUE]) {
      const replies = take(client, replyTo, 5, { noAck: true });
      const options = { replyTo, correlationId: `client ${i}` };
      await Promise.all(numbers(5).map((text) => send(client, requests, text, options)));
      assert.equal(textsOf(await replies), numbers(5));
      assert.is((await replies)[0]?.properties.correlationId, options.correlationId);
    }
  }
});

test('a direct reply address exists as long as its consumer, and is always routable', async () => {
  const [client, server] = [await amqp.channel(0), await amqp.channel(1)];
  const requests = await declare(server);
  assert.is((await client.checkQueue(REPLY_QUEUE)).consumerCount, 1);
  const { consumerTag } = await client.consume(REPLY_QUEUE, () => {}, { noAck: true });
  await send(client, requests, 'ping', { replyTo: REPLY_QUEUE });
  const queue = (await take(server, requests, 1))[0]?.properties.replyTo;
  assert.equal(await server.checkQueue(queue), { queue, messageCount: 0, consumerCount: 1 });
  await client.cancel(consumerTag);
  const returned: unknown[] = [];
  server.on('return', (message) => returned.push(message));
  assert.ok(await send(server, queue, 'late', { mandatory: true }));
  assert.equal(returned, []);
  assert.is((await refusal(server.checkQueue(queue))).code, 404);
  const closed = closeOf(client);
  await send(client, requests, 'ping', { replyTo: REPLY_QUEUE });
  assert.is((await closed).text, 'PRECONDITION_FAILED - fast reply consumer does not exist');
});

test('priorities, requeueing, counts, purge and length limits apply', async () => {
  const [publisher, owner] = [await amqp.channel(0), await amqp.channel(2)];
  const fill = (queue: string) =>
    Promise.all([1, 3, 2].map((priority) => send(publisher, queue, `${priority}`, { priority })));
  const ranked = await declare(owner, { maxPriority: 5 });
  await fill(ranked);
  assert.is((await owner.checkQueue(ranked)).messageCount, 3);
  owner.nack((await owner.get(ranked)) as Message);
  assert.equal(await drain(owner, ranked), ['3', '2', '1']);
  await fill(ranked);
  assert.is((await owner.purgeQueue(ranked)).messageCount, 3);
  assert.equal(await drain(owner, ranked), []);

  const dropping = await declare(owner, { maxLength: 2 });
  await fill(dropping);
  assert.equal(await drain(owner, dropping), ['3', '2']);
  const overflow = { 'x-overflow': 'reject-publish' };
  const rejecting = await declare(owner, { maxLength: 2, arguments: overflow });
  assert.equal(await fill(rejecting), [true, true, false]);
  assert.equal(await drain(owner, rejecting), ['1', '3']);
});

test('expired messages move from an exclusive queue to a replicated one and back', async () => {
  const [first, last] = [await amqp.channel(0), await amqp.channel(1)];
  const expiringTo = (deadLetterRoutingKey: string) => {
    return { messageTtl: 5, deadLetterExchange: '', deadLetterRoutingKey };
  };
  const target = await declare(last);
  await first.assertQueue('between', expiringTo(target));
  const source = await declare(first, expiringTo('between'));
  await Promise.all(numbers(3).map((text) => send(first, source, text)));
  await amqp.cluster.clock.advance(2_000);
  const moved = await take(last, target, 3);
  assert.equal(textsOf(moved), numbers(3));
  const deaths = moved[0]?.properties.headers?.['x-death'];
  assert.equal(
    deaths?.map(({ queue }) => queue),
    ['between', source],
  );
});

test('a delayed exchange delivers to an exclusive queue by due time', async () => {
  const [publisher, owner] = [await amqp.channel(0), await amqp.channel(1)];
  const options = { arguments: { 'x-delayed-type': 'fanout' } };
  await owner.assertExchange('later', 'x-delayed-message', options);
  const queue = await declare(owner);
  await owner.bindQueue(queue, 'later', '');
  for (const delay of [3_000, 1]) {
    publisher.publish('later', '', Buffer.from(`${delay}`), { headers: { 'x-delay': delay } });
  }
  await publisher.waitForConfirms();
  await amqp.cluster.clock.advance(3_000);
  assert.equal(textsOf(await take(owner, queue, 2)), ['1', '3000']);
});

test('a node that is cut off does not write to a queue that has been replaced', async () => {
  const [other, owner] = [await amqp.channel(0), await amqp.channel(1)];
  const isolated = await amqp.channel(1);
  await owner.assertQueue('moved', { exclusive: true });
  assert.ok(await send(isolated, 'moved', 'before'));
  amqp.cluster.cut(2);
  await amqp.cluster.clock.advance(10_000);
  await other.assertQueue('moved', { exclusive: true });
  const confirmed = send(isolated, 'moved', 'after');
  await other.checkQueue('moved');
  amqp.cluster.heal();
  await amqp.cluster.clock.advance(3_000);
  assert.ok(await confirmed);
  assert.equal(await drain(other, 'moved'), ['after']);
});

test("the death of the owner's node frees the name and fails no publisher", async () => {
  const [survivor, owner] = [await amqp.channel(0), await amqp.channel(2)];
  const other = await declare(survivor);
  await owner.assertQueue('owned', { exclusive: true });
  assert.ok(await send(survivor, 'owned', 'before'));
  amqp.cluster.kill(3);
  const confirmed = send(survivor, 'owned', 'after', { CC: other });
  assert.equal(textsOf(await take(survivor, other, 1)), ['after']);
  await amqp.cluster.clock.advance(8_000);
  assert.ok(await confirmed);
  assert.is((await survivor.assertQueue('owned', { exclusive: true })).messageCount, 0);
});

test.run();
