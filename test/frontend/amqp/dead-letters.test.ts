/** Dead-letter exchanges and delayed exchanges, through amqplib. */
import type { ConfirmChannel, Message, Options } from 'amqplib';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { waitFor } from '../../support/wait-for.js';
import { amqpFixture, refusal } from './fixture.js';

const amqp = amqpFixture(test, { nodes: 1 });
const BODY = Buffer.from('m');
const to = (queue: string) => ({ deadLetterExchange: '', deadLetterRoutingKey: queue });

async function declare(queues: Record<string, Options.AssertQueue>): Promise<ConfirmChannel> {
  const channel = await amqp.channel();
  for (const [name, options] of Object.entries(queues)) await channel.assertQueue(name, options);
  return channel;
}

async function declareDelayed(channel: ConfirmChannel, name: string): Promise<void> {
  const options = { arguments: { 'x-delayed-type': 'direct' } };
  await channel.assertExchange(name, 'x-delayed-message', options);
}

function next(channel: ConfirmChannel, queue: string): Promise<Message> {
  return waitFor(`a message in ${queue}`, () => channel.get(queue), { timeoutMs: 60_000 });
}

function historyOf({ properties }: Message): string[] {
  const deaths = properties.headers?.['x-death'] ?? [];
  return deaths.map(({ queue, reason, count }) => `${queue} ${reason} ${count}`);
}

test('a get sees the dead letter of an earlier reject on its channel', async () => {
  for (const exclusive of [false, true]) {
    const [source, target] = [`source-${exclusive}`, `target-${exclusive}`];
    const channel = await declare({ [source]: { ...to(target), exclusive }, [target]: {} });
    channel.sendToQueue(source, BODY);
    channel.reject(await next(channel, source), false);
    const startMs = amqp.cluster.clock.now();
    const message = await channel.get(target);
    assert.ok(message || amqp.cluster.clock.now() - startMs >= 900, 'empty before the time limit');
  }
});

test('a rejected message keeps its keys, loses its expiration and gets a new history', async () => {
  const channel = await declare({ a: { deadLetterExchange: 'amq.direct' }, 'a.dead': {} });
  await channel.bindQueue('a.dead', 'amq.direct', 'hidden');
  const forged = { 'x-death': [{ queue: 'a', reason: 'rejected', count: 7 }] };
  channel.sendToQueue('a', BODY, { expiration: 60_000, CC: 'cc', BCC: 'hidden', headers: forged });
  channel.reject(await next(channel, 'a'), false);
  const { fields, properties } = await next(channel, 'a.dead');
  assert.equal([fields.exchange, fields.routingKey], ['amq.direct', 'a']);
  assert.is(properties.expiration, undefined);
  const time = properties.headers?.['x-death']?.[0]?.time;
  assert.ok(Math.abs((time?.value ?? 0) - Date.now() / 1_000) < 600);
  const death = { count: 1, reason: 'rejected', queue: 'a', time, exchange: '' };
  assert.equal(properties.headers, {
    CC: ['cc'],
    'x-death': [{ ...death, 'routing-keys': ['a', 'cc'], 'original-expiration': '60000' }],
    'x-first-death-exchange': '',
    'x-first-death-queue': 'a',
    'x-first-death-reason': 'rejected',
    'x-last-death-exchange': '',
    'x-last-death-queue': 'a',
    'x-last-death-reason': 'rejected',
  });
});

test('length limits and the delivery limit name their reasons', async () => {
  const channel = await declare({
    head: { ...to('b.dead'), maxLength: 1 },
    tail: { ...to('b.dead'), maxLength: 1, arguments: { 'x-overflow': 'reject-publish-dlx' } },
    poison: { ...to('b.dead'), arguments: { 'x-queue-type': 'quorum', 'x-delivery-limit': 1 } },
    'b.dead': {},
  });
  for (const [queue, lost] of Object.entries({ head: 'old', tail: 'new' })) {
    for (const body of ['old', 'new']) channel.sendToQueue(queue, Buffer.from(body));
    const letter = await next(channel, 'b.dead');
    assert.equal([String(letter.content), ...historyOf(letter)], [lost, `${queue} maxlen 1`]);
  }
  channel.sendToQueue('poison', BODY);
  for (let i = 0; i < 2; i++) channel.reject(await next(channel, 'poison'), true);
  assert.equal(historyOf(await next(channel, 'b.dead')), ['poison delivery_limit 1']);
});

test('after a dead-letter routing key, the CC header stays but is no routing key', async () => {
  const channel = await declare({ first: to('second'), second: to('third'), third: {} });
  channel.sendToQueue('first', BODY, { CC: 'cc' });
  for (const queue of ['first', 'second']) channel.reject(await next(channel, queue), false);
  const { headers = {} } = (await next(channel, 'third')).properties;
  const keys = headers['x-death']?.map((death) => death['routing-keys']);
  assert.equal(keys, [['second'], ['first', 'cc']]);
  assert.equal(headers['CC'], ['cc']);
});

test('a retry loop with rejections has no limit', async () => {
  const channel = await declare({ work: to('wait'), wait: { ...to('work'), messageTtl: 1 } });
  channel.sendToQueue('work', BODY);
  let left = 20;
  const last = await new Promise<Message>((resolve) => {
    void channel.consume('work', (message) => {
      if (left-- > 0) channel.reject(message as Message, false);
      else resolve(message as Message);
    });
  });
  assert.equal(historyOf(last), ['wait expired 20', 'work rejected 20']);
  const { headers = {} } = last.properties;
  assert.equal([headers['x-first-death-queue'], headers['x-last-death-queue']], ['work', 'wait']);
});

test('a cycle without a rejection is cut, and other queues still get the message', async () => {
  const channel = await declare({ loop: { deadLetterExchange: 'amq.fanout' }, tap: {} });
  for (const queue of ['loop', 'tap']) await channel.bindQueue(queue, 'amq.fanout', '');
  for (let i = 0; i < 2; i++) {
    channel.sendToQueue('loop', BODY, { expiration: 1 });
    assert.equal(historyOf(await next(channel, 'tap')), ['loop expired 1']);
  }
  assert.is(await channel.get('loop'), false);
});

test('a message passes a chain of 28 queues, of which most are exclusive', async () => {
  const levels = Array.from({ length: 28 }, (_, i) => [
    `level${i}`,
    { ...to(`level${i + 1}`), messageTtl: 1, exclusive: i % 9 > 0 },
  ]);
  const channel = await declare({ ...Object.fromEntries(levels), level28: {} });
  channel.sendToQueue('level0', BODY);
  const expected = levels.map(([name]) => `${name} expired 1`).reverse();
  assert.equal(historyOf(await next(channel, 'level28')), expected);
});

test('a delayed exchange routes in due order, by the bindings at that time', async () => {
  const channel = await declare({ due: {} });
  await declareDelayed(channel, 'later');
  for (const seconds of [40, 20, 900, 30]) {
    channel.publish('later', 'k', BODY, { headers: { 'x-delay': seconds * 1_000 } });
  }
  await channel.waitForConfirms();
  await channel.bindQueue('due', 'later', 'k');
  assert.is(await channel.get('due'), false);
  await amqp.cluster.clock.advance(40_000);
  for (const seconds of [20, 30, 40]) {
    const { fields, properties } = await next(channel, 'due');
    assert.equal([fields.exchange, properties.headers], ['later', { 'x-delay': seconds * -1_000 }]);
  }
  assert.is(await channel.get('due'), false);
  assert.is((await refusal(channel.deleteQueue('amq.delayed'))).code, 403);
});

test('a delayed exchange delays a dead letter once, and its history continues', async () => {
  const channel = await declare({ retried: { deadLetterExchange: 'backoff' } });
  await declareDelayed(channel, 'backoff');
  await channel.bindQueue('retried', 'backoff', 'retried');
  channel.sendToQueue('retried', BODY, { headers: { 'x-delay': 30 } });
  for (let i = 0; i < 2; i++) channel.reject(await next(channel, 'retried'), false);
  const last = await next(channel, 'retried');
  assert.equal(historyOf(last), ['retried rejected 2']);
  assert.is(last.properties.headers?.['x-delay'], -30);
});

test.run();
