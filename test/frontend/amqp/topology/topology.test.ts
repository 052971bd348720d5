/** The exchange.* and queue.* methods, through amqplib on three nodes. */
import type { ConfirmChannel } from 'amqplib';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { amqpFixture, closeOf, refusal, take } from '../fixture.js';
import { REPLY_CASES } from './reply-cases.js';

const amqp = amqpFixture(test);

function send(channel: ConfirmChannel, exchange: string, key: string, count: number) {
  for (let i = 0; i < count; i++) channel.publish(exchange, key, Buffer.from(`${i}`));
  return channel.waitForConfirms();
}

test("replies have RabbitMQ's codes", async () => {
  for (const [name, [code, ...steps]] of Object.entries(REPLY_CASES)) {
    const channel = await amqp.channel();
    const connectionClose = closeOf(channel.connection as unknown as ConfirmChannel);
    const refused = code === 200 ? undefined : steps.pop();
    for (const step of steps) await step(channel, name);
    if (refused === undefined) continue;
    const reply = await refusal(refused(channel, name));
    assert.is(reply.code || (await connectionClose).code, code, `${name}: ${reply.text}`);
  }
});

test('of concurrent declarations, equal ones all succeed and different ones conflict', async () => {
  const channels = await Promise.all([0, 1, 2].map((node) => amqp.channel(node)));
  await Promise.all(channels.map((channel) => channel.assertQueue('same')));
  const results = await Promise.allSettled(
    channels.map((channel, i) => channel.assertQueue('different', { maxLength: i + 1 })),
  );
  assert.equal(results.map(({ status }) => status).sort(), ['fulfilled', 'rejected', 'rejected']);
});

test('declare, purge and delete count the ready messages, on any node', async () => {
  const [first, second] = [await amqp.channel(0), await amqp.channel(1)];
  await first.assertQueue('a:b');
  await first.bindQueue('', 'amq.direct', '');
  await send(second, 'amq.direct', 'a:b', 4);
  await first.prefetch(1);
  await take(first, 'a:b', 1);
  assert.equal(await second.assertQueue('a:b'), {
    queue: 'a:b',
    messageCount: 3,
    consumerCount: 1,
  });
  for (const [flag, text] of Object.entries({ ifEmpty: 'not empty', ifUnused: 'in use' })) {
    const reply = await refusal((await amqp.channel(2)).deleteQueue('a:b', { [flag]: true }));
    assert.is(reply.text, `PRECONDITION_FAILED - queue 'a:b' in vhost '/' ${text}`);
  }
  assert.is((await second.purgeQueue('a:b')).messageCount, 3);
  await send(second, '', 'a:b', 2);
  assert.is((await second.deleteQueue('a:b')).messageCount, 2);
  await first.assertQueue('a:b');
  await send(second, 'amq.direct', 'a:b', 1);
  assert.is((await second.checkQueue('a:b')).messageCount, 0, 'the binding is gone');
});

test('a length limit keeps the newest messages', async () => {
  const channel = await amqp.channel();
  await channel.assertQueue('short', { maxLength: 2 });
  await send(channel, '', 'short', 5);
  assert.is((await channel.checkQueue('short')).messageCount, 2);
  assert.is((await take(channel, 'short', 2)).map(({ content }) => content).join(), '3,4');
});

test('an exclusive queue is locked, and is gone when its connection has closed', async () => {
  const owner = await amqp.connect(0);
  const { queue } = await (await owner.createChannel()).assertQueue('', { exclusive: true });
  assert.match(queue, /^amq\.gen-[\w-]{22}$/);
  for (const method of ['checkQueue', 'assertQueue', 'purgeQueue', 'deleteQueue'] as const) {
    assert.is((await refusal((await amqp.channel(1))[method](queue))).code, 405);
  }
  assert.is((await refusal((await amqp.channel(0)).bindQueue(queue, 'amq.topic', ''))).code, 405);
  await owner.close();
  assert.is((await refusal((await amqp.channel(2)).checkQueue(queue))).code, 404);
});

test('a fenced node loses its exclusive queues, and disconnects their owners', async () => {
  const owner = await amqp.connect(2);
  await (await owner.createChannel()).assertQueue('mine', { exclusive: true });
  const closed = closeOf(owner);
  amqp.cluster.cut(3);
  await amqp.advanceUntil('the queue is deleted', async () => {
    return (await refusal((await amqp.channel(0)).checkQueue('mine'))).code === 404;
  });
  amqp.cluster.heal();
  await amqp.cluster.clock.advance(2_000);
  assert.is((await closed).code, 320);
});

test.run();
