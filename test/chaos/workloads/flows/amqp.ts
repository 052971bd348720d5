/** A queue per node with amqplib: publisher confirms and manual acks. */
import { type ConfirmChannel, connect } from 'amqplib';
import { type FlowProtocol, PREFETCH, receive, type Session } from './flow-workload.js';

export const amqpFlows: FlowProtocol = (workload) => {
  const { cluster } = workload.options;
  const open = async (node: number, { end, onEnd }: Session): Promise<ConfirmChannel> => {
    const { host, port } = cluster.address('amqp', node);
    const connection = await connect(`amqp://${host}:${port}`, { noDelay: true });
    connection.on('error', end).on('close', end);
    onEnd(() => connection.close());
    return (await connection.createConfirmChannel()).on('error', end);
  };
  for (const node of cluster.nodeIds) {
    const flow = workload.addFlow(`amqp-${node}`, { id: 'D1' });
    workload.addProducer(flow, async (session) => {
      const channel = await open(node, session);
      await channel.assertQueue(flow.name);
      await workload.keepSending(flow, session.signal, (number) => {
        channel.sendToQueue(flow.name, Buffer.from(String(number)), { persistent: true });
        return channel.waitForConfirms();
      });
    });
    workload.addConsumer(flow, async (session) => {
      const channel = await open(workload.nextNode(node), session);
      await channel.assertQueue(flow.name);
      await channel.prefetch(PREFETCH);
      await channel.consume(flow.name, (message) => {
        if (message === null) return session.end('the broker cancelled the consumer');
        if (session.signal.aborted) return;
        receive(flow, message.content);
        channel.ack(message);
      });
    });
  }
};
