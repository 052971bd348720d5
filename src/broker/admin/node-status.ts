/**
 * Builds the node's status document for the CLI: its identity, its view of the cluster, and the
 * offsets of the partitions it leads. The keys are a released format. Runs on the main thread.
 */
import type { NodeId } from '../../base/units.js';
import type { ControlPlane } from '../../control/control-plane.js';
import type { TopicImage } from '../../control/image/image.js';
import {
  advertisedListener,
  type AdvertisedListener,
  type Endpoint,
  FEATURE_LEVEL_MAX,
} from '../../control/image/records.js';
import type { CoordinatorFault } from '../../coordinator/supervision.js';
import type { RecordedRepair } from '../../observability/repairs.js';
import { FAILURE_DOMAINS, type ShardCounters } from '../../observability/shard-counters.js';
import type { ReplicaStatus } from '../../partition/access.js';
import type { AuthFailure } from '../../replication/transport/auth/auth-failures.js';
import type { LinkStatus } from '../../replication/transport/peer-links.js';
import type { RelayedLink, RelayStatus } from '../../replication/transport/relay/relays.js';
import type { BrokerConfig, NodeConfig } from '../../config/config.js';
import type { ShardStatus } from '../runtime/thread-messages.js';
import { formatAddress } from '../../config/addresses.js';
import { primaryListener } from '../../config/listeners.js';
import { advertisedAddresses } from '../../config/node.js';

export type { CoordinatorFault };

export type NodeState = 'starting' | 'running' | 'stranger' | 'failed';

/** What a command polls while a node starts. Its cost does not grow with the replicas. */
export type StartupProgress = {
  readonly state: NodeState;
  readonly isReady: boolean;
  /** Also true while the node is not registered. */
  readonly isFenced: boolean;
  readonly openReplicas: number;
};

export type NodeStatusInput = {
  readonly config: BrokerConfig;
  /** The listener that the client connected to. */
  readonly listener: string;
  readonly directoryId: string;
  readonly state: NodeState;
  readonly isReady: boolean;
  readonly control: ControlPlane | null;
  /** The main thread's repairs. Shards report their own. */
  readonly repairs: readonly RecordedRepair[];
  readonly coordinatorFaults: readonly CoordinatorFault[];
  readonly isDiskLow: boolean;
  /** The main thread's links: one per node. */
  readonly links: readonly LinkStatus[];
  /** The main thread's. Shards report their own. */
  readonly relays: RelayStatus;
  readonly peerAuthFailures: readonly AuthFailure[];
  /** Of all threads. */
  readonly counters: readonly ShardCounters[];
  readonly shards: readonly ShardStatus[];
};

/** A node with an open link to this one, and the data directory that it runs on. */
export type LinkedPeer = {
  readonly nodeId: NodeId;
  readonly directoryId: string;
  /** False if its node id belongs to another directory. */
  readonly isAdmitted: boolean;
};

export type NodeAddresses = {
  readonly id: NodeId;
  readonly kafka: Endpoint;
  readonly peer: Endpoint;
  /** Port 0 if it is unknown or the node has no HTTP listener. */
  readonly http: Endpoint;
  /** Missing if the node has not registered them. */
  readonly listeners?: readonly AdvertisedListener[];
};

export function nodeAddresses(node: NodeConfig): NodeAddresses {
  return {
    id: node.id,
    ...advertisedAddresses(node),
    listeners: node.listeners.map(advertisedListener),
  };
}

/** Replaces the primary listener's address with that of the client's listener, if it has one. */
function seenFrom(listener: string, node: NodeAddresses): NodeAddresses {
  const own = node.listeners?.find(({ name }) => name === listener);
  return own === undefined ? node : { ...node, [own.protocol]: own.advertised };
}

/** The reasons that `/readyz` reports. */
export function unreadyReasons(state: NodeState): string[] {
  if (state === 'stranger') return ['its new disk is not admitted (lograft node replace)'];
  if (state === 'starting') return ['not registered with the controller yet'];
  return ['partitions of this node have no leader yet, or are not open yet'];
}

/** What `/readyz` reports for a node that has started. It needs no login, so it names no cause. */
export function unloadedReasons(faults: readonly CoordinatorFault[]): string[] {
  return faults
    .filter(({ kind }) => kind === 'cannot-load')
    .map(({ what, topic, partition }) => `the ${what} of ${topic}-${partition} cannot load`);
}

const UNKNOWN_OFFSETS = { logStartOffset: -1, highWatermark: -1, logEndOffset: -1 };

export function nodeStatus(input: NodeStatusInput): string {
  const { config, control, shards, state, isReady, directoryId } = input;
  const { node, nodeId } = config;
  const { kafka } = seenFrom(input.listener, nodeAddresses(node));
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
    kafka: formatAddress(kafka.host, kafka.port),
    peer: formatAddress(node.advertisedHost, node.peerPort),
    featureLevel: control?.image.featureLevel ?? 0,
    featureLevelMax: FEATURE_LEVEL_MAX,
    uptimeMs: Math.round(process.uptime() * 1_000),
    brokers: control === null ? [] : brokersOf(control),
    peers: control === null ? [] : peersOf(input.links, control),
    relayedLinks: relayedLinksOf(input),
    members: membersOf(config, control).map((member) => seenFrom(input.listener, member)),
    topics: topics.map((topic) => describeTopic(topic, control as ControlPlane, nodeId, statuses)),
    replicas: [...statuses.values()].map(describeReplica),
    coordinatorFaults: input.coordinatorFaults,
    isDiskLow: input.isDiskLow,
    peerAuthFailures: input.peerAuthFailures,
    containedErrors: containedErrorsOf(input.counters),
    repairs: [...input.repairs, ...shards.flatMap(({ repairs }) => repairs)],
    strays: [...new Set(shards.flatMap(({ strays }) => strays))],
    counters: shards.map(({ counters }) => counters),
  });
}

/** Since the start, for the failure domains that have any. */
function containedErrorsOf(threads: readonly ShardCounters[]): object[] {
  return FAILURE_DOMAINS.flatMap((domain, i) => {
    const count = threads.reduce((sum, one) => sum + one.count('containedErrors', i), 0);
    return count === 0 ? [] : [{ domain, count }];
  });
}

function brokersOf(control: ControlPlane): object[] {
  return [...control.image.brokers.values()].map(({ nodeId, isFenced, directoryId }) => ({
    nodeId,
    isFenced,
    directoryId,
  }));
}

function peersOf(links: readonly LinkStatus[], { image, quorum }: ControlPlane): LinkedPeer[] {
  return links.flatMap(({ nodeId, state, peer }) => {
    if (state !== 'up' || peer === null) return [];
    const { directoryId } = peer;
    const known = image.brokers.get(nodeId) ?? quorum.find((voter) => voter.nodeId === nodeId);
    const isAdmitted = known === undefined || known.directoryId === directoryId;
    return [{ nodeId, directoryId, isAdmitted }];
  });
}

/** Each thread chooses its own routes, so a peer can appear with several relays. */
function relayedLinksOf({ relays, shards }: NodeStatusInput): RelayedLink[] {
  const links = [...relays.links, ...shards.flatMap((shard) => shard.relays.links)];
  return [...new Map(links.map((link) => [`${link.peer}/${link.via}`, link])).values()];
}

/** This node, the metadata voters and all registered brokers; cluster.yml until those are known. */
function membersOf(config: BrokerConfig, control: ControlPlane | null): NodeAddresses[] {
  const configured = config.cluster.nodes.map(nodeAddresses);
  if (control === null || control.image.brokers.size === 0) return configured;
  const voters = configured.filter(({ id }) => control.quorum.some(({ nodeId }) => nodeId === id));
  const registered = [...control.image.brokers.values()].map((broker) => {
    const { nodeId: id, kafka, peer, listeners } = broker;
    if (listeners !== undefined) {
      const http = primaryListener(listeners, 'http')?.advertised ?? { host: peer.host, port: 0 };
      return { id, kafka, peer, http, listeners };
    }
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
  const { damagedFrom, logBytes, blockedBy } = status;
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
    logBytes,
    blockedBy,
  };
}
