/**
 * Assigns the replicas of new partitions, preferred leader first. A topic's leader counts differ by
 * at most one between brokers, and each partition's replicas are spread evenly over the racks. Pure
 * and deterministic.
 *
 * As in KRaft, fenced brokers count towards the replication factor and get followers if there are
 * too few live brokers, but never a preferred leader. Unlike in Kafka, a majority of each
 * partition's replicas must be live, since it could not elect a leader otherwise.
 */
import type { VoterId } from '../../base/partition-key.js';
import type { NodeId } from '../../base/units.js';
import type { BrokerImage } from '../image/image.js';
import { type BrokerLoad, withLoad } from '../image/load.js';
import type { Refusal } from '../operations.js';

export type PlacementBroker = Pick<BrokerImage, 'nodeId' | 'directoryId' | 'rack' | 'isFenced'>;

export type PlacementRequest = {
  readonly brokers: readonly PlacementBroker[];
  readonly loads: ReadonlyMap<NodeId, BrokerLoad>;
  /** The topic's existing partitions, which count towards its balance. */
  readonly existing: readonly (readonly VoterId[])[];
  readonly partitions: number;
  readonly replicationFactor: number;
};

export type Placement = readonly (readonly VoterId[])[];

/** Running counts of one broker while a topic is placed. */
type Candidate = {
  readonly broker: PlacementBroker;
  readonly rack: string;
  topicLeaders: number;
  topicReplicas: number;
  leaders: number;
  replicas: number;
};

export function placePartitions(request: PlacementRequest): Placement | Refusal {
  const refusal = refusePlacement(request);
  if (refusal !== null) return refusal;
  const candidates = candidatesOf(request);
  const placed: VoterId[][] = [];
  for (let i = 0; i < request.partitions; i++) {
    placed.push(placeOne(candidates, request.replicationFactor));
  }
  return placed;
}

export function isRefusal(value: Placement | Refusal): value is Refusal {
  return 'error' in value;
}

function refusePlacement({ brokers, replicationFactor: wanted }: PlacementRequest): Refusal | null {
  const live = brokers.filter((broker) => !broker.isFenced).length;
  const refuse = (message: string): Refusal => ({ error: 'INVALID_REPLICATION_FACTOR', message });
  if (wanted > brokers.length) {
    return refuse(
      `The target replication factor of ${wanted} cannot be reached because only ` +
        `${brokers.length} broker(s) are registered.`,
    );
  }
  if (live === 0) return refuse('All brokers are currently fenced.');
  const majority = Math.floor(wanted / 2) + 1;
  if (live < majority) {
    return refuse(
      `A replication factor of ${wanted} needs ${majority} live brokers to elect a leader, ` +
        `only ${live} of ${brokers.length} are live.`,
    );
  }
  return null;
}

function candidatesOf({ brokers, loads, existing }: PlacementRequest): Candidate[] {
  const inTopic = withLoad(new Map(), existing, 1);
  return [...brokers]
    .sort((a, b) => a.nodeId - b.nodeId)
    .map((broker) => ({
      broker,
      // A broker without a rack counts as its own rack.
      rack: broker.rack ?? `\u0000node-${broker.nodeId}`,
      topicLeaders: inTopic.get(broker.nodeId)?.leaders ?? 0,
      topicReplicas: inTopic.get(broker.nodeId)?.replicas ?? 0,
      leaders: loads.get(broker.nodeId)?.leaders ?? 0,
      replicas: loads.get(broker.nodeId)?.replicas ?? 0,
    }));
}

function placeOne(candidates: readonly Candidate[], replicationFactor: number): VoterId[] {
  const live = candidates.filter(({ broker }) => !broker.isFenced);
  const leader = least(live, leaderOrder);
  leader.topicLeaders++;
  leader.leaders++;
  const chosen = [leader];
  while (chosen.length < replicationFactor) {
    const rest = candidates.filter((candidate) => !chosen.includes(candidate));
    const unfenced = rest.filter(({ broker }) => !broker.isFenced);
    chosen.push(least(unfenced.length > 0 ? unfenced : rest, followerOrder(chosen)));
  }
  for (const candidate of chosen) {
    candidate.topicReplicas++;
    candidate.replicas++;
  }
  return chosen.map(({ broker }) => ({
    nodeId: broker.nodeId,
    directoryId: broker.directoryId,
  }));
}

type Order = (a: Candidate, b: Candidate) => number;

/** Balance within the topic comes first, so that a new broker does not get all of its leaders. */
const leaderOrder: Order = (a, b) =>
  a.topicLeaders - b.topicLeaders ||
  a.leaders - b.leaders ||
  a.topicReplicas - b.topicReplicas ||
  a.replicas - b.replicas ||
  a.broker.nodeId - b.broker.nodeId;

function followerOrder(chosen: readonly Candidate[]): Order {
  const inRack = (rack: string): number => chosen.filter((other) => other.rack === rack).length;
  return (a, b) =>
    inRack(a.rack) - inRack(b.rack) ||
    a.topicReplicas - b.topicReplicas ||
    a.replicas - b.replicas ||
    a.leaders - b.leaders ||
    a.broker.nodeId - b.broker.nodeId;
}

/** The first minimum. `candidates` must not be empty. */
function least(candidates: readonly Candidate[], order: Order): Candidate {
  return candidates.reduce((best, candidate) => (order(candidate, best) < 0 ? candidate : best));
}
