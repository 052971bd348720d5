/** Workers of lograft/client, which renew leases and fail over by themselves. */
import { once } from 'node:events';
import { createClient } from '#src/queue-client/create-client.js';
import type { Message } from '#src/queue-client/public-types.js';
import { httpUrls } from '../http-calls.js';
import { type Driver, PREFETCH } from './driver.js';

export const nodeClientDriver: Driver = {
  name: 'lograft/client',
  canReject: true,
  async consume({ cluster, queues, handle, signal }) {
    const client = createClient({ urls: httpUrls(cluster) });
    for (const queue of queues) {
      const work = async (message: Message<string>): Promise<void> => {
        const { action } = await handle({ queue, body: message.value, attempt: message.attempt });
        if (action !== 'ack') message[action]();
      };
      // Faults fail requests and end leases. The checker finds any harm.
      client.work(queue, work, { concurrency: PREFETCH, onError: () => undefined });
    }
    await once(signal, 'abort');
    await client.close();
  },
};
