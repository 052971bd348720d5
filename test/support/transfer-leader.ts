/** Transfers the leadership of partitions, and waits until every node knows. */
import { lograftAdminApi } from '#src/protocol/kafka/messages/lograft-admin.js';
import { metadataApi } from '#src/protocol/kafka/messages/metadata.js';
import type { TestCluster } from './cluster.js';
import { withConnection } from './security-admin.js';
import { waitFor } from './wait-for.js';

/** Transfers partition 0. */
export function transferLeader(cluster: TestCluster, topic: string, to: number): Promise<void> {
  return transfer(cluster, to, (each) => each.topic === topic && each.partition === 0);
}

/** Transfers every partition that has a replica on the node, also those of internal topics. */
export function transferAllLeaders(cluster: TestCluster, to: number): Promise<void> {
  return transfer(cluster, to, ({ replicaNodes }) => replicaNodes.includes(to));
}

type Partition = Awaited<ReturnType<typeof partitionsAt>>[number];

/** Repeats the request, because a leader transfers only to a follower that responded recently. */
async function transfer(cluster: TestCluster, to: number, selects: (each: Partition) => boolean) {
  const isDone = async (): Promise<boolean> => {
    const views = await Promise.all(cluster.bootstrap.map(partitionsAt));
    const selected = views.map((view) => view.filter(selects));
    const pending = selected.flat().filter(({ leaderId }) => leaderId !== to);
    const unique = new Map(pending.map((each) => [`${each.topic}/${each.partition}`, each]));
    for (const { topic, partition, leaderId } of unique.values()) {
      if (leaderId <= 0) continue;
      const command = JSON.stringify({ op: 'transfer-leader', topic, partition, to });
      await withConnection(cluster.bootstrap[leaderId - 1] as string, (connection) =>
        connection.request(lograftAdminApi, 0, { command }),
      );
    }
    return pending.length === 0 && selected.every((view) => view.length > 0);
  };
  await waitFor(`node ${to} to lead`, isDone, { timeoutMs: 30_000 });
}

async function partitionsAt(address: string) {
  const { topics } = await withConnection(address, (connection) =>
    connection.request(metadataApi, 6, { topics: null }),
  );
  return topics.flatMap(({ name, partitions }) =>
    partitions.map((each) => ({ ...each, topic: name, partition: each.partitionIndex })),
  );
}
