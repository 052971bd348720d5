/** `lograft node remove`: stops and unregisters a drained node. Its data directory is kept. */
import { setTimeout as sleep } from 'node:timers/promises';
import { LograftError } from '../../base/errors.js';
import type { NodeId } from '../../base/units.js';
import {
  readResolvedConfig,
  resolvedConfigFile,
  writeResolvedConfig,
} from '../../config/node-config.js';
import {
  type ClusterNode,
  type ClusterState,
  liveNodes,
  updateCluster,
} from '../cluster/cluster-file.js';
import {
  anotherNode,
  type LocatedCluster,
  locateCluster,
  type LocateOptions,
} from '../cluster/locate.js';
import { fetchNodeStatus, type NodeStatus } from '../cluster/node-status.js';
import { stopWithDraining } from '../cluster/shutdown.js';
import { unregisterBroker } from '../../client/admin.js';
import type { KafkaClient } from '../../client/client.js';
import { KafkaError } from '../../client/errors.js';
import { listPartitionReassignments } from '../../client/reassignments.js';
import { nodeIds } from '../options.js';
import { EXIT, type Output } from '../output.js';
import { withClient } from '../with-client.js';

/** Longer than the broker session timeout. */
const FENCED_MS_MAX = 30_000;
const POLL_MS = 250;
const STATUS_TIMEOUT_MS = 5_000;

export async function removeCommand(
  output: Output,
  text: string,
  options: LocateOptions,
): Promise<number> {
  const [nodeId = 0] = nodeIds('remove', text);
  const cluster = await locateCluster(options);
  mustBeLast(cluster, nodeId);
  const other = await anotherNode(cluster, nodeId);
  const status = await fetchNodeStatus(other.kafka, STATUS_TIMEOUT_MS);
  mustNotVote(status, nodeId);
  await withClient(options, (client) => mustBeDrained(client, status, nodeId));
  const leaving = liveNodes(cluster.state).filter(({ id }) => id === nodeId);
  for (const node of leaving) await stopWithDraining(output, cluster.dataDir, node);
  await output.progress(() => 'waiting for the controller', untilFenced(other, nodeId));
  await withClient(options, (client) => unregister(client, nodeId));
  await updateCluster(cluster.dataDir, (before) => withoutLast(cluster.dataDir, before, nodeId));
  const directory = `${cluster.dataDir}/node-${nodeId}`;
  output.result({ node: nodeId, directory }, `node ${nodeId} removed; data kept in ${directory}`);
  return EXIT.done;
}

/** A node that never ran is not registered. */
async function unregister(client: KafkaClient, nodeId: NodeId): Promise<void> {
  try {
    await unregisterBroker(client, nodeId);
  } catch (error) {
    if (!(error instanceof KafkaError) || error.code !== 'BROKER_ID_NOT_REGISTERED') throw error;
  }
}

/** `lograft up` starts nodes 1 to N. */
function mustBeLast({ state }: LocatedCluster, nodeId: NodeId): void {
  const last = Math.max(...state.nodes.map(({ id }) => id));
  if (nodeId === last && state.nodes.length > 1) return;
  throw new LograftError(
    'INVALID_REQUEST',
    `cannot remove node ${nodeId}: only the last of several nodes (${last}) can be removed`,
    `to empty the node instead: lograft node drain ${nodeId}`,
  );
}

function mustNotVote({ quorum = [] }: NodeStatus, nodeId: NodeId): void {
  if (!quorum.includes(nodeId)) return;
  const others = quorum.filter((id) => id !== nodeId).join();
  const message = `node ${nodeId} is a voter in the metadata quorum`;
  throw new LograftError('INVALID_REQUEST', message, `lograft node quorum ${others}`);
}

async function mustBeDrained(
  client: KafkaClient,
  { topics }: NodeStatus,
  nodeId: NodeId,
): Promise<void> {
  const assigned = topics.find(({ partitions }) =>
    partitions.some(({ replicas }) => replicas.includes(nodeId)),
  );
  const held = assigned?.name ?? (await listPartitionReassignments(client, nodeId))[0];
  if (held === undefined) return;
  const message = `node ${nodeId} holds replicas of ${held}`;
  throw new LograftError('INVALID_REQUEST', message, `lograft node drain ${nodeId}`);
}

/** The controller considers the node alive until its session expires. */
async function untilFenced({ kafka }: ClusterNode, nodeId: NodeId): Promise<void> {
  const endMs = performance.now() + FENCED_MS_MAX;
  for (;;) {
    const { brokers } = await fetchNodeStatus(kafka, STATUS_TIMEOUT_MS);
    if (brokers.find((broker) => broker.nodeId === nodeId)?.isFenced !== false) return;
    if (performance.now() > endMs) {
      throw new LograftError('TIMED_OUT', `node ${nodeId} is not fenced yet`, 'try again');
    }
    await sleep(POLL_MS);
  }
}

function withoutLast(dataDir: string, before: ClusterState | null, nodeId: NodeId): ClusterState {
  if (before === null) throw new LograftError('NOT_RUNNING', `there is no cluster in ${dataDir}`);
  const config = readResolvedConfig(resolvedConfigFile(dataDir));
  writeResolvedConfig({ ...config, nodes: config.nodes.filter(({ id }) => id !== nodeId) });
  const nodes = before.nodes.filter(({ id }) => id !== nodeId);
  return { ...before, launch: { ...before.launch, nodeCount: nodes.length }, nodes };
}
