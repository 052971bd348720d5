/** AMQP's exchanges, STOMP's atomic commits and RocketMQ's groups. */
import * as amqp from 'amqplib';
import * as assert from 'uvu/assert';
import { REQUEST } from '#src/frontend/rocketmq/codec/codes.js';
import { RawClient as RocketMqClient } from '../../../frontend/rocketmq/raw-client.js';
import { RawClient as StompClient } from '../../../frontend/stomp/raw-client.js';
import { waitFor } from '../../../support/wait-for.js';
import { Queue } from './queues.js';
import { numbered, PATIENCE, type StartWorkload } from './workload.js';

/** A lock that is not renewed expires after a minute. */
const LOCK_SAFE_MS = 50_000;

/** Each step binds a new queue, and then drains and deletes that of the previous step. */
export const exchanges: StartWorkload = async (nodes) => ({
  async step(via, n) {
    const connection = await amqp.connect(`amqp://${nodes.address('amqp', via)}`);
    // The failed call rejects too.
    connection.on('error', () => undefined);
    try {
      const channel = (await connection.createConfirmChannel()).on('error', () => undefined);
      if (n === 0) await channel.assertExchange('events', 'topic', { durable: true });
      await channel.assertQueue(`bound${n}`, { durable: true });
      await channel.bindQueue(`bound${n}`, 'events', 'orders.#');
      channel.publish('events', 'other.eu', Buffer.from('unrouted'), { persistent: true });
      channel.publish('events', 'orders.eu', Buffer.from(`m${n}`), { persistent: true });
      await channel.waitForConfirms();
      if (n === 0) return;
      for (const expected of [`m${n - 1}`, `m${n}`]) {
        const message = await waitFor(expected, () => channel.get(`bound${n - 1}`), PATIENCE);
        assert.is(String(message.content), expected);
        channel.ack(message);
      }
      assert.is(await channel.get(`bound${n - 1}`), false);
      await channel.deleteQueue(`bound${n - 1}`);
    } finally {
      await connection.close();
    }
  },
});

/** One commit takes a token from a queue, puts the next into another, and adds an audit entry. */
export const atomicCommits: StartWorkload = async (nodes) => {
  const audit = await Queue.create(nodes, 'audit');
  const tokens = [await Queue.create(nodes, 'tokens0'), await Queue.create(nodes, 'tokens1')];
  await tokens[0]?.send(1, 'token0');
  return {
    async step(via, n) {
      const client = new StompClient(nodes.address('stomp', via));
      nodes.closers.push(() => client.socket.destroy());
      assert.is((await client.connect()).command, 'CONNECTED');
      const [from, to] = [`/queue/tokens${n % 2}`, `/queue/tokens${(n + 1) % 2}`];
      await client.must('SUBSCRIBE', { id: 's', destination: from, ack: 'client-individual' });
      const { body, headers } = await client.next();
      assert.is(String(body), `token${n}`);
      for (const transaction of ['aborted', 'committed']) {
        client.write('BEGIN', { transaction });
        client.write('SEND', { transaction, destination: '/queue/audit' }, `${transaction}${n}`);
      }
      const transaction = 'committed';
      client.write('ACK', { transaction, id: headers['ack'] as string });
      client.write('SEND', { transaction, destination: to }, `token${n + 1}`);
      await client.must('ABORT', { transaction: 'aborted' });
      await client.must('COMMIT', { transaction });
      await client.must('DISCONNECT');
    },
    async finish(steps) {
      const entries = (await audit.lease(1, steps)).map(({ value }) => value);
      assert.equal(entries.sort(), numbered('committed', steps).sort());
      await tokens[steps % 2]?.expect(1, [`token${steps}`]);
      for (const queue of [audit, ...tokens]) await queue.expectEmpty();
    },
  };
};

/** An orderly consumer keeps its queue lock against a rival, and resumes at its offset. */
export const rocketMqGroups: StartWorkload = async (nodes) => {
  const [topic, consumerGroup] = ['orderly', 'readers'];
  await nodes.cluster.createTopic(topic, 1);
  let lockedAtMs = Number.NEGATIVE_INFINITY;
  return {
    async step(via, n) {
      const open = () => new RocketMqClient(nodes.address('rocketmq', via));
      const [owner, rival] = [open(), open()];
      nodes.closers.push(() => Promise.all([owner.close(), rival.close()]));
      const route = JSON.parse(String((await owner.must(REQUEST.ROUTE, { topic })).body));
      const mqSet = [{ topic, brokerName: route.brokerDatas[0].brokerName, queueId: 0 }];
      const lock = async (client: RocketMqClient, clientId: string): Promise<number> => {
        const { body } = await client.must(REQUEST.LOCK, {}, { consumerGroup, clientId, mqSet });
        return JSON.parse(String(body)).lockOKMQSet.length;
      };
      if (performance.now() - lockedAtMs < LOCK_SAFE_MS) assert.is(await lock(rival, 'rival'), 0);
      await owner.join('owner', consumerGroup, topic);
      lockedAtMs = performance.now();
      assert.is(await lock(owner, 'owner'), 1);
      const queue = { consumerGroup, topic, queueId: 0 };
      const stored = await owner.must(REQUEST.READ_OFFSET, queue);
      assert.is(Number(stored.fields.get('offset')), n);
      await rival.send(topic, `m${n}`);
      const pull = async () => (await owner.pull(topic, n)).messages.map(({ body }) => body).join();
      assert.is(await waitFor('a message', async () => (await pull()) || null, PATIENCE), `m${n}`);
      await owner.must(REQUEST.COMMIT_OFFSET, { ...queue, commitOffset: n + 1 });
      await Promise.all([owner.close(), rival.close()]);
    },
  };
};
