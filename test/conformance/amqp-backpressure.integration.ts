/** Deliveries to an AMQP client that has stopped reading. */
import type { Socket } from 'node:net';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { amqpFixture, take } from '../frontend/amqp/fixture.js';
import { until } from '../service/delivery/service-cluster.js';

const test = suite('AMQP backpressure');
const amqp = amqpFixture(test, { nodes: 1 });

test('a consumer without acks gets no more than its socket takes', async () => {
  const count = 96;
  const other = await amqp.channel();
  await other.assertQueue('bulk');
  for (let i = 0; i < count; i++) other.sendToQueue('bulk', Buffer.alloc(256 << 10, i));
  await other.waitForConfirms();
  const channel = await amqp.channel();
  const { stream } = channel.connection as unknown as { stream: Socket };
  const { read } = stream;
  stream.read = () => null;
  const all = take(channel, 'bulk', count, { noAck: true });
  const left: number[] = [];
  await until('a stall', async () => {
    left.unshift((await other.checkQueue('bulk')).messageCount);
    return left[0] !== count && left[0] === left[10];
  });
  stream.read = read;
  stream.emit('readable');
  assert.is.not(left[0], 0);
  assert.ok((await all).every(({ content }, i) => content[0] === i));
});

test.run();
