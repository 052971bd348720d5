/**
 * `lograft node quorum`: who votes in the metadata group, which knows topics and nodes and elects
 * the controller. It grows and shrinks as a partition does, while everything goes on.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { METADATA_TOPIC } from '../../base/group.js';
import type { NodeId } from '../../base/units.js';
import type { ClusterNode } from '../cluster/cluster-file.js';
import { availableNodes, findCluster, type WhereOptions } from '../cluster/locate.js';
import { askStatus } from '../cluster/node-status.js';
import { orderMoves } from '../../client/moves.js';
import { nodeIds } from '../options.js';
import { EXIT, type Output } from '../output.js';
import { withClient } from '../with-client.js';

const ASK_TIMEOUT_MS = 2_000;
const LOOK_MS = 200;

export async function quorumCommand(
  output: Output,
  text: string,
  options: WhereOptions,
): Promise<number> {
  const wanted = nodeIds('quorum', text);
  return withClient(options, async (client) => {
    await orderMoves(client, [{ topic: METADATA_TOPIC, partition: 0, replicas: wanted }]);
    await output.progress(() => 'nodes take up the metadata', agreement(options, wanted));
    output.result({ quorum: wanted }, `nodes ${wanted.join(', ')} vote in the metadata group`);
    return EXIT.done;
  });
}

/**
 * Ends when every running voter says so.
 * @throws LograftError NOT_RUNNING when no node runs any more
 */
async function agreement(options: WhereOptions, wanted: readonly NodeId[]): Promise<void> {
  const isSame = (ids: readonly NodeId[]): boolean =>
    ids.length === wanted.length && ids.every((id) => wanted.includes(id));
  const hasAgreed = async ({ kafka }: ClusterNode): Promise<boolean> => {
    const status = await askStatus(kafka, ASK_TIMEOUT_MS).catch(() => null);
    return isSame(status?.quorum ?? []);
  };
  for (;;) {
    const nodes = await availableNodes(await findCluster(options));
    const voters = nodes.filter(({ id }) => wanted.includes(id));
    const answers = await Promise.all(voters.map(hasAgreed));
    if (answers.every((isAgreed) => isAgreed)) return;
    await sleep(LOOK_MS);
  }
}
