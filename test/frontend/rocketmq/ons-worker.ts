/**
 * Sends two messages with ali-ons, and posts each delivery. It runs on a worker thread, because
 * the client's timers outlive its `close`.
 */
import { createRequire } from 'node:module';
import { parentPort, workerData } from 'node:worker_threads';

const { Consumer, Message, Producer } = createRequire(import.meta.url)('ali-ons');
const { address, secret, body } = workerData;
const ignore = () => undefined;

function optionsOf(user: string) {
  return {
    ...{ nameSrv: address, onsAddr: '', httpclient: {}, instanceName: user },
    ...{ accessKeyId: user, accessKeySecret: secret },
    logger: { info: ignore, warn: ignore, error: ignore, debug: ignore },
  };
}

const producer = new Producer({ ...optionsOf('admin'), producerGroup: 'shop' });
await producer.send(new Message('orders', 'unpaid', 'skipped'));
await producer.send(new Message('orders', 'paid', body));

const consumer = new Consumer({ ...optionsOf('reader'), consumerGroup: 'billing' });
consumer.on('error', ignore);
consumer.subscribe('orders', 'paid', async (message: { body: Buffer; reconsumeTimes: number }) => {
  parentPort?.postMessage(`${message.reconsumeTimes} ${message.body}`);
  if (message.reconsumeTimes === 0) throw new Error('not yet');
});
