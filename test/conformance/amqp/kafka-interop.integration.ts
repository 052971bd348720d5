/** One log under both protocols: kafkajs reads an AMQP queue, and amqplib a Kafka topic. */
import { CompressionTypes, Kafka, type KafkaMessage, logLevel } from 'kafkajs';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { amqpFixture, take } from '../../frontend/amqp/fixture.js';
import { waitFor } from '../../support/wait-for.js';

const amqp = amqpFixture(test);
const BODIES = ['a', 'b', 'c', 'd', 'e', 'f'];
const headers = { region: 'eu' };
const EXPECTED = BODIES.map((body) => `${body} eu`);

const kafka = () => new Kafka({ brokers: [...amqp.cluster.brokers], logLevel: logLevel.NOTHING });

async function readWithKafka(topic: string): Promise<string[]> {
  const consumer = kafka().consumer({ groupId: `${topic}-audit`, maxWaitTimeInMs: 100 });
  const records: KafkaMessage[] = [];
  try {
    await consumer.subscribe({ topic, fromBeginning: true });
    await consumer.run({ eachMessage: async ({ message }) => void records.push(message) });
    await waitFor(`the records of ${topic}`, () => records.length >= BODIES.length);
  } finally {
    await consumer.disconnect();
  }
  return records.map((record) => `${record.value} ${record.headers?.['region']}`);
}

test('a Kafka consumer reads a durable queue without taking its messages', async () => {
  const channel = await amqp.channel();
  await channel.assertQueue('orders');
  for (const body of BODIES) channel.sendToQueue('orders', Buffer.from(body), { headers });
  await channel.waitForConfirms();
  assert.equal(await readWithKafka('orders'), EXPECTED);
  assert.is((await channel.checkQueue('orders')).messageCount, BODIES.length);
});

test('an AMQP consumer gets every partition of a topic, and the records stay', async () => {
  const topic = 'clicks';
  const [admin, producer] = [kafka().admin(), kafka().producer()];
  await Promise.all([admin.connect(), producer.connect()]);
  await admin.createTopics({ topics: [{ topic, numPartitions: 3 }] });
  const messages = BODIES.map((value, i) => ({ value, headers, partition: i % 3 }));
  await producer.send({ topic, messages, compression: CompressionTypes.GZIP });
  await Promise.all([admin.disconnect(), producer.disconnect()]);

  const channel = await amqp.channel(1);
  const deliveries = await take(channel, topic, BODIES.length);
  const received = deliveries.map((m) => `${m.content} ${m.properties.headers?.['region']}`);
  assert.equal(received.sort(), EXPECTED);
  channel.ackAll();
  await channel.close();
  assert.is(await (await amqp.channel(2)).get(topic), false);
  assert.equal((await readWithKafka(topic)).sort(), EXPECTED);
});

test.run();
