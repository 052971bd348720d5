/** A direct reply reaches its requester whichever protocol each of them speaks. */
import { type ConsumeMessage, connect as connectAmqp } from 'amqplib';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { NOTICE, REQUEST } from '#src/frontend/rocketmq/codec/codes.js';
import { startCluster } from '#src/testing/start-cluster.js';
import { waitFor } from '../../support/wait-for.js';
import { take } from '../amqp/fixture.js';
import { RawClient as RocketMqClient } from '../rocketmq/raw-client.js';

const REPLY_QUEUE = 'amq.rabbitmq.reply-to';

test('AMQP and RocketMQ reply to each other, with the body and the correlation id', async () => {
  const cluster = await startCluster({ nodes: 1 });
  const rocket = new RocketMqClient(cluster.brokersOf('rocketmq')[0] as string);
  const amqp = await connectAmqp(`amqp://${cluster.brokersOf('amqp')[0]}`);
  try {
    const channel = await amqp.createChannel();
    await rocket.send('requests', 'ping', { REPLY_TO_CLIENT: 'client' });
    const [request] = (await rocket.pull('requests', 0)).messages;
    const rocketAddress = request?.properties['REPLY_TO_CLIENT']?.slice('client'.length);
    const pong = Buffer.from('pong');
    channel.sendToQueue(`${REPLY_QUEUE}.${rocketAddress}`, pong, { correlationId: 'c1' });
    const { body, fields } = await rocket.notice(NOTICE.REPLY);
    assert.is(body.toString(), 'pong');
    assert.match(fields.get('properties') ?? '', 'CORRELATION_ID\x01c1\x02');

    const replies: (ConsumeMessage | null)[] = [];
    await channel.assertQueue('calls');
    await channel.consume(REPLY_QUEUE, (reply) => replies.push(reply), { noAck: true });
    channel.sendToQueue('calls', Buffer.from('ping'), { replyTo: REPLY_QUEUE });
    const [call] = await take(channel, 'calls', 1);
    const amqpAddress = call?.properties.replyTo.slice(`${REPLY_QUEUE}.`.length);
    const properties = { REPLY_TO_CLIENT: `client${amqpAddress}`, CORRELATION_ID: 'c2' };
    await rocket.must(REQUEST.REPLY_V2, rocket.sendFields('requests', properties), pong);
    const reply = await waitFor('the reply', () => replies[0]);
    assert.equal([`${reply.content}`, reply.properties.correlationId], ['pong', 'c2']);
  } finally {
    await Promise.all([amqp.close(), rocket.close()]);
    await cluster.close();
  }
});

test.run();
