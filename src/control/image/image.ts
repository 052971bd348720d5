/**
 * The cluster image: the state of the metadata log up to `appliedOffset`, as an immutable value
 * with structural sharing. `applyRecord` is pure, so the same records give the same image on every
 * node and thread (R5, M1).
 */
import { assert } from '../../base/assert.js';
import { LograftError } from '../../base/errors.js';
import { isInternalTopic, type VoterId } from '../../base/partition-key.js';
import type { NodeId, Offset, TopicId } from '../../base/units.js';
import {
  DELETED_TOPICS_MAX,
  DELETED_TOPICS_SLACK,
  OUTCOME_BYTES_MAX,
  OUTCOMES_PER_GENERATION,
} from '../limits.js';
import { type BrokerLoad, withLoad } from './load.js';
import {
  type PartitionAssignment,
  withMovedLoad,
  withNewDirectory,
  withVoters,
  withTargetAssignment,
} from './moves.js';
import {
  NO_PARTITION_NUMBERS,
  type PartitionNumbers,
  withNumbers,
  withoutNumbers,
} from './partition-numbers.js';
import { PersistentMap } from './persistent-map.js';
import {
  type AddPartitionsRecord,
  type AdvertisedListener,
  type BrokerListenersRecord,
  type CreateTopicRecord,
  type DynamicConfigsRecord,
  type Endpoint,
  FEATURE_LEVEL_MAX,
  type FenceBrokerRecord,
  type MetadataRecord,
  type MovePartitionsRecord,
  type OutcomeRecord,
  type PartitionVotersRecord,
  type ReplaceDirectoryRecord,
  type RegisterBrokerRecord,
  type TopicConfigsRecord,
  type UnregisterBrokerRecord,
} from './records.js';
import { applySecurityRecord, EMPTY_SECURITY, type SecurityImage } from './security-image.js';
import {
  applySubscriptionRecord,
  NO_SUBSCRIPTIONS,
  type SubscriptionImage,
  type SubscriptionRecord,
  withoutTopic,
} from './subscription-image.js';
import type { Configs } from './topic-config.js';
import { foldTopicName } from './topic-name.js';
import {
  applyTopologyRecord,
  INITIAL_TOPOLOGY,
  type TopologyImage,
  withoutQueue,
} from './topology/topology-image.js';

export type BrokerImage = {
  readonly nodeId: NodeId;
  readonly directoryId: string;
  readonly incarnation: string;
  /** The primary Kafka listener. Responses to clients use endpoints.ts instead. */
  readonly kafka: Endpoint;
  readonly listeners?: readonly AdvertisedListener[];
  readonly peer: Endpoint;
  readonly rack: string | null;
  readonly shards: number;
  /** Fenced brokers are not in Metadata's broker list and get no leaders. */
  readonly isFenced: boolean;
  /** Offset of the registration; the broker is unfenced only after it has applied beyond it. */
  readonly registeredAt: Offset;
};

export type PartitionImage = PartitionAssignment;

/** The metadata group's target voters and the version of that target. */
export type Quorum = { readonly voters: readonly VoterId[]; readonly number: number };

export type TopicImage = {
  readonly name: string;
  readonly topicId: TopicId;
  readonly isInternal: boolean;
  /** Dynamic topic configs only; defaults come from `topic-config.ts`. */
  readonly configs: Readonly<Record<string, string>>;
  /** Invariant: `partitions[i].partition === i`. */
  readonly partitions: readonly PartitionImage[];
  readonly createdAt: Offset;
};

/**
 * A committed deletion, remembered until every registered broker has removed its replicas: a
 * snapshot would otherwise hide it from a broker that was down.
 */
export type DeletedTopic = { readonly topicId: TopicId; readonly deletedAt: Offset };

/**
 * Results of recent operations by request id, as msgpack. Two generations bound the count and bytes
 * without a clock, so every replica evicts the same results.
 */
export type RecentOutcomes = {
  readonly current: PersistentMap<Uint8Array>;
  /** Bytes in `current`. */
  readonly currentBytes: number;
  readonly previous: PersistentMap<Uint8Array>;
};

export type ClusterImage = CoreImage & SecurityImage & SubscriptionImage;

type CoreImage = {
  readonly clusterId: string | null;
  readonly featureLevel: number;
  /** Everything below is applied; also the next offset to apply. */
  readonly appliedOffset: Offset;
  readonly brokers: ReadonlyMap<NodeId, BrokerImage>;
  readonly topics: PersistentMap<TopicImage>;
  /** Invariant: the same topics as `topics`, by id. */
  readonly topicsById: PersistentMap<TopicImage>;
  readonly deletedTopics: PersistentMap<DeletedTopic>;
  /** Dynamic configs by node id; the empty key has the defaults of all brokers. */
  readonly brokerConfigs: PersistentMap<Configs>;
  /** By group id. As in Kafka, they do not depend on the group's existence. */
  readonly groupConfigs: PersistentMap<Configs>;
  /** Derived, sum over all topics. */
  readonly partitionCount: number;
  /** Derived: preferred leaders and replicas assigned to each broker. */
  readonly loads: ReadonlyMap<NodeId, BrokerLoad>;
  /**
   * Derived: topic names with `.` or `_` by their folded form, so that a collision is one look-up.
   */
  readonly foldedNames: PersistentMap<string>;
  /** Null while the metadata group has its initial voters. */
  readonly quorum: Quorum | null;
  /** Invariant M4: never decreases. Lower ids are already allocated. */
  readonly nextProducerId: number;
  readonly partitionNumbers: PartitionNumbers;
  readonly outcomes: RecentOutcomes;
  readonly topology: TopologyImage;
};

export const EMPTY_IMAGE: ClusterImage = Object.freeze({
  ...EMPTY_SECURITY,
  ...NO_SUBSCRIPTIONS,
  clusterId: null,
  featureLevel: 0,
  appliedOffset: 0,
  brokers: new Map(),
  topics: PersistentMap.empty<TopicImage>(),
  topicsById: PersistentMap.empty<TopicImage>(),
  deletedTopics: PersistentMap.empty<DeletedTopic>(),
  brokerConfigs: PersistentMap.empty<Configs>(),
  groupConfigs: PersistentMap.empty<Configs>(),
  partitionCount: 0,
  loads: new Map(),
  foldedNames: PersistentMap.empty<string>(),
  quorum: null,
  nextProducerId: 0,
  partitionNumbers: NO_PARTITION_NUMBERS,
  topology: INITIAL_TOPOLOGY,
  outcomes: {
    current: PersistentMap.empty<Uint8Array>(),
    currentBytes: 0,
    previous: PersistentMap.empty<Uint8Array>(),
  },
});

/** Brokers that clients may be sent to, by ascending node id. */
export function liveBrokers(image: ClusterImage): BrokerImage[] {
  return [...image.brokers.values()]
    .filter((broker) => !broker.isFenced)
    .sort((a, b) => a.nodeId - b.nodeId);
}

/** The stored result of a recently committed operation. */
export function storedOutcome(image: ClusterImage, requestId: string): Uint8Array | undefined {
  return image.outcomes.current.get(requestId) ?? image.outcomes.previous.get(requestId);
}

/** Applies the batch at `baseOffset`. */
export function applyBatch(
  image: ClusterImage,
  records: readonly MetadataRecord[],
  baseOffset: Offset,
): ClusterImage {
  assert(baseOffset === image.appliedOffset, 'metadata batch is not the next one', {
    baseOffset,
    appliedOffset: image.appliedOffset,
  });
  let next = image;
  for (const record of records) next = applyRecord(next, record);
  return next;
}

/** Applies the record at `image.appliedOffset`. Throws if it is inconsistent with the image. */
export function applyRecord(image: ClusterImage, record: MetadataRecord): ClusterImage {
  const changed = change(image, record);
  return { ...changed, appliedOffset: image.appliedOffset + 1 };
}

function change(image: ClusterImage, record: MetadataRecord): ClusterImage {
  switch (record.kind) {
    case 'cluster-id':
      return setClusterId(image, record.clusterId);
    case 'feature-level':
      checkFeatureLevel(record.level);
      return { ...image, featureLevel: record.level };
    case 'register-broker':
      return registerBroker(image, record);
    case 'broker-listeners':
      return setListeners(image, record);
    case 'fence-broker':
    case 'unfence-broker':
      return setFenced(image, record);
    case 'unregister-broker':
      return unregisterBroker(image, record);
    case 'create-topic':
      return createTopic(image, record);
    case 'add-partitions':
      return addPartitions(image, record);
    case 'topic-configs':
      return setConfigs(image, record);
    case 'dynamic-configs':
      return setDynamicConfigs(image, record);
    case 'move-partitions':
      return movePartitions(image, record);
    case 'partition-voters':
      return setVoters(image, record);
    case 'replace-directory':
      return replaceDirectory(image, record);
    case 'quorum': {
      const quorum = { voters: record.voters, number: image.appliedOffset + 1 };
      return { ...image, quorum };
    }
    case 'delete-topic':
      return deleteTopic(image, record.topicId);
    case 'forget-deleted':
      return forgetDeleted(image, record.through);
    case 'producer-id-block':
      assert(record.firstProducerId === image.nextProducerId, 'producer id blocks are consecutive');
      return { ...image, nextProducerId: record.firstProducerId + record.count };
    case 'partition-numbers':
      return { ...image, partitionNumbers: withNumbers(image.partitionNumbers, record) };
    case 'create-subscription':
    case 'subscription-configs':
    case 'subscription-consumers':
    case 'delete-subscription':
      return changeSubscription(image, record);
    case 'put-vhost':
    case 'delete-vhost':
    case 'put-exchange':
    case 'delete-exchange':
    case 'put-queue':
    case 'delete-queue':
    case 'put-policy':
    case 'delete-policy':
    case 'bind':
    case 'unbind':
      return { ...image, topology: applyTopologyRecord(image.topology, record) };
    case 'outcome':
      return rememberOutcome(image, record);
    default:
      return applySecurityRecord(image, record);
  }
}

/** @throws LograftError CORRUPT if this release does not support the level */
export function checkFeatureLevel(level: number): void {
  if (level <= FEATURE_LEVEL_MAX) return;
  throw new LograftError(
    'CORRUPT',
    `the cluster is at feature level ${level}, known are levels up to ${FEATURE_LEVEL_MAX}`,
    'start this node with the version of the other nodes',
  );
}

function setClusterId(image: ClusterImage, clusterId: string): ClusterImage {
  assert(image.clusterId === null, 'the cluster id is committed once', {
    has: image.clusterId,
    gets: clusterId,
  });
  return { ...image, clusterId };
}

function registerBroker(image: ClusterImage, record: RegisterBrokerRecord): ClusterImage {
  const { kind: _kind, ...fields } = record;
  const brokers = new Map(image.brokers);
  brokers.set(record.nodeId, { ...fields, isFenced: true, registeredAt: image.appliedOffset });
  return { ...image, brokers };
}

function setListeners(
  image: ClusterImage,
  { nodeId, listeners }: BrokerListenersRecord,
): ClusterImage {
  const broker = image.brokers.get(nodeId);
  if (broker === undefined) return image;
  return { ...image, brokers: new Map(image.brokers).set(nodeId, { ...broker, listeners }) };
}

function unregisterBroker(image: ClusterImage, { nodeId }: UnregisterBrokerRecord): ClusterImage {
  const brokers = new Map(image.brokers);
  brokers.delete(nodeId);
  return { ...image, brokers, brokerConfigs: image.brokerConfigs.without(String(nodeId)) };
}

function setFenced(image: ClusterImage, record: FenceBrokerRecord): ClusterImage {
  const broker = image.brokers.get(record.nodeId);
  if (broker === undefined || broker.incarnation !== record.incarnation) return image;
  const brokers = new Map(image.brokers);
  brokers.set(record.nodeId, { ...broker, isFenced: record.kind === 'fence-broker' });
  return { ...image, brokers };
}

function createTopic(image: ClusterImage, record: CreateTopicRecord): ClusterImage {
  const { name, topicId } = record;
  assert(!image.topics.has(name), 'a created topic is new by name', { name, topicId });
  assert(!image.topicsById.has(topicId), 'a created topic is new by id', { name, topicId });
  return withTopic(image, {
    name,
    topicId,
    isInternal: isInternalTopic(name),
    configs: record.configs,
    partitions: partitionImages(record, 0),
    createdAt: image.appliedOffset,
  });
}

function addPartitions(image: ClusterImage, record: AddPartitionsRecord): ClusterImage {
  const topic = mustTopic(image, record.topicId);
  assert(record.firstPartition === topic.partitions.length, 'partitions are added at the end', {
    firstPartition: record.firstPartition,
    partitions: topic.partitions.length,
  });
  const added = partitionImages(record, record.firstPartition);
  return withTopic(image, { ...topic, partitions: [...topic.partitions, ...added] });
}

function partitionImages(
  record: CreateTopicRecord | AddPartitionsRecord,
  first: number,
): PartitionImage[] {
  return record.partitions.map((indexes, i) => ({
    partition: first + i,
    replicas: indexes.map((index) => {
      const voter = record.voters[index];
      assert(voter !== undefined, 'a replica index names a voter', { index });
      return voter;
    }),
    move: null,
  }));
}

function movePartitions(image: ClusterImage, record: MovePartitionsRecord): ClusterImage {
  const topic = mustTopic(image, record.topicId);
  return replaceTopic(image, topic, withTargetAssignment(topic, record, image.appliedOffset + 1));
}

/** Ignored if the topic has been deleted. */
function setVoters(image: ClusterImage, record: PartitionVotersRecord): ClusterImage {
  const topic = image.topicsById.get(record.topicId);
  return topic === undefined ? image : replaceTopic(image, topic, withVoters(topic, record));
}

function replaceDirectory(image: ClusterImage, record: ReplaceDirectoryRecord): ClusterImage {
  const { nodeId, from, to, quorum } = record;
  const targetVersion = image.appliedOffset + 1;
  const old = { nodeId, directoryId: from };
  const brokers = new Map(image.brokers);
  const broker = brokers.get(nodeId);
  // The broker has no incarnation until the process on the new disk registers.
  if (broker !== undefined && from !== to) {
    brokers.set(nodeId, { ...broker, directoryId: to, incarnation: '', isFenced: true });
  }
  let next: ClusterImage = { ...image, brokers, quorum: { voters: quorum, number: targetVersion } };
  if (from === to) return next;
  for (const topic of image.topicsById.values()) {
    const moved = withNewDirectory(topic, old, to, targetVersion);
    if (moved !== null) next = replaceTopic(next, topic, moved);
  }
  return next;
}

/** For replica changes only: the partition count must stay the same. */
function replaceTopic(image: ClusterImage, before: TopicImage, after: TopicImage): ClusterImage {
  if (after === before) return image;
  return {
    ...image,
    topics: image.topics.with(after.name, after),
    topicsById: image.topicsById.with(after.topicId, after),
    loads: withMovedLoad(image.loads, before, after),
  };
}

function setConfigs(image: ClusterImage, record: TopicConfigsRecord): ClusterImage {
  return withTopic(image, { ...mustTopic(image, record.topicId), configs: record.configs });
}

function setDynamicConfigs(image: ClusterImage, record: DynamicConfigsRecord): ClusterImage {
  const { type, name, configs } = record;
  const update = (map: PersistentMap<Configs>) =>
    Object.keys(configs).length === 0 ? map.without(name) : map.with(name, configs);
  return type === 'broker'
    ? { ...image, brokerConfigs: update(image.brokerConfigs) }
    : { ...image, groupConfigs: update(image.groupConfigs) };
}

function withTopic(image: ClusterImage, topic: TopicImage): ClusterImage {
  const before = image.topicsById.get(topic.topicId)?.partitions.length ?? 0;
  const added = topic.partitions.slice(before).map(({ replicas }) => replicas);
  const folded = foldTopicName(topic.name);
  return {
    ...image,
    topics: image.topics.with(topic.name, topic),
    topicsById: image.topicsById.with(topic.topicId, topic),
    partitionCount: image.partitionCount + added.length,
    loads: added.length === 0 ? image.loads : withLoad(image.loads, added, 1),
    foldedNames:
      before > 0 || folded === null
        ? image.foldedNames
        : image.foldedNames.with(folded, topic.name),
  };
}

/** An AMQP queue is deleted with its subscription. */
function changeSubscription(image: ClusterImage, record: SubscriptionRecord): ClusterImage {
  const next = { ...image, ...applySubscriptionRecord(image, record, image.appliedOffset) };
  if (record.kind !== 'delete-subscription') return next;
  const queue = image.topology.queuesByTopicId.get(record.topicId);
  if (queue?.topic !== record.name || queue.type === 'stream') return next;
  return { ...next, topology: withoutQueue(image.topology, record.topicId) };
}

function deleteTopic(image: ClusterImage, topicId: TopicId): ClusterImage {
  const topic = mustTopic(image, topicId);
  const deleted = { topicId, deletedAt: image.appliedOffset };
  const removed = topic.partitions.map(({ replicas }) => replicas);
  const folded = foldTopicName(topic.name);
  return {
    ...image,
    ...withoutTopic(image, topicId),
    topology: withoutQueue(image.topology, topicId),
    partitionNumbers: withoutNumbers(image.partitionNumbers, topicId),
    topics: image.topics.without(topic.name),
    topicsById: image.topicsById.without(topicId),
    deletedTopics: boundDeleted(image.deletedTopics.with(topicId, deleted)),
    partitionCount: image.partitionCount - removed.length,
    loads: withLoad(image.loads, removed, -1),
    foldedNames: folded === null ? image.foldedNames : image.foldedNames.without(folded),
  };
}

function forgetDeleted(image: ClusterImage, through: Offset): ClusterImage {
  const kept = [...image.deletedTopics].filter(([, deleted]) => deleted.deletedAt >= through);
  return { ...image, deletedTopics: PersistentMap.from(kept) };
}

/**
 * Bounds the tombstones if a broker never returns. Dropping the oldest is safe: a directory that is
 * in neither the image nor a tombstone is moved aside as stray, not deleted.
 */
function boundDeleted(deleted: PersistentMap<DeletedTopic>): PersistentMap<DeletedTopic> {
  if (deleted.size <= DELETED_TOPICS_MAX) return deleted;
  const newestFirst = [...deleted].sort((a, b) => b[1].deletedAt - a[1].deletedAt);
  return PersistentMap.from(newestFirst.slice(0, DELETED_TOPICS_MAX - DELETED_TOPICS_SLACK));
}

function rememberOutcome(image: ClusterImage, record: OutcomeRecord): ClusterImage {
  const { requestId, result } = record;
  const { current, currentBytes, previous } = image.outcomes;
  const isFull = current.size >= OUTCOMES_PER_GENERATION || currentBytes >= OUTCOME_BYTES_MAX;
  const kept = isFull ? PersistentMap.empty<Uint8Array>() : current;
  const outcomes = {
    current: kept.with(requestId, result),
    currentBytes: (isFull ? 0 : currentBytes) + result.length,
    previous: isFull ? current : previous,
  };
  return { ...image, outcomes };
}

function mustTopic(image: ClusterImage, topicId: TopicId): TopicImage {
  const topic = image.topicsById.get(topicId);
  assert(topic !== undefined, 'the record names a topic that exists', { topicId });
  return topic;
}
