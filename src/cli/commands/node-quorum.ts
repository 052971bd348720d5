/**
 * `lograft node quorum`: changes the voters of the metadata group online, as a reassignment of the
 * metadata partition.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { METADATA_TOPIC } from '../../base/partition-key.js';
import type { NodeId } from '../../base/units.js';
import type { ClusterNode } from '../cluster/cluster-file.js';
import { availableNodes, findCluster, type LocateOptions } from '../cluster/locate.js';
import { fetchNodeStatus } from '../cluster/node-status.js';
import { alterPartitionReassignments } from '../../client/reassignments.js';
import { nodeIds } from '../options.js';
import { EXIT, type Output } from '../output.js';
import { withClient } from '../with-client.js';

const STATUS_TIMEOUT_MS = 2_000;
const POLL_MS = 200;

export async function quorumCommand(
  output: Output,
  text: string,
  options: LocateOptions,
): Promise<number> {
  const wanted = nodeIds('quorum', text);
  return withClient(options, async (client) => {
    await alterPartitionReassignments(client, [
      { topic: METADATA_TOPIC, partition: 0, replicas: wanted },
    ]);
    await output.progress(() => 'waiting for the new voters', agreement(options, wanted));
    output.result({ quorum: wanted }, `metadata quorum voters: ${wanted.join(', ')}`);
    return EXIT.done;
  });
}

/**
 * Waits until every running voter reports the new quorum.
 * @throws LograftError NOT_RUNNING if no node is running
 */
async function agreement(options: LocateOptions, wanted: readonly NodeId[]): Promise<void> {
  const isSame = (ids: readonly NodeId[]): boolean =>
    ids.length === wanted.length && ids.every((id) => wanted.includes(id));
  const hasAgreed = async ({ kafka }: ClusterNode): Promise<boolean> => {
    const status = await fetchNodeStatus(kafka, STATUS_TIMEOUT_MS).catch(() => null);
    return isSame(status?.quorum ?? []);
  };
  for (;;) {
    const nodes = await availableNodes(await findCluster(options));
    const voters = nodes.filter(({ id }) => wanted.includes(id));
    const responses = await Promise.all(voters.map(hasAgreed));
    if (responses.every((isAgreed) => isAgreed)) return;
    await sleep(POLL_MS);
  }
}
