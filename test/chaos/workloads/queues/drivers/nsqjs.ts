/** One nsqjs reader per queue and node. NSQ has no reject, and does not confirm a FIN. */
import { once } from 'node:events';
import { createRequire } from 'node:module';
import { LEASE_MS } from '../test-queue.js';
import { type Driver, type DriverOptions, PREFETCH } from './driver.js';

const { Reader } = createRequire(import.meta.url)('nsqjs');
const REQUEUE_DELAY_MS = 100;

type NsqMessage = {
  readonly body: Buffer;
  readonly attempts: number;
  finish(): void;
  requeue(delayMs: number, backsOff: boolean): void;
};

export const nsqjsDriver: Driver = {
  name: 'nsqjs',
  canReject: false,
  async consume(options) {
    const { cluster, queues, signal } = options;
    const readers = queues.flatMap((queue) => cluster.nodeIds.map((n) => read(options, queue, n)));
    await once(signal, 'abort');
    for (const reader of readers) reader.close();
  },
};

function read(options: DriverOptions, queue: string, sessionNode: number): { close(): void } {
  const { host, port } = options.cluster.address('nsq', sessionNode);
  const reader = new Reader(queue, queue, {
    nsqdTCPAddresses: [`${host}:${port}`],
    maxInFlight: PREFETCH,
    messageTimeout: LEASE_MS,
    // Also the seconds between reconnects.
    lookupdPollInterval: 1,
  });
  // Faults close connections and end leases. The checker finds any harm.
  reader.on('error', () => undefined);
  reader.on('message', async (message: NsqMessage) => {
    const received = { queue, body: String(message.body), attempt: message.attempts, sessionNode };
    const { action } = await options.handle(received);
    if (action === 'ack') message.finish();
    else message.requeue(REQUEUE_DELAY_MS, false);
  });
  reader.connect();
  return reader;
}
