/** The public API of `lograft/client`: queues over HTTP, using only Node's own modules. */
import { prepareHalfMessage, startCheckHandler } from './half-messages.js';
import { queuePath } from './options.js';
import type { Client, ClientOptions, Configs, SentMessage, Worker } from './public-types.js';
import { RequestError } from './request-error.js';
import { sendMessages } from './send.js';
import { Transport } from './transport.js';
import { startWorker } from './worker.js';

export type * from './public-types.js';

/** Outlasts the retries of a send, so that they cause no second delivery. */
const DEFAULT_CONFIGS = { 'deduplication.window.ms': '5m' };

/**
 * Creates a client. It connects on its first request.
 *
 *     const client = createClient({ urls: ['http://127.0.0.1:9293', 'http://127.0.0.1:9294'] });
 *     await client.send('emails', { to: 'ada@example.com' }, { delay: '30m' });
 *
 * @throws TypeError for an invalid or unknown option
 */
export function createClient(options: ClientOptions): Client {
  const transport = new Transport(options);
  const workers = new Set<Worker>();
  let isClosing = false;
  const track = (handler: unknown, start: () => Worker): Worker => {
    if (typeof handler !== 'function') throw new TypeError('the handler must be a function');
    if (isClosing) throw new RequestError('CLOSED', 'this client is closed');
    const worker = start();
    workers.add(worker);
    return { stop: (given) => worker.stop(given).then(() => void workers.delete(worker)) };
  };
  return {
    createQueue: (name, given) => create(transport, '/queues', { ...given, name }),
    subscribe: async (topic, name, given) =>
      create(transport, `${queuePath(topic)}/subscriptions`, { ...given, name }),
    send: async (queue, value, given) =>
      (await sendMessages(transport, queue, [{ ...given, value }]))[0] as SentMessage,
    sendMany: (queue, messages) => sendMessages(transport, queue, messages),
    work: (queue, handler, given = {}) =>
      track(handler, () => startWorker(transport, queue, handler, given)),
    prepare: (group, topic, value, given) =>
      prepareHalfMessage(transport, group, topic, { ...given, value }),
    handleChecks: (group, handler, given = {}) =>
      track(handler, () => startCheckHandler(transport, group, handler, given)),
    request: (method, path, body) =>
      transport.call({ method, path, body: () => body, isRepeatable: /^GET$/i.test(method) }),
    close: async (given) => {
      isClosing = true;
      await Promise.all([...workers].map((worker) => worker.stop(given)));
      await transport.close();
    },
  };
}

async function create(
  transport: Transport,
  path: string,
  request: { readonly name: string; readonly configs?: Configs },
): Promise<boolean> {
  const configs = { ...DEFAULT_CONFIGS, ...request.configs };
  const body = () => ({ ...request, configs, ifNotExists: true });
  return (await transport.call<{ isCreated: boolean }>({ path, body })).isCreated;
}
