/**
 * `lograft node replace`: a node that lost its disk came back with an empty one, a stranger to the
 * cluster. This lets it in: it is sent what it held before, and then votes and counts again.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { LograftError } from '../../base/errors.js';
import type { NodeId } from '../../base/units.js';
import { clusterStatus, type ClusterStatus } from '../cluster/cluster-status.js';
import {
  anotherNode,
  type FoundCluster,
  findCluster,
  type WhereOptions,
} from '../cluster/locate.js';
import { commandNode } from '../cluster/node-command.js';
import { askStatus } from '../cluster/node-status.js';
import { usage } from '../options.js';
import { EXIT, type Output } from '../output.js';

const TIMEOUT_MS = 5_000;
/** The cluster may need a while to see that the old process is gone. */
const ORDER_TIMEOUT_MS = 30_000;
const LOOK_MS = 200;

export type ReplaceOptions = WhereOptions & { readonly wait?: boolean };

export async function replaceCommand(
  output: Output,
  text: string,
  options: ReplaceOptions,
): Promise<number> {
  if (!/^\d+$/.test(text)) throw usage(`${text}: expected the id of a node`);
  const nodeId = Number(text);
  const cluster = await findCluster(options);
  const directory = await newDirectoryOf(cluster, nodeId);
  const partitions = await output.progress(
    () => 'waiting for the controller',
    order(cluster, nodeId, directory),
  );
  const what = `node ${nodeId} is let in with its new disk`;
  if (options.wait === false) {
    output.result({ node: nodeId, partitions }, `${what}; ${partitions} partitions follow`);
    return EXIT.done;
  }
  let left = partitions;
  const work = (async () => {
    for (;;) {
      const { nodes, topics } = await statusWhileItRuns(options, nodeId);
      left = outOfSync(topics, nodeId);
      const isMember = nodes.some(({ id, state }) => id === nodeId && state === 'running');
      if (isMember && left === 0) return;
      await sleep(LOOK_MS);
    }
  })();
  await output.progress(() => `${what}: ${left} of ${partitions} partitions to go`, work);
  output.result({ node: nodeId, partitions }, `${what} and holds ${partitions} partitions again`);
  return EXIT.done;
}

/** @throws LograftError NOT_RUNNING when the node, or all of them, ended meanwhile */
async function statusWhileItRuns(options: WhereOptions, nodeId: NodeId): Promise<ClusterStatus> {
  const cluster = await findCluster(options);
  const status = await clusterStatus(cluster.dataDir, cluster.state, TIMEOUT_MS);
  if (status.nodes.some(({ id, pid }) => id === nodeId && pid !== null)) return status;
  throw new LograftError(
    'NOT_RUNNING',
    `node ${nodeId} ended before it held everything`,
    `it goes on where it was: lograft start ${nodeId} --wait-in-sync`,
  );
}

/** @throws LograftError NOT_FOUND, NOT_RUNNING, INVALID_REQUEST when it is no stranger */
async function newDirectoryOf({ state }: FoundCluster, nodeId: NodeId): Promise<string> {
  const node = state.nodes.find(({ id }) => id === nodeId);
  if (node === undefined) {
    const known = state.nodes.map(({ id }) => id).join(', ');
    throw new LograftError('NOT_FOUND', `there is no node ${nodeId}; the nodes are ${known}`);
  }
  const status = await askStatus(node.kafka, TIMEOUT_MS).catch((error: Error) => {
    const why = `node ${nodeId} does not answer: ${error.message}`;
    throw new LograftError(
      'NOT_RUNNING',
      why,
      `start it with its new disk: lograft start ${nodeId}`,
    );
  });
  if (status.state === 'stranger') return status.directoryId;
  throw new LograftError(
    'INVALID_REQUEST',
    `node ${nodeId} is ${status.state}, with the disk that the cluster knows`,
    'only a node that came back with an empty disk needs to be let in',
  );
}

/** Any other node passes it on to the controller. Returns how many partitions it is about. */
async function order(cluster: FoundCluster, node: NodeId, directory: string): Promise<number> {
  const asked = await anotherNode(cluster, node);
  const command = { op: 'replace-node', node, directory };
  const limits = { timeoutMs: ORDER_TIMEOUT_MS };
  return (await commandNode<{ partitions: number }>(asked.kafka, command, limits)).partitions;
}

function outOfSync(topics: ClusterStatus['topics'], nodeId: NodeId): number {
  const partitions = topics.flatMap((topic) => topic.partitions);
  return partitions.filter((p) => p.replicas.includes(nodeId) && !p.inSync.includes(nodeId)).length;
}
