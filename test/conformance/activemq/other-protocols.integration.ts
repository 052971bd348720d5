/** ActiveMQ's Java client and a Kafka client exchange messages. time limit: 300 s */
import { Kafka, type KafkaMessage, logLevel } from 'kafkajs';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { startCluster } from '#src/testing/start-cluster.js';
import { javaTest } from '../jvm.js';
import { JmsCommand } from './jms-command.js';

javaTest('Kafka reads a JMS queue as UTF-8, and publishes bytes to a JMS topic', async () => {
  const cluster = await startCluster({ nodes: 1 });
  const jms = await JmsCommand.start(cluster.brokersOf('openwire')[0] as string);
  const kafka = new Kafka({ brokers: [...cluster.brokers], logLevel: logLevel.NOTHING });
  const [producer, consumer] = [kafka.producer(), kafka.consumer({ groupId: 'reader' })];
  try {
    const properties = { region: 'é' };
    await jms.send('queue://orders', { body: Buffer.from('a\0😀'), isText: true, properties });
    await consumer.subscribe({ topic: 'orders', fromBeginning: true });
    const { value, headers } = await new Promise<KafkaMessage>((resolve, reject) => {
      consumer.run({ eachMessage: async ({ message }) => resolve(message) }).catch(reject);
    });
    assert.equal([`${value}`, `${headers?.['region']}`], ['a\0😀', 'é']);

    const body = Buffer.from([0xff, 0, 1]);
    await jms.subscribe('topic://prices.*');
    await producer.connect();
    const messages = [{ key: 'prices/eur', value: body, headers: properties }];
    await producer.send({ topic: 'pubsub', messages });
    const received = await jms.receive('topic://prices.*');
    assert.equal(received, { body, isText: false, properties, group: undefined });
  } finally {
    await Promise.all([producer.disconnect(), consumer.disconnect(), jms.stop()]);
    await cluster.close();
  }
});

test.run();
