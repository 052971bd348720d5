/**
 * What one node says of itself (LograftStatus, a private request on its Kafka port). Types and the
 * question; merging the answers is `cluster-status.ts`.
 */
import type { NodeId } from '../../base/units.js';
import type { NodeAddresses } from '../../broker/admin/node-status.js';
import { lograftStatusApi } from '../../protocol/kafka/messages/lograft-status.js';
import { Connection } from '../../client/connection.js';
import { throwIfError } from '../../client/errors.js';
import type { Address } from '../../client/address.js';

export type PartitionStatus = {
  readonly partition: number;
  readonly leader: NodeId;
  readonly leaderEpoch: number;
  readonly replicas: readonly NodeId[];
  readonly inSync: readonly NodeId[];
  /** Offsets are -1 unless the node that says so leads the partition. */
  readonly logStartOffset: number;
  readonly highWatermark: number;
  readonly logEndOffset: number;
};

export type TopicStatus = {
  readonly name: string;
  readonly topicId: string;
  readonly configs: Readonly<Record<string, string>>;
  readonly partitions: readonly PartitionStatus[];
  /** Only in what a node says; the contract's topic object does not have it. */
  readonly isInternal?: boolean;
};

export type NodeStatus = {
  readonly nodeId: NodeId;
  /** Of its disk. */
  readonly directoryId: string;
  readonly clusterId: string | null;
  readonly controllerId: NodeId;
  /** Who votes in the metadata group, as far as this node knows. */
  readonly quorum?: readonly NodeId[];
  readonly state: 'running' | 'stranger' | 'starting' | 'failed';
  /** Every local partition is open and the controller knows this incarnation. */
  readonly isReady: boolean;
  readonly pid: number;
  readonly rssBytes: number;
  readonly kafka: string;
  readonly peer: string;
  /** What the cluster may do, as this node knows it, and what its build understands. */
  readonly featureLevel?: number;
  readonly featureLevelMax?: number;
  readonly brokers: readonly { readonly nodeId: NodeId; readonly isFenced: boolean }[];
  /** Missing in older versions. */
  readonly members?: readonly NodeAddresses[];
  readonly topics: readonly TopicStatus[];
  /** Replicas of this node. */
  readonly replicas?: readonly ReplicaStatus[];
  readonly strays?: readonly string[];
  readonly repairs?: readonly RepairStatus[];
  readonly isDiskLow?: boolean;
};

export type ReplicaStatus = {
  readonly topic: string;
  readonly partition: number;
  /** Behind its newest record. */
  readonly logEndOffset: number;
  /** Why it stopped, or could not be opened; null for one that works. */
  readonly failure: string | null;
  /** First offset of a batch that is damaged on the node's disk; -1 when none is known. */
  readonly damagedFrom: number;
};

/** Something that was damaged on the node's disk and is right again. */
export type RepairStatus = {
  readonly atMs: number;
  readonly what: string;
  readonly detail: string;
  readonly topic?: string;
  readonly partition?: number;
};

const CLIENT_ID = 'lograft-cli';

/** Throws ConnectionError when the node does not answer in time. */
export async function askStatus(address: Address, timeoutMs: number): Promise<NodeStatus> {
  const connection = await Connection.open(address, {
    clientId: CLIENT_ID,
    connectTimeoutMs: timeoutMs,
    requestTimeoutMs: timeoutMs,
  });
  try {
    const body = await connection.request(lograftStatusApi, {});
    throwIfError(body.errorCode, `status of ${address.host}:${address.port}`);
    return JSON.parse(body.json) as NodeStatus;
  } finally {
    connection.close();
  }
}
