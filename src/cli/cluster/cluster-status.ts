/**
 * Builds the cluster status from node responses, process states and the data directory. The result
 * has the same shape however few nodes respond, and its offsets come from the leaders.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import type { NodeId } from '../../base/units.js';
import { formatAddress } from '../../config/addresses.js';
import { primaryListener } from '../../config/listeners.js';
import { QUEUE_PROTOCOLS, type QueueProtocol } from '../../config/protocols.js';
import type { Address } from '../../client/address.js';
import { isAccessError, type KafkaError, type SecurityError } from '../../client/errors.js';
import type { ClusterNode, ClusterMembers } from './cluster-file.js';
import { clusterIdOnDisk, topicsOnDisk } from './disk-topics.js';
import {
  fetchNodeStatus,
  type NodeStatus,
  type PartitionStatus,
  type TopicStatus,
} from './node-status.js';
import type { LinkedPeer } from '../../broker/admin/node-status.js';
import { residentBytes, stateOf } from '../../broker/node/processes.js';

const STATUS_TIMEOUT_MS = 2_000;
/** How long to wait for the other nodes after the first response. */
const STRAGGLER_MS = 500;

export type NodeState =
  | 'starting'
  | 'running'
  | 'paused'
  | 'stopped'
  | 'stranger'
  | 'failed'
  | 'unreachable';

type ListenerSummary = Readonly<{ name: string; protocol: string; tls: boolean; address: string }>;

export type NodeSummary = { readonly [name in QueueProtocol['name']]?: string } & {
  readonly id: NodeId;
  readonly pid: number | null;
  readonly state: NodeState;
  readonly kafka: string;
  readonly peer: string;
  readonly http: string;
  readonly rssBytes: number;
  /** Why TLS, the login or authorization failed at this node. */
  readonly error?: string;
  /** Missing if no responding node knows them. */
  readonly listeners?: readonly ListenerSummary[];
};

export type ClusterStatus = {
  readonly clusterId: string | null;
  readonly controllerId: NodeId;
  readonly nodes: readonly NodeSummary[];
  readonly topics: readonly TopicStatus[];
  /** Folders that were moved aside because another topic owns their name. */
  readonly strays?: readonly string[];
  /** Only while some node may still run an older version. */
  readonly featureLevel?: FeatureLevel;
};

export type FeatureLevel = {
  readonly level: number;
  readonly newest: number;
  /** Nodes that are not known to support the newest level. */
  readonly missing: readonly NodeId[];
};

/** Queries all nodes. Throws like {@link observeAll}. */
export async function clusterStatus(
  dataDir: string | null,
  state: ClusterMembers,
  timeoutMs = STATUS_TIMEOUT_MS,
): Promise<ClusterStatus> {
  return describeCluster(dataDir, state, await observeAll(state, timeoutMs));
}

/** A node as seen from outside, and its status response if it sent one. */
export type Observed = {
  readonly summary: NodeSummary;
  readonly response: NodeStatus | null;
  readonly accessError?: SecurityError | KafkaError;
  /** What the other nodes know of a node that sent no response. */
  readonly asPeer?: LinkedPeer;
};

/** Throws an access error only if no node responds: the client's settings are then the cause. */
export async function observeAll(
  state: ClusterMembers,
  timeoutMs = STATUS_TIMEOUT_MS,
): Promise<readonly Observed[]> {
  const observed = await Promise.all(state.nodes.map((node) => observe(node, timeoutMs)));
  const responses = observed.flatMap(({ response }) => response ?? []);
  const refused = observed.find(({ accessError }) => accessError !== undefined);
  if (responses.length === 0 && refused !== undefined) throw refused.accessError;
  return observed.map((node) => withPeerReports(node, responses));
}

/** A node with an empty disk does not know the cluster's users, so its peers must describe it. */
export function withPeerReports(node: Observed, responses: readonly NodeStatus[]): Observed {
  const { summary, response } = node;
  if (response !== null || !['running', 'unreachable'].includes(summary.state)) return node;
  const reports = responses
    // The metadata of other nodes may be empty or outdated.
    .filter(({ state }) => state === 'running')
    .flatMap(({ peers = [] }) => peers.filter(({ nodeId }) => nodeId === summary.id));
  const asPeer = reports.find(({ isAdmitted }) => isAdmitted) ?? reports[0];
  if (asPeer === undefined) return node;
  const state = asPeer.isAdmitted ? summary.state : 'stranger';
  return { ...node, summary: { ...summary, state }, asPeer };
}

export function describeCluster(
  dataDir: string | null,
  state: ClusterMembers,
  observed: readonly Observed[],
): ClusterStatus {
  const ids = state.nodes.map((node) => node.id);
  const responses = observed.flatMap(({ response }) => (response === null ? [] : [response]));
  const reachable = new Set(observed.filter(isAlive).map(({ summary }) => summary.id));
  const view = mergeResponses(responses, reachable);
  return {
    clusterId: view.clusterId ?? (dataDir === null ? null : clusterIdOnDisk(dataDir, ids)),
    controllerId: view.controllerId,
    nodes: observed.map(({ summary, response }) =>
      withListeners(summary, response ? [response] : responses),
    ),
    topics: responses.length > 0 || dataDir === null ? view.topics : topicsOnDisk(dataDir, ids),
    ...(view.strays.length > 0 ? { strays: view.strays } : {}),
    ...featureLevelOf(responses, ids),
  };
}

function withListeners(summary: NodeSummary, responses: readonly NodeStatus[]): NodeSummary {
  const listeners = responses
    .flatMap(({ members = [] }) => members)
    .find(({ id }) => id === summary.id)
    ?.listeners?.map(({ advertised: { host, port }, ...rest }) => ({
      ...rest,
      address: formatAddress(host, port),
    }));
  if (listeners === undefined) return summary;
  const addresses = QUEUE_PROTOCOLS.flatMap(({ name }) => {
    const listener = primaryListener(listeners, name);
    return listener === undefined ? [] : [[name, listener.address]];
  });
  return { ...summary, ...Object.fromEntries(addresses), listeners };
}

/** A node that reports no feature level supports level 1. */
export function featureLevelOf(
  responses: readonly NodeStatus[],
  nodeIds: readonly NodeId[],
): { readonly featureLevel?: FeatureLevel } {
  const newest = Math.max(...responses.map((response) => response.featureLevelMax ?? 1));
  const level = Math.max(...responses.map((response) => response.featureLevel ?? 1));
  // The level is not positive if no node responded or the cluster has not formed.
  if (level <= 0 || level >= newest) return {};
  const upgraded = responses.filter((response) => response.featureLevelMax === newest);
  const missing = nodeIds.filter((id) => !upgraded.some(({ nodeId }) => nodeId === id));
  return { featureLevel: { level, newest, missing } };
}

/** Status of a cluster that is known only by its addresses. */
export async function statusByAddress(
  addresses: readonly Address[],
  timeoutMs = STATUS_TIMEOUT_MS,
): Promise<{ readonly responses: readonly NodeStatus[]; readonly topics: readonly TopicStatus[] }> {
  const responses: NodeStatus[] = [];
  const requests = addresses.map(async (address) => {
    responses.push(await fetchNodeStatus(address, timeoutMs));
  });
  const allSettled = Promise.allSettled(requests);
  // If no node responds, throw the most telling error.
  await Promise.any(requests).catch((error: AggregateError) => {
    throw error.errors.find(isAccessError) ?? error.errors[0];
  });
  await Promise.race([allSettled, sleep(STRAGGLER_MS)]);
  return {
    responses,
    topics: mergeResponses(responses, new Set(responses.map((a) => a.nodeId))).topics,
  };
}

/** The topic as printed in JSON, without internal fields. */
export function topicDocument(topic: TopicStatus): TopicStatus {
  const { name, topicId, configs, partitions } = topic;
  return { name, topicId, configs, partitions };
}

export type MergedView = {
  readonly clusterId: string | null;
  readonly controllerId: NodeId;
  readonly topics: readonly TopicStatus[];
  readonly strays: readonly string[];
};

/**
 * Merges the responses. Topics come from the controller, and each partition from the node with the
 * highest leader epoch. A node outside `alive` is never reported as a leader.
 */
export function mergeResponses(
  responses: readonly NodeStatus[],
  alive: ReadonlySet<NodeId>,
): MergedView {
  const controllerId = agreedController(responses, alive);
  // A node that is starting or unadmitted may know no topics.
  const trust = ({ nodeId, state }: NodeStatus) =>
    nodeId === controllerId ? 2 : Number(state === 'running');
  const byTrust = [...responses].sort((a, b) => trust(b) - trust(a));
  const described = byTrust[0]?.topics ?? [];
  const topics = described.map((topic) => ({
    ...topic,
    partitions: topic.partitions.map((p) => mergePartition(topic, p, responses, alive)),
  }));
  return {
    clusterId: responses.find((a) => a.clusterId !== null)?.clusterId ?? null,
    controllerId,
    topics: topics.sort((a, b) => (a.name < b.name ? -1 : 1)),
    strays: responses.flatMap((a) => (a.strays ?? []).map((name) => `node-${a.nodeId}/${name}`)),
  };
}

/** Prefers a node that claims to be the controller, then the one that most nodes name. */
function agreedController(responses: readonly NodeStatus[], alive: ReadonlySet<NodeId>): NodeId {
  const named = responses.map((a) => a.controllerId).filter((id) => alive.has(id));
  const votes = (id: NodeId) => named.filter((other) => other === id).length;
  const claims = responses.filter((a) => a.controllerId === a.nodeId).map((a) => a.nodeId);
  const candidates = claims.length > 0 ? claims : named;
  return [...candidates].sort((a, b) => votes(b) - votes(a))[0] ?? -1;
}

function mergePartition(
  topic: TopicStatus,
  described: PartitionStatus,
  responses: readonly NodeStatus[],
  alive: ReadonlySet<NodeId>,
): PartitionStatus {
  let best = described;
  for (const response of responses) {
    const other = response.topics
      .find((t) => t.topicId === topic.topicId)
      ?.partitions.find((p) => p.partition === described.partition);
    if (other === undefined) continue;
    const isLeaders = response.nodeId === other.leader;
    if (other.leaderEpoch > best.leaderEpoch) best = other;
    else if (other.leaderEpoch === best.leaderEpoch && isLeaders) best = other;
  }
  const { replicas } = described;
  if (best.leader === -1 || alive.has(best.leader)) return { ...best, replicas };
  const unknown = { logStartOffset: -1, highWatermark: -1, logEndOffset: -1 };
  return { ...best, replicas, leader: -1, inSync: [], ...unknown };
}

function isAlive({ summary, accessError }: Observed): boolean {
  return summary.pid !== null || accessError !== undefined;
}

async function observe(node: ClusterNode, timeoutMs: number): Promise<Observed> {
  if (node.isExternal) return observeExternal(node, timeoutMs);
  const processState = node.process === null ? 'gone' : stateOf(node.process);
  const pid = processState === 'gone' ? null : (node.process?.pid ?? null);
  const summarize = (state: NodeState): NodeSummary => ({
    id: node.id,
    pid,
    state,
    ...addressesOf(node),
    rssBytes: pid === null ? 0 : residentBytes(pid),
  });
  if (processState === 'gone') {
    return { summary: summarize(node.hasFailed ? 'failed' : 'stopped'), response: null };
  }
  if (processState === 'paused') return { summary: summarize('paused'), response: null };
  try {
    const response = await fetchNodeStatus(node.kafka, timeoutMs);
    return { summary: summarize(response.state), response };
  } catch (error) {
    if (isAccessError(error)) return withoutResponse(summarize('unreachable'), error);
    // The node is not listening yet, or is too busy to respond.
    return { summary: summarize(isRefused(error) ? 'starting' : 'running'), response: null };
  }
}

async function observeExternal(node: ClusterNode, timeoutMs: number): Promise<Observed> {
  const { id } = node;
  try {
    const response = await fetchNodeStatus(node.kafka, timeoutMs);
    const { pid, state, rssBytes } = response;
    const addresses = addressesOf(response.members?.find((member) => member.id === id) ?? node);
    return { summary: { id, pid, state, ...addresses, rssBytes }, response };
  } catch (error) {
    const state = isRefused(error) ? 'stopped' : 'unreachable';
    return withoutResponse({ id, pid: null, state, ...addressesOf(node), rssBytes: 0 }, error);
  }
}

function withoutResponse(summary: NodeSummary, error: unknown): Observed {
  if (!isAccessError(error)) return { summary, response: null };
  return { summary: { ...summary, error: error.message }, response: null, accessError: error };
}

function addressesOf({ kafka, peer, http }: Pick<ClusterNode, 'kafka' | 'peer' | 'http'>) {
  return {
    kafka: formatAddress(kafka.host, kafka.port),
    peer: formatAddress(peer.host, peer.port),
    http: formatAddress(http.host, http.port),
  };
}

function isRefused(error: unknown): boolean {
  return (error as Error).message.includes('ECONNREFUSED');
}
