/**
 * `lograft node replace`: admits a node that restarted with an empty disk (state `stranger`). It
 * copies its replicas from the leaders and then becomes a voter again.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { LograftError } from '../../base/errors.js';
import type { NodeId } from '../../base/units.js';
import { type ClusterStatus, describeCluster, observeAll } from '../cluster/cluster-status.js';
import {
  anotherNode,
  type FoundCluster,
  findCluster,
  type LocateOptions,
} from '../cluster/locate.js';
import { sendAdminCommand } from '../cluster/node-command.js';
import { usage } from '../options.js';
import { EXIT, type Output } from '../output.js';

const TIMEOUT_MS = 5_000;
/** The cluster may need a while to see that the old process is gone. */
const REPLACE_TIMEOUT_MS = 30_000;
const POLL_MS = 200;

export type ReplaceOptions = LocateOptions & { readonly wait?: boolean };

export async function replaceCommand(
  output: Output,
  text: string,
  options: ReplaceOptions,
): Promise<number> {
  if (!/^\d+$/.test(text)) throw usage(`${text}: expected a node id`);
  const nodeId = Number(text);
  const cluster = await findCluster(options);
  const directory = await newDirectoryOf(cluster, nodeId);
  const partitions = await output.progress(
    () => 'waiting for the controller',
    requestReplacement(cluster, nodeId, directory),
  );
  const what = `node ${nodeId} is admitted with its new disk`;
  if (options.wait === false) {
    output.result({ node: nodeId, partitions }, `${what}; ${partitions} partitions to copy`);
    return EXIT.done;
  }
  let left = partitions;
  const work = (async () => {
    for (;;) {
      const { nodes, topics } = await statusWhileItRuns(options, nodeId);
      left = outOfSync(topics, nodeId);
      const isMember = nodes.some(({ id, state }) => id === nodeId && state === 'running');
      if (isMember && left === 0) return;
      await sleep(POLL_MS);
    }
  })();
  await output.progress(() => `${what}: ${left} of ${partitions} partitions remaining`, work);
  output.result({ node: nodeId, partitions }, `${what} and holds ${partitions} partitions again`);
  return EXIT.done;
}

/** @throws LograftError NOT_RUNNING if the node has exited */
async function statusWhileItRuns(options: LocateOptions, nodeId: NodeId): Promise<ClusterStatus> {
  const cluster = await findCluster(options);
  const observed = await observeAll(cluster.state, TIMEOUT_MS);
  const node = observed.find(({ summary }) => summary.id === nodeId);
  // A failed login may succeed once the node has the users, but a failed handshake stays.
  if (node?.accessError?.code === 'TLS_FAILED') throw node.accessError;
  if (node !== undefined && (node.summary.pid !== null || node.asPeer !== undefined)) {
    return describeCluster(cluster.dataDir, cluster.state, observed);
  }
  throw new LograftError(
    'NOT_RUNNING',
    `node ${nodeId} exited before it caught up`,
    `to resume: lograft start ${nodeId} --wait-in-sync`,
  );
}

/** @throws LograftError NOT_FOUND, NOT_RUNNING, or INVALID_REQUEST if it is already admitted */
async function newDirectoryOf({ state }: FoundCluster, nodeId: NodeId): Promise<string> {
  const observed = await observeAll(state, TIMEOUT_MS);
  const node = observed.find(({ summary }) => summary.id === nodeId);
  if (node === undefined) {
    const known = state.nodes.map(({ id }) => id).join(', ');
    throw new LograftError('NOT_FOUND', `there is no node ${nodeId}; the nodes are ${known}`);
  }
  const { summary, response, asPeer, accessError } = node;
  const directoryId = (response ?? asPeer)?.directoryId;
  if (directoryId === undefined) {
    const why = `node ${nodeId} does not respond: it is ${summary.state}`;
    const hint = `start it with its new disk: lograft start ${nodeId}`;
    throw accessError ?? new LograftError('NOT_RUNNING', why, hint);
  }
  if (summary.state === 'stranger') return directoryId;
  throw new LograftError(
    'INVALID_REQUEST',
    `node ${nodeId} is ${summary.state} and its disk is already registered`,
    'only a node that restarted with an empty disk needs to be replaced',
  );
}

/** Another node forwards the request to the controller. Returns the number of partitions. */
async function requestReplacement(
  cluster: FoundCluster,
  node: NodeId,
  directory: string,
): Promise<number> {
  const peer = await anotherNode(cluster, node);
  const command = { op: 'replace-node', node, directory };
  const limits = { timeoutMs: REPLACE_TIMEOUT_MS };
  return (await sendAdminCommand<{ partitions: number }>(peer.kafka, command, limits)).partitions;
}

function outOfSync(topics: ClusterStatus['topics'], nodeId: NodeId): number {
  const partitions = topics.flatMap((topic) => topic.partitions);
  return partitions.filter((p) => p.replicas.includes(nodeId) && !p.inSync.includes(nodeId)).length;
}
