/** `lograft node drain`: moves all replicas and leaderships off a node, without downtime. */
import { LograftError } from '../../base/errors.js';
import type { NodeId } from '../../base/units.js';
import { statusByAddress } from '../cluster/cluster-status.js';
import type { LocateOptions } from '../cluster/locate.js';
import type { TopicMetadata } from '../../client/client.js';
import {
  type PartitionReassignment,
  alterPartitionReassignments,
  listPartitionReassignments,
} from '../../client/reassignments.js';
import { awaitMoves } from './topic-move.js';
import { nodeIds } from '../options.js';
import { EXIT, type Output } from '../output.js';
import { withClient } from '../with-client.js';

export async function drainCommand(
  output: Output,
  text: string,
  options: LocateOptions,
): Promise<number> {
  const [nodeId = 0] = nodeIds('drain', text);
  return withClient(options, async (client) => {
    await client.refresh([]);
    // Metadata would leave out the topics that this user may not describe.
    const { topics } = await statusByAddress([...client.brokers.values()]);
    const others = [...client.brokers.keys()].filter((id) => id !== nodeId);
    const moves = drainPlan(topics, nodeId, others);
    // The status has only target assignments, and earlier moves may still need this node.
    const earlier = await listPartitionReassignments(client, nodeId);
    const moving = new Set([...earlier, ...moves.map((m) => `${m.topic}-${m.partition}`)]);
    if (moves.length > 0) await alterPartitionReassignments(client, moves);
    await awaitMoves(output, client, moving);
    output.note('to change the voters of the metadata quorum, use `lograft node quorum`');
    const done = `node ${nodeId} is drained; ${moving.size} partitions moved`;
    output.result({ node: nodeId, moved: moving.size }, done);
    return EXIT.done;
  });
}

/**
 * Assigns each replica of the node to the least loaded node that lacks the partition.
 * @throws LograftError INVALID_REQUEST if all other nodes already hold a partition
 */
export function drainPlan(
  topics: readonly Pick<TopicMetadata, 'name' | 'partitions'>[],
  nodeId: NodeId,
  others: readonly NodeId[],
): PartitionReassignment[] {
  const held = new Map(others.map((id) => [id, 0]));
  const all = topics.flatMap(({ name, partitions }) => partitions.map((p) => ({ name, ...p })));
  for (const id of all.flatMap(({ replicas }) => replicas)) {
    const count = held.get(id);
    if (count !== undefined) held.set(id, count + 1);
  }
  return all
    .filter(({ replicas }) => replicas.includes(nodeId))
    .map(({ name, partition, replicas }) => {
      const free = others.filter((id) => !replicas.includes(id));
      const [target] = free.sort((a, b) => (held.get(a) ?? 0) - (held.get(b) ?? 0) || a - b);
      if (target === undefined) {
        throw new LograftError(
          'INVALID_REQUEST',
          `${name}-${partition} has ${replicas.length} replicas, and no other node can take one`,
          `add a node (lograft node add), or use fewer replicas: lograft topic move ${name} --to …`,
        );
      }
      held.set(target, (held.get(target) ?? 0) + 1);
      return {
        topic: name,
        partition,
        replicas: replicas.map((id) => (id === nodeId ? target : id)),
      };
    });
}
