/**
 * Queries one node through the private LograftStatus API on its Kafka port. `cluster-status.ts`
 * merges the responses.
 */
import type { NodeId } from '../../base/units.js';
import type {
  CoordinatorFault,
  LinkedPeer,
  NodeAddresses,
} from '../../broker/admin/node-status.js';
import { lograftStatusApi } from '../../protocol/kafka/messages/lograft-status.js';
import { Connection } from '../../client/connection.js';
import { throwIfError } from '../../client/errors.js';
import type { Address } from '../../client/address.js';
import { commandSecurity } from '../security/command-security.js';

export type PartitionStatus = {
  readonly partition: number;
  readonly leader: NodeId;
  readonly leaderEpoch: number;
  readonly replicas: readonly NodeId[];
  readonly inSync: readonly NodeId[];
  /** Offsets are -1 unless the responding node leads the partition. */
  readonly logStartOffset: number;
  readonly highWatermark: number;
  readonly logEndOffset: number;
};

export type TopicStatus = {
  readonly name: string;
  readonly topicId: string;
  readonly configs: Readonly<Record<string, string>>;
  readonly partitions: readonly PartitionStatus[];
  /** Not part of the CLI's JSON output. */
  readonly isInternal?: boolean;
};

export type NodeStatus = {
  readonly nodeId: NodeId;
  /** Identifies the node's data directory. */
  readonly directoryId: string;
  readonly clusterId: string | null;
  readonly controllerId: NodeId;
  /** Voters of the metadata group, as known to this node. */
  readonly quorum?: readonly NodeId[];
  readonly state: 'running' | 'stranger' | 'starting' | 'failed';
  /** Every local partition is open and the controller knows this incarnation. */
  readonly isReady: boolean;
  readonly pid: number;
  readonly rssBytes: number;
  readonly kafka: string;
  readonly peer: string;
  /** The cluster's active feature level, and the highest that this node supports. */
  readonly featureLevel?: number;
  readonly featureLevelMax?: number;
  readonly brokers: readonly { readonly nodeId: NodeId; readonly isFenced: boolean }[];
  /** Missing in older versions. */
  readonly members?: readonly NodeAddresses[];
  readonly peers?: readonly LinkedPeer[];
  /** The peers that this node reaches through the node `via`. Missing in older versions. */
  readonly relayedLinks?: readonly { readonly peer: NodeId; readonly via: NodeId }[];
  readonly topics: readonly TopicStatus[];
  /** Replicas of this node. */
  readonly replicas?: readonly ReplicaStatus[];
  readonly strays?: readonly string[];
  readonly repairs?: readonly RepairStatus[];
  readonly coordinatorFaults?: readonly CoordinatorFault[];
  readonly isDiskLow?: boolean;
  readonly peerAuthFailures?: readonly { readonly peer: NodeId; readonly detail: string }[];
  /** Absent before 0.3.0. */
  readonly containedErrors?: readonly { readonly domain: string; readonly count: number }[];
};

export type ReplicaStatus = {
  readonly topic: string;
  readonly partition: number;
  readonly logEndOffset: number;
  /** Why the replica is offline; null if it is healthy. */
  readonly failure: string | null;
  /** Base offset of a corrupt batch on the node's disk; -1 if none is known. */
  readonly damagedFrom: number;
  /** Missing in older versions. */
  readonly logBytes?: number;
  /** On a leader, the followers that commits need and that have no space to catch up. */
  readonly blockedBy?: readonly NodeId[];
};

/** A completed repair of corrupt data. */
export type RepairStatus = {
  readonly atMs: number;
  readonly what: string;
  readonly detail: string;
  readonly topic?: string;
  readonly partition?: number;
};

const CLIENT_ID = 'lograft-cli';

/** Throws ConnectionError if the node does not respond in time. */
export async function fetchNodeStatus(address: Address, timeoutMs: number): Promise<NodeStatus> {
  const connection = await Connection.open(address, {
    clientId: CLIENT_ID,
    connectTimeoutMs: timeoutMs,
    requestTimeoutMs: timeoutMs,
    security: commandSecurity(),
  });
  try {
    const body = await connection.request(lograftStatusApi, {});
    throwIfError(body.errorCode, `status of ${address.host}:${address.port}`);
    return JSON.parse(body.json) as NodeStatus;
  } finally {
    connection.close();
  }
}
