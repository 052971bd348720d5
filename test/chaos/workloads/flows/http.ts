/** A queue per node over plain HTTP. Each ack must be confirmed. */
import { type HttpMessage, httpUrls, post } from '../queues/http-calls.js';
import { createQueue } from './create-queue.js';
import { type FlowProtocol, PREFETCH, receive } from './flow-workload.js';

export const httpFlows: FlowProtocol = async (workload) => {
  const { cluster, progress } = workload.options;
  const call = async <T>(node: number, path: string, body: unknown): Promise<T> => {
    const response = await post<T>(`${httpUrls(cluster)[node - 1]}/queues/${path}`, body);
    if (response === null) throw new Error(`${path} is unavailable`);
    return response;
  };
  for (const node of cluster.nodeIds) {
    const flow = workload.addFlow(`http-${node}`, { id: 'D1', isOnce: true, isOrdered: true });
    const acked = progress.operation(`acks of ${flow.name}`, 'continues');
    await createQueue(cluster, flow.name);
    workload.addProducer(flow, ({ signal }) =>
      workload.keepSending(flow, signal, (number) =>
        call(node, `${flow.name}/messages`, [{ value: String(number) }]),
      ),
    );
    workload.addConsumer(flow, async ({ signal }) => {
      type Response = { messages: (HttpMessage & { offset: number })[]; results: string[] };
      const request = (action: string, body: object) =>
        call<Response>(workload.nextNode(node), `${flow.name}/${action}`, body);
      while (!signal.aborted) {
        const { messages } = await request('receive', { max: PREFETCH, wait: '4s' });
        const acks = messages.map(async ({ value, offset, receipt }) => {
          receive(flow, value, offset);
          const startMs = Date.now();
          if ((await request('ack', { receipt })).results[0] === 'ok') acked(startMs);
        });
        await Promise.all(acks);
      }
    });
  }
};
