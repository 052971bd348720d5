/** Moves the leadership of a topic's first partition, and waits until everybody knows. */
import { lograftAdminApi } from '#src/protocol/kafka/messages/lograft-admin.js';
import { metadataApi } from '#src/protocol/kafka/messages/metadata.js';
import type { TestCluster } from './cluster.js';
import { parseAddress } from './kafka-client.js';
import { KafkaConnection } from './kafka-connection.js';
import { waitFor } from './wait-for.js';

/** Asks until it is so: a leader hands over only to whom it has heard lately. */
export async function transferLeader(
  cluster: TestCluster,
  topic: string,
  to: number,
): Promise<void> {
  const command = JSON.stringify({ op: 'transfer-leader', topic, partition: 0, to });
  await waitFor(`node ${to} to lead ${topic}`, async () => {
    const told = await Promise.all(cluster.bootstrap.map((address) => leaderAt(address, topic)));
    if (told.every((leader) => leader === to)) return true;
    const leader = told.find((id) => id > 0 && id !== to);
    if (leader === undefined) return false;
    const connection = await open(cluster.bootstrap[leader - 1] as string);
    await connection.request(lograftAdminApi, 0, { command });
    connection.close();
    return false;
  });
}

async function leaderAt(address: string, topic: string): Promise<number> {
  const connection = await open(address);
  const { topics } = await connection.request(metadataApi, 6, { topics: [{ name: topic }] });
  connection.close();
  return topics[0]?.partitions[0]?.leaderId ?? -1;
}

function open(address: string): Promise<KafkaConnection> {
  return KafkaConnection.open(parseAddress(address), 'transfer');
}
