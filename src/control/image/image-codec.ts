/**
 * The image as bytes. Everything is written in sorted order, so equal images give equal bytes on
 * every node, whatever history led there, and the hash of the bytes can be compared (invariant R5).
 *
 *   msgpack map { version, clusterId, …, brokers: [...], topics: [...], deleted: [...], … }
 *
 * Replica lists are indexes into one table of voters. `snapshot-file.ts` adds the checksum.
 */
import { Packr } from 'msgpackr/pack';
import { LograftError } from '../../base/errors.js';
import { isInternalTopic, type VoterId } from '../../base/partition-key.js';
import type { NodeId, Offset, TopicId } from '../../base/units.js';
import {
  type BrokerImage,
  checkFeatureLevel,
  type ClusterImage,
  type DeletedTopic,
  type Quorum,
  type TopicImage,
} from './image.js';
import { withLoad } from './load.js';
import {
  NO_PARTITION_NUMBERS,
  type PackedPartitionNumbers,
  packPartitionNumbers,
  unpackPartitionNumbers,
} from './partition-numbers.js';
import { byKey, PersistentMap, sortedEntries } from './persistent-map.js';
import { advertisedListener, FEATURE_LEVEL_VOTERS } from './records.js';
import {
  applySecurityRecord,
  EMPTY_SECURITY,
  type SecurityImage,
  type SecurityRecord,
  securityRecords,
} from './security-image.js';
import { indexSubscriptions, type StoredSubscription } from './subscription-image.js';
import type { Configs } from './topic-config.js';
import { foldTopicName } from './topic-name.js';
import {
  INITIAL_TOPOLOGY,
  type PackedTopology,
  packTopology,
  unpackTopology,
} from './topology/topology-image.js';

/**
 * Version 1 has the layout of version 0. The first release does not check the feature level of a
 * version 0 image, so the version number keeps it from starting at a level it does not support.
 */
const IMAGE_VERSION_MAX = 1;

type PackedTopic = {
  readonly name: string;
  readonly topicId: TopicId;
  readonly createdAt: Offset;
  /** Sorted by name. */
  readonly configs: readonly (readonly [string, string])[];
  readonly partitions: readonly (readonly number[])[];
  /** Reassigned partitions. Absent if there are none. */
  readonly moves?: readonly PackedMove[];
};

/** The partition, then `wish`, `followed`, `marks`, `voters` and `before` of its PartitionMove. */
type PackedMove = readonly [
  number,
  number,
  number,
  number,
  readonly number[],
  ...(readonly [] | readonly [readonly number[]]),
];

type PackedConfigs = readonly (readonly [string, PackedTopic['configs']])[];

type PackedImage = {
  readonly version: number;
  readonly clusterId: string | null;
  readonly featureLevel: number;
  readonly appliedOffset: Offset;
  readonly nextProducerId: number;
  /** Absent while the metadata group has its initial voters. */
  readonly quorum?: Quorum;
  readonly brokers: readonly BrokerImage[];
  readonly voters: readonly VoterId[];
  readonly topics: readonly PackedTopic[];
  readonly deleted: readonly DeletedTopic[];
  /** Absent if empty, as they always are below feature level 3. */
  readonly brokerConfigs?: PackedConfigs;
  readonly groupConfigs?: PackedConfigs;
  readonly security?: readonly SecurityRecord[];
  readonly subscriptions?: readonly StoredSubscription[];
  readonly topology?: PackedTopology;
  readonly partitionNumbers?: PackedPartitionNumbers;
  readonly currentBytes: number;
  readonly current: readonly (readonly [string, Uint8Array])[];
  readonly previous: readonly (readonly [string, Uint8Array])[];
};

/** Copies byte fields: a view would keep the whole snapshot in memory. */
const packr = new Packr({ useRecords: false, copyBuffers: true });

export function encodeImage(image: ClusterImage): Buffer {
  const topics = sortedEntries(image.topics).map(([, topic]) => topic);
  const voters = new VoterTable();
  const security = securityRecords(image);
  const subscriptions = [...image.subscriptions.values()].sort((a, b) => a.id - b.id);
  const partitionNumbers = packPartitionNumbers(image.partitionNumbers);
  const packed: PackedImage = {
    version: image.featureLevel < FEATURE_LEVEL_VOTERS ? 0 : IMAGE_VERSION_MAX,
    clusterId: image.clusterId,
    featureLevel: image.featureLevel,
    appliedOffset: image.appliedOffset,
    nextProducerId: image.nextProducerId,
    ...(image.quorum === null ? {} : { quorum: image.quorum }),
    brokers: [...image.brokers.values()].sort((a, b) => a.nodeId - b.nodeId).map(packBroker),
    topics: topics.map((topic) => packTopic(topic, voters)),
    voters: voters.list,
    deleted: sortedEntries(image.deletedTopics).map(([topicId, { deletedAt }]) => ({
      topicId,
      deletedAt,
    })),
    ...(image.brokerConfigs.size === 0 ? {} : { brokerConfigs: packConfigs(image.brokerConfigs) }),
    ...(image.groupConfigs.size === 0 ? {} : { groupConfigs: packConfigs(image.groupConfigs) }),
    ...(security.length === 0 ? {} : { security }),
    ...(subscriptions.length === 0 ? {} : { subscriptions }),
    ...(image.topology === INITIAL_TOPOLOGY ? {} : { topology: packTopology(image.topology) }),
    ...(partitionNumbers === null ? {} : { partitionNumbers }),
    currentBytes: image.outcomes.currentBytes,
    current: sortedEntries(image.outcomes.current),
    previous: sortedEntries(image.outcomes.previous),
  };
  return packr.pack(packed);
}

/** Throws `CORRUPT` for a newer version or feature level. The caller verifies the checksum. */
export function decodeImage(bytes: Uint8Array): ClusterImage {
  const packed = packr.unpack(bytes) as PackedImage;
  if (![0, IMAGE_VERSION_MAX].includes(packed.version)) {
    throw new LograftError(
      'CORRUPT',
      `cluster image of version ${String(packed.version)} (known: ${IMAGE_VERSION_MAX})`,
      'a newer lograft wrote it: start this node with that version or newer',
    );
  }
  checkFeatureLevel(packed.featureLevel);
  const topics = packed.topics.map((topic) => unpackTopic(topic, packed.voters));
  const replicas = topics.flatMap((topic) =>
    topic.partitions.map((partition) => partition.replicas),
  );
  return {
    ...(packed.security ?? []).reduce(applySecurityRecord<SecurityImage>, EMPTY_SECURITY),
    ...indexSubscriptions(packed.subscriptions ?? []),
    topology: packed.topology ? unpackTopology(packed.topology) : INITIAL_TOPOLOGY,
    clusterId: packed.clusterId,
    featureLevel: packed.featureLevel,
    appliedOffset: packed.appliedOffset,
    brokers: new Map<NodeId, BrokerImage>(packed.brokers.map((broker) => [broker.nodeId, broker])),
    topics: PersistentMap.from(topics.map((topic) => [topic.name, topic])),
    topicsById: PersistentMap.from(topics.map((topic) => [topic.topicId, topic])),
    deletedTopics: PersistentMap.from(packed.deleted.map((entry) => [entry.topicId, entry])),
    brokerConfigs: unpackConfigs(packed.brokerConfigs),
    groupConfigs: unpackConfigs(packed.groupConfigs),
    partitionCount: replicas.length,
    loads: withLoad(new Map(), replicas, 1),
    foldedNames: PersistentMap.from(topics.flatMap(foldedEntry)),
    quorum: packed.quorum ?? null,
    nextProducerId: packed.nextProducerId,
    partitionNumbers: unpackPartitionNumbers(packed.partitionNumbers ?? NO_PARTITION_NUMBERS),
    outcomes: {
      current: PersistentMap.from(packed.current),
      currentBytes: packed.currentBytes,
      previous: PersistentMap.from(packed.previous),
    },
  };
}

/** Fields in one fixed order: msgpack keeps the order in which an object was built. */
function packBroker(broker: BrokerImage): BrokerImage {
  return {
    nodeId: broker.nodeId,
    directoryId: broker.directoryId,
    incarnation: broker.incarnation,
    kafka: { host: broker.kafka.host, port: broker.kafka.port },
    peer: { host: broker.peer.host, port: broker.peer.port },
    rack: broker.rack,
    shards: broker.shards,
    isFenced: broker.isFenced,
    registeredAt: broker.registeredAt,
    ...(broker.listeners && { listeners: broker.listeners.map(advertisedListener) }),
  };
}

function packTopic(topic: TopicImage, voters: VoterTable): PackedTopic {
  const moves = packMoves(topic, voters);
  return {
    name: topic.name,
    topicId: topic.topicId,
    createdAt: topic.createdAt,
    configs: Object.entries(topic.configs).sort(byKey),
    partitions: topic.partitions.map(({ replicas }) => replicas.map((v) => voters.indexOf(v))),
    ...(moves.length === 0 ? {} : { moves }),
  };
}

function packMoves({ partitions }: TopicImage, table: VoterTable): PackedMove[] {
  return partitions.flatMap(({ partition, move }): PackedMove[] => {
    if (move === null) return [];
    const { wish, followed, marks, voters, before } = move;
    const indexesOf = (ids: readonly VoterId[]): number[] => ids.map((id) => table.indexOf(id));
    const packed = [partition, wish, followed, marks, indexesOf(voters)] as const;
    return [before === null ? packed : [...packed, indexesOf(before)]];
  });
}

function unpackTopic(packed: PackedTopic, voters: readonly VoterId[]): TopicImage {
  const { name, topicId, createdAt, moves = [] } = packed;
  const idsOf = (indexes: readonly number[]): VoterId[] =>
    indexes.map((index) => voters[index] as VoterId);
  const moved = new Map(
    moves.map(([partition, wish, followed, marks, ids, origin]) => {
      const before = origin === undefined ? null : idsOf(origin);
      return [partition, { wish, followed, marks, voters: idsOf(ids), before }];
    }),
  );
  return {
    name,
    topicId,
    isInternal: isInternalTopic(name),
    configs: Object.fromEntries(packed.configs),
    partitions: packed.partitions.map((indexes, partition) => ({
      partition,
      replicas: idsOf(indexes),
      move: moved.get(partition) ?? null,
    })),
    createdAt,
  };
}

function packConfigs(byName: PersistentMap<Configs>): PackedConfigs {
  return sortedEntries(byName).map(([name, configs]) => [
    name,
    Object.entries(configs).sort(byKey),
  ]);
}

function unpackConfigs(packed: PackedConfigs = []): PersistentMap<Configs> {
  return PersistentMap.from(packed.map(([name, entries]) => [name, Object.fromEntries(entries)]));
}

function foldedEntry({ name }: TopicImage): [string, string][] {
  const folded = foldTopicName(name);
  return folded === null ? [] : [[folded, name]];
}

/** Distinct voters in order of first use. */
export class VoterTable {
  readonly list: VoterId[] = [];
  readonly #indexes = new Map<string, number>();

  indexOf(voter: VoterId): number {
    const key = `${voter.nodeId}@${voter.directoryId}`;
    const known = this.#indexes.get(key);
    if (known !== undefined) return known;
    this.#indexes.set(key, this.list.length);
    return this.list.push({ nodeId: voter.nodeId, directoryId: voter.directoryId }) - 1;
  }
}
