/** basic.publish, confirms, returns and transactions, also while nodes fail. */
import type { ConfirmChannel, Options } from 'amqplib';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { amqpFixture, closeOf, refusal, take } from './fixture.js';

const amqp = amqpFixture(test);
const BODY = Buffer.from('body');
const numbers = (count: number) => Array.from({ length: count }, (_, i) => String(i));

/** True for an ack. */
function publish(
  channel: ConfirmChannel,
  exchange: string,
  key: string,
  body = '',
  options: Options.Publish = {},
) {
  return new Promise<boolean>((resolve) => {
    channel.publish(exchange, key, Buffer.from(body), options, (error) => resolve(!error));
  });
}

async function bodiesOf(channel: ConfirmChannel, queue: string): Promise<string[]> {
  const { messageCount } = await channel.checkQueue(queue);
  const messages =
    messageCount > 0 ? await take(channel, queue, messageCount, { noAck: true }) : [];
  return messages.map(({ content }) => content.toString());
}

test('an unroutable mandatory message is returned before its confirm', async () => {
  const channel = await amqp.channel();
  const returned: unknown[] = [];
  channel.on('return', ({ fields }) => returned.push(fields));
  assert.ok(await publish(channel, 'amq.direct', 'dropped'));
  assert.ok(await publish(channel, '', 'nowhere', '', { mandatory: true }));
  assert.equal(returned, [
    { replyCode: 312, replyText: 'NO_ROUTE', exchange: '', routingKey: 'nowhere' },
  ]);
});

test('an invalid publish closes its channel', async () => {
  await (await amqp.channel()).assertExchange('inner', 'fanout', { internal: true });
  const cases: [string, Options.Publish, number, string][] = [
    ['absent', {}, 404, "no exchange 'absent' in vhost '/'"],
    ['inner', {}, 403, "cannot publish to internal exchange 'inner' in vhost '/'"],
    ['', { userId: 'bob' }, 406, "set to 'bob' but authenticated user was 'guest'"],
    ['', { expiration: 'soon' }, 406, "invalid expiration 'soon': no_integer"],
    ['', { expiration: '-1' }, 406, '{value_negative,-1}'],
    ['', { headers: { CC: 'text' } }, 406, '{unacceptable_type_in_header,"CC",longstr}'],
    ['', { headers: { 'lograft-delay-ms': 'x' } }, 406, 'must be an integer'],
  ];
  for (const [exchange, options, code, text] of cases) {
    const channel = await amqp.channel();
    const closed = closeOf(channel);
    assert.not(await publish(channel, exchange, 'key', '', options), text);
    assert.is((await closed).code, code, text);
    assert.match((await closed).text, text);
  }
});

test('a message that is too costly to route closes only its channel', async () => {
  const connection = await amqp.connect();
  const channel = await connection.createConfirmChannel();
  await channel.assertExchange('costly', 'topic');
  await channel.assertQueue('costly');
  for (let i = 0; i < 12; i++) {
    await channel.bindQueue('costly', 'costly', `${'*.'.repeat(i)}${'#.a.'.repeat(55)}#`);
  }
  const key = `${'a.'.repeat(125)}a`;
  const closed = closeOf(channel);
  assert.not(await publish(channel, 'costly', key, 'refused', { CC: new Array(250).fill(key) }));
  assert.is((await closed).code, 406);
  assert.match((await closed).text, 'routing the message takes too much work');
  const next = await connection.createConfirmChannel();
  assert.ok(await publish(next, 'costly', key, 'routed'));
  assert.equal(await bodiesOf(next, 'costly'), ['routed']);
});

test('CC and BCC add queues, which each get one copy', async () => {
  const channel = await amqp.channel(1);
  for (const name of ['to', 'cc', 'bcc']) await channel.assertQueue(name);
  await publish(channel, '', 'to', '', { CC: ['cc', 'to'], BCC: 'bcc' });
  for (const name of ['to', 'cc', 'bcc']) {
    const message = await channel.get(name, { noAck: true });
    assert.equal(message && message.properties.headers, { CC: ['cc', 'to'] });
    assert.is(await channel.get(name), false);
  }
});

test("later commands see a channel's unconfirmed publishes", async () => {
  const channel = await (await amqp.connect(2)).createChannel();
  const { queue } = await channel.assertQueue('seen');
  channel.sendToQueue(queue, BODY);
  assert.ok(await channel.get(queue, { noAck: true }));
  channel.sendToQueue(queue, BODY);
  assert.is((await channel.assertQueue(queue)).messageCount, 1);
  channel.sendToQueue(queue, BODY);
  assert.is((await channel.purgeQueue(queue)).messageCount, 2);
  channel.sendToQueue(queue, BODY);
  await channel.close();
  assert.equal(await bodiesOf(await amqp.channel(), queue), ['body']);
});

test('a full queue nacks exactly the messages beyond its limit', async () => {
  const channel = await amqp.channel();
  await channel.assertQueue('full', {
    maxLength: 3,
    arguments: { 'x-overflow': 'reject-publish' },
  });
  const acks = await Promise.all(numbers(8).map((body) => publish(channel, '', 'full', body)));
  assert.equal(acks, [true, true, true, false, false, false, false, false]);
  assert.equal(await bodiesOf(channel, 'full'), numbers(3));
});

test('HTTP reads a published message as text, and AMQP consumes a record from HTTP', async () => {
  const channel = await amqp.channel();
  const { queue } = await channel.assertQueue('shared');
  await publish(channel, '', queue, 'from AMQP', { correlationId: 'c1', headers: { n: 7 } });
  const url = `${amqp.cluster.urls[0]}/queues/${queue}`;
  const received = await (await fetch(`${url}/receive`, { method: 'POST' })).text();
  for (const text of ['"from AMQP"', '"n","value":"7"', '"amqp-correlation-id","value":"c1"']) {
    assert.match(received, text);
  }
  await fetch(`${url}/messages?id=m1`, { method: 'POST', body: 'from HTTP' });
  const message = await channel.get(queue);
  assert.ok(message);
  assert.equal([String(message.content), message.properties.messageId], ['from HTTP', 'm1']);
});

test('a transaction applies its publishes and acks only at the commit', async () => {
  // amqplib has no public methods for the tx class.
  const tx = (target: unknown, method: 'select' | 'commit' | 'rollback') => {
    const id = (90 << 16) + { select: 10, commit: 20, rollback: 30 }[method];
    return (target as { rpc(...args: unknown[]): Promise<unknown> }).rpc(id, {}, id + 1);
  };
  const [channel, other] = [await (await amqp.connect()).createChannel(), await amqp.channel()];
  const { queue } = await channel.assertQueue('tx');
  await publish(other, '', queue, 'input');
  await tx(channel, 'select');
  const input = await channel.get(queue);
  assert.ok(input);
  for (const end of ['rollback', 'commit'] as const) {
    channel.ack(input);
    channel.sendToQueue(queue, Buffer.from(end));
    assert.is((await channel.checkQueue(queue)).messageCount, 0);
    await tx(channel, end);
  }
  await channel.close();
  assert.equal(await bodiesOf(other, queue), ['commit']);
  assert.match((await refusal(tx(other, 'select'))).text, 'cannot switch from confirm to tx mode');
  assert.match((await refusal(tx(await amqp.channel(), 'commit'))).text, 'not transactional');
});

test('publishes at a deposed leader are confirmed once and in order', async () => {
  const { cluster } = amqp;
  const { queue } = await (await amqp.channel()).assertQueue('failover');
  await cluster.settle();
  const leader = cluster.leaderOf(queue, 0) as number;
  const channel = await amqp.channel(cluster.nodeIds.indexOf(leader));
  const acks: Promise<boolean>[] = [];
  for (const body of numbers(20)) {
    if (body === '5') cluster.cut(leader);
    acks.push(publish(channel, '', queue, body));
    await channel.prefetch(0);
    await cluster.clock.advance(250);
  }
  await amqp.advanceUntil(
    'another leader',
    () => (cluster.leaderOf(queue, 0) ?? leader) !== leader,
  );
  cluster.heal();
  await cluster.clock.advance(3_000);
  assert.ok((await Promise.all(acks)).every(Boolean));
  assert.equal(await bodiesOf(channel, queue), numbers(20));
});

test('a node that has missed a change confirms nothing until it has caught up', async () => {
  const { cluster } = amqp;
  const status = await fetch(`${cluster.urls[0]}/cluster`);
  const { controllerId } = (await status.json()) as { controllerId: number };
  // Without an election the binding commits at once, while the lease still runs.
  const index = (cluster.nodeIds.indexOf(controllerId) + 1) % 3;
  const [isolated, other] = [await amqp.channel(index), await amqp.channel((index + 1) % 3)];
  const { queue } = await other.assertQueue('late');
  await other.assertQueue('replaced');
  assert.ok(await publish(isolated, 'amq.direct', queue, 'unbound'));
  cluster.cut(cluster.nodeIds[index] as number);
  await other.bindQueue(queue, 'amq.direct', queue);
  const ack = publish(isolated, 'amq.direct', queue, 'bound');
  await other.deleteQueue('replaced');
  await other.assertQueue('replaced');
  const staleAck = publish(await amqp.channel(index), '', 'replaced');
  await other.prefetch(0);
  assert.is(await Promise.race([ack, cluster.clock.advance(1_000)]), undefined);
  cluster.heal();
  await cluster.clock.advance(3_000);
  assert.equal([await ack, await staleAck], [true, false]);
  assert.equal(await bodiesOf(other, queue), ['bound']);
});

test('a publish that finds no quorum is nacked in the end', async () => {
  const channel = await amqp.channel(0, { heartbeat: 3_600 });
  const { queue } = await channel.assertQueue('stranded');
  amqp.cluster.cut(1);
  const ack = publish(channel, '', queue);
  await channel.prefetch(0);
  await amqp.cluster.clock.advance(32_000);
  assert.not(await ack);
  amqp.cluster.heal();
});

test.run();
