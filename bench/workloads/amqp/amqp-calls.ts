/** Sets up AMQP workloads, in the same way on lograft and RabbitMQ. */
import { type Channel, connect } from 'amqplib';
import { listenerAddresses } from '../../peers/lograft.js';
import type { Cluster, System } from '../../peers/system.js';

export const BESIDE_RABBITMQ = { id: 'AMQP', durability: 'synced', beside: 'rabbitmq' } as const;

export function amqpUrls({ peer }: System, cluster: Cluster): string[] {
  const all = peer.name === 'rabbitmq' ? cluster.bootstrap : listenerAddresses(cluster, 'amqp');
  return all.map(({ host, port }) => `amqp://${host}:${port}`);
}

/** Calls `use` on all nodes at once, each with a connection of its own. */
export function onEveryNode<T>(
  urls: readonly string[],
  use: (channel: Channel, index: number) => Promise<T>,
): Promise<T[]> {
  const results = urls.map(async (url, index) => {
    // An error also rejects the call that caused it.
    const connection = (await connect(url, { noDelay: true })).on('error', () => undefined);
    try {
      return await use(await connection.createChannel(), index);
    } finally {
      await connection.close();
    }
  });
  return Promise.all(results);
}

/**
 * Declares PREFIX-1 and so on, and returns a function that deletes them. The nodes take turns,
 * because RabbitMQ puts a queue's leader where it is declared.
 */
export async function declareQuorumQueues(urls: readonly string[], prefix: string, count: number) {
  const forEach = (call: (channel: Channel, name: string) => Promise<unknown>) =>
    onEveryNode(urls, async (channel, index) => {
      for (let i = index + 1; i <= count; i += urls.length) await call(channel, `${prefix}-${i}`);
    });
  const options = { arguments: { 'x-queue-type': 'quorum' } };
  await forEach((channel, name) => channel.assertQueue(name, options));
  return () => forEach((channel, name) => channel.deleteQueue(name));
}
