/** The six usual patterns with amqplib and pika, across two nodes. time limit: 600 s */
import { type Channel, connect } from 'amqplib';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { take } from '../../frontend/amqp/fixture.js';
import { waitFor } from '../../support/wait-for.js';
import { startBroker } from './broker.js';
import { clientTest, runApp } from './clients.js';

/** What both clients must observe. apps/pika_patterns.py has the same steps as `PATTERNS`. */
const EXPECTED: Record<string, unknown> = {
  simple: ['hello'],
  work: { held: ['a'], done: ['b', 'c', 'a (redelivered)'] },
  fanout: [
    ['a', 'b', 'end'],
    ['a', 'b', 'end'],
  ],
  routing: [
    ['error', 'end'],
    ['info', 'error', 'end'],
  ],
  topics: [
    ['eu.paid', 'us.paid', 'end'],
    ['eu.paid', 'eu', 'eu.paid.late', 'end'],
  ],
  rpc: { 2: '4', 3: '9' },
};

type Pattern = (sender: Channel, receiver: Channel, name: string) => Promise<unknown>;

const PATTERNS: Record<string, Pattern> = {
  async simple(sender, receiver, queue) {
    await sender.assertQueue(queue, { durable: false });
    sender.sendToQueue(queue, Buffer.from('hello'));
    return (await take(receiver, queue, 1, { noAck: true })).map(({ content }) => `${content}`);
  },

  async work(stalled, worker, queue) {
    await stalled.assertQueue(queue);
    await Promise.all([stalled.prefetch(1), worker.prefetch(1)]);
    for (const job of 'abc') stalled.sendToQueue(queue, Buffer.from(job), { persistent: true });
    const held = (await take(stalled, queue, 1)).map(({ content }) => `${content}`);
    const done: string[] = [];
    await worker.consume(queue, (job) => {
      if (job === null) return;
      done.push(`${job.content}${job.fields.redelivered ? ' (redelivered)' : ''}`);
      worker.ack(job);
    });
    await waitFor('the other jobs', () => done.length >= 2);
    await stalled.close();
    await waitFor('the abandoned job', () => done.length >= 3);
    return { held, done };
  },

  fanout: routed('fanout', [[], []], ['a', 'b']),
  routing: routed('direct', [['error'], ['info', 'error']], ['info', 'debug', 'error']),
  topics: routed('topic', [['*.paid'], ['eu.#']], ['eu.paid', 'us.paid', 'eu', 'eu.paid.late']),

  async rpc(client, server, queue) {
    await server.assertQueue(queue, { durable: false });
    const { queue: replyTo } = await client.assertQueue('', { exclusive: true });
    for (const n of '23') client.sendToQueue(queue, Buffer.from(n), { replyTo, correlationId: n });
    for (const request of await take(server, queue, 2)) {
      const { correlationId } = request.properties;
      const square = Buffer.from(`${Number(request.content) ** 2}`);
      server.sendToQueue(request.properties.replyTo, square, { correlationId });
      server.ack(request);
    }
    const replies = await take(client, replyTo, 2, { noAck: true });
    return Object.fromEntries(replies.map((m) => [m.properties.correlationId, `${m.content}`]));
  },
};

/** Gives the keys that each subscriber receives. All of them also bind the last key, `end`. */
function routed(type: string, subscribers: string[][], keys: string[]): Pattern {
  return async (sender, receiver, exchange) => {
    await sender.assertExchange(exchange, type, { durable: false });
    const inboxes: string[][] = [];
    for (const bindings of subscribers) {
      const inbox: string[] = [];
      inboxes.push(inbox);
      const { queue } = await receiver.assertQueue('', { exclusive: true });
      for (const key of [...bindings, 'end']) await receiver.bindQueue(queue, exchange, key);
      await receiver.consume(queue, (m) => inbox.push(`${m?.fields.routingKey}`), { noAck: true });
    }
    for (const key of [...keys, 'end']) sender.publish(exchange, key, Buffer.alloc(0));
    await waitFor('the last message', () => inboxes.every((inbox) => inbox.includes('end')));
    return inboxes;
  };
}

const urls = await startBroker();

for (const [name, pattern] of Object.entries(PATTERNS)) {
  test(`amqplib: ${name}`, async () => {
    const [first, second] = await Promise.all([connect(urls[0]), connect(urls[1])]);
    try {
      const channels = await Promise.all([first.createChannel(), second.createChannel()]);
      assert.equal(await pattern(...channels, `amqplib.${name}`), EXPECTED[name]);
    } finally {
      await Promise.all([first.close(), second.close()]);
    }
  });
}

clientTest('python', 'pika: the same six patterns', async (PYTHONPATH) => {
  assert.equal(await runApp('python3', ['pika_patterns.py', ...urls], { PYTHONPATH }), EXPECTED);
});

test.run();
