/** Long polls on every node. Each receipt is settled through another node. */
import { sleep } from '../../../../support/wait-for.js';
import { type HttpMessage, httpUrls, post } from '../http-calls.js';
import { type Driver, type DriverOptions, PREFETCH } from './driver.js';

const BACKOFF_MS = 200;

export const httpDriver: Driver = {
  name: 'HTTP',
  canReject: true,
  async consume(options) {
    const { queues, cluster } = options;
    await Promise.all(
      queues.flatMap((queue) => cluster.nodeIds.map((_, index) => poll(options, queue, index))),
    );
  },
};

async function poll(options: DriverOptions, queue: string, index: number): Promise<void> {
  const { cluster, handle, signal } = options;
  const urls = httpUrls(cluster).map((url) => `${url}/queues/${queue}`);
  const settle = async ({ value, attempt, receipt }: HttpMessage, requestedMs: number) => {
    const { action, confirm } = await handle({ queue, body: value, attempt, requestedMs });
    for (let next = index + 1; !signal.aborted; next++) {
      // Without `retry`, which would also report success if a later lease had settled it.
      const url = `${urls[next % urls.length]}/${action}`;
      const response = await post<{ results: string[] }>(url, { receipt });
      if (response?.results[0] === 'ok') confirm();
      if (response !== null) return;
      await sleep(BACKOFF_MS);
    }
  };
  while (!signal.aborted) {
    const requestedMs = Date.now();
    const request = { max: PREFETCH, wait: '2s' };
    const response = await post<{ messages: HttpMessage[] }>(`${urls[index]}/receive`, request);
    if (response === null) await sleep(BACKOFF_MS);
    else await Promise.all(response.messages.map((message) => settle(message, requestedMs)));
  }
}
