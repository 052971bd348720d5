/**
 * Builds the node's status document for the CLI: its identity, its view of the cluster, and the
 * offsets of the partitions it leads. The keys are a released format. Runs on the main thread.
 */
import type { NodeId } from '../../base/units.js';
import type { ControlPlane } from '../../control/control-plane.js';
import type { TopicImage } from '../../control/image/image.js';
import { type Endpoint, FEATURE_LEVEL_MAX } from '../../control/image/records.js';
import type { RecordedRepair } from '../../observability/repairs.js';
import type { ReplicaStatus } from '../../partition/access.js';
import type { BrokerConfig, NodeConfig } from '../../config/config.js';
import type { ShardStatus } from '../runtime/thread-messages.js';

export type NodeState = 'starting' | 'running' | 'stranger' | 'failed';

export type NodeStatusInput = {
  readonly config: BrokerConfig;
  readonly directoryId: string;
  readonly state: NodeState;
  readonly isReady: boolean;
  readonly control: ControlPlane | null;
  /** The main thread's repairs. Shards report their own. */
  readonly repairs: readonly RecordedRepair[];
  readonly isDiskLow: boolean;
  readonly shards: readonly ShardStatus[];
};

export type NodeAddresses = {
  readonly id: NodeId;
  readonly kafka: Endpoint;
  readonly peer: Endpoint;
  /** Port 0 when unknown: the cluster image does not hold HTTP ports. */
  readonly http: Endpoint;
};

export function nodeAddresses(node: NodeConfig): NodeAddresses {
  const host = node.advertisedHost;
  return {
    id: node.id,
    kafka: { host, port: node.advertisedPort },
    peer: { host, port: node.peerPort },
    http: { host, port: node.httpPort },
  };
}

/** The reasons that `/readyz` reports. */
export function unreadyReasons(state: NodeState): string[] {
  if (state === 'stranger') return ['its new disk is not admitted (lograft node replace)'];
  if (state === 'starting') return ['not registered with the controller yet'];
  return ['partitions of this node have no leader yet, or are not open yet'];
}

const UNKNOWN_OFFSETS = { logStartOffset: -1, highWatermark: -1, logEndOffset: -1 };

export function nodeStatus(input: NodeStatusInput): string {
  const { config, control, shards, state, isReady, directoryId } = input;
  const { node, nodeId } = config;
  const statuses = new Map<string, ReplicaStatus>();
  for (const { partitions } of shards) {
    for (const status of partitions)
      statuses.set(`${status.group.topicId}:${status.group.partition}`, status);
  }
  const topics = control === null ? [] : [...control.image.topics.values()];
  return JSON.stringify({
    nodeId,
    directoryId,
    clusterId: control?.image.clusterId ?? null,
    controllerId: control?.controllerId ?? -1,
    quorum: control?.quorum.map((voter) => voter.nodeId) ?? [],
    state,
    isReady,
    pid: process.pid,
    rssBytes: process.memoryUsage.rss(),
    kafka: `${node.advertisedHost}:${node.advertisedPort}`,
    peer: `${node.advertisedHost}:${node.peerPort}`,
    featureLevel: control?.image.featureLevel ?? 0,
    featureLevelMax: FEATURE_LEVEL_MAX,
    uptimeMs: Math.round(process.uptime() * 1_000),
    brokers: control === null ? [] : brokersOf(control),
    members: membersOf(config, control),
    topics: topics.map((topic) => describeTopic(topic, control as ControlPlane, nodeId, statuses)),
    replicas: [...statuses.values()].map(describeReplica),
    isDiskLow: input.isDiskLow,
    repairs: [...input.repairs, ...shards.flatMap(({ repairs }) => repairs)],
    strays: [...new Set(shards.flatMap(({ strays }) => strays))],
    counters: shards.map(({ counters }) => counters),
  });
}

function brokersOf(control: ControlPlane): object[] {
  return [...control.image.brokers.values()].map(({ nodeId, isFenced, directoryId }) => ({
    nodeId,
    isFenced,
    directoryId,
  }));
}

/** This node, the metadata voters and all registered brokers; cluster.yml until those are known. */
function membersOf(config: BrokerConfig, control: ControlPlane | null): NodeAddresses[] {
  const configured = config.cluster.nodes.map(nodeAddresses);
  if (control === null || control.image.brokers.size === 0) return configured;
  const voters = configured.filter(({ id }) => control.quorum.some(({ nodeId }) => nodeId === id));
  const registered = [...control.image.brokers.values()].map(({ nodeId: id, kafka, peer }) => {
    const port = configured.find((node) => node.id === id)?.http.port ?? 0;
    return { id, kafka, peer, http: { host: kafka.host, port } };
  });
  const members = [...voters, ...registered, nodeAddresses(config.node)];
  return [...new Map(members.map((node) => [node.id, node])).values()];
}

function describeTopic(
  topic: TopicImage,
  control: ControlPlane,
  self: NodeId,
  statuses: ReadonlyMap<string, ReplicaStatus>,
): object {
  const partitions = topic.partitions.map(({ partition, replicas }) => {
    const entry = control.leaders.get(topic.topicId, partition);
    const status = statuses.get(`${topic.topicId}:${partition}`);
    const isLeader = status?.isServing === true && status.leaderId === self;
    const offsets = isLeader
      ? {
          logStartOffset: status.logStartOffset,
          highWatermark: status.highWatermark,
          logEndOffset: status.logEndOffset,
        }
      : UNKNOWN_OFFSETS;
    return {
      partition,
      leader: isLeader ? self : (entry?.leaderId ?? -1),
      leaderEpoch: isLeader ? status.leaderEpoch : (entry?.leaderEpoch ?? -1),
      replicas: replicas.map(({ nodeId }) => nodeId),
      inSync: isLeader ? status.inSync : (entry?.inSync ?? []),
      ...offsets,
    };
  });
  const { name, topicId, configs, isInternal } = topic;
  return { name, topicId, isInternal, configs, partitions };
}

function describeReplica(status: ReplicaStatus): object {
  const { group, topic, role, logEndOffset, highWatermark, leaderEpoch, failure } = status;
  const { damagedFrom } = status;
  return {
    topic,
    topicId: group.topicId,
    partition: group.partition,
    role,
    logEndOffset,
    highWatermark,
    leaderEpoch,
    state: failure === null ? 'running' : 'failed',
    failure,
    damagedFrom,
  };
}
