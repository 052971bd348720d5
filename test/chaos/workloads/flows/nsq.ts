/** A topic per node with nsqjs. */
import { once } from 'node:events';
import { createRequire } from 'node:module';
import { promisify } from 'node:util';
import { createQueue, LEASE_MS } from './create-queue.js';
import { type FlowProtocol, PREFETCH, receive } from './flow-workload.js';

const { Reader, Writer } = createRequire(import.meta.url)('nsqjs');

export const nsqFlows: FlowProtocol = async (workload) => {
  const { cluster } = workload.options;
  for (const node of cluster.nodeIds) {
    const flow = workload.addFlow(`nsq-${node}`, { id: 'D1' });
    await createQueue(cluster, flow.name);
    workload.addProducer(flow, async ({ signal, end, onEnd }) => {
      const { host, port } = cluster.address('nsq', node);
      const writer = new Writer(host, port).on('error', end).on('closed', end);
      writer.connect();
      onEnd(() => writer.close());
      await once(writer, 'ready', { signal });
      const publish = promisify(writer.publish.bind(writer));
      await workload.keepSending(flow, signal, (number) => publish(flow.name, String(number)));
    });
    workload.addConsumer(flow, async ({ signal, end, onEnd }) => {
      const { host, port } = cluster.address('nsq', workload.nextNode(node));
      const reader = new Reader(flow.name, flow.name, {
        nsqdTCPAddresses: [`${host}:${port}`],
        maxInFlight: PREFETCH,
        messageTimeout: LEASE_MS,
      });
      reader.on('error', end).on('nsqd_closed', () => end());
      reader.on('message', (message: { body: Buffer; finish(): void }) => {
        receive(flow, message.body);
        message.finish();
      });
      reader.connect();
      onEnd(() => reader.close());
      await once(reader, 'nsqd_connected', { signal });
    });
  }
};
