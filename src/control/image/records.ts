/**
 * The records of the metadata log. Each is the value of one Kafka record. An operation is one
 * batch, so it commits atomically.
 *
 *     value = msgpack map { kind, version, ...fields }   (useRecords: false, self-contained)
 *
 * An unknown kind or version stops the node, because skipping it would make its image diverge (R5).
 * Pure.
 */
import { Packr } from 'msgpackr/pack';
import { LograftError } from '../../base/errors.js';
import type { VoterId } from '../../base/partition-key.js';
import { isPlainMsgpack } from '../../base/plain-msgpack.js';
import type { DirectoryId, NodeId, Offset, TopicId } from '../../base/units.js';
import type { Listener } from '../../config/listeners.js';
import type { PartitionNumbersRecord } from './partition-numbers.js';
import type { SecurityRecord } from './security-image.js';
import type { SubscriptionRecord } from './subscription-image.js';
import type { TopologyRecord } from './topology/topology-image.js';

export type Endpoint = { readonly host: string; readonly port: number };

/** Written once, by the first controller. */
export type ClusterIdRecord = { readonly kind: 'cluster-id'; readonly clusterId: string };

/** Enables the features of a level. A node that does not support it stops. */
export type FeatureLevelRecord = { readonly kind: 'feature-level'; readonly level: number };

/** Registers a broker process. It stays fenced until it has caught up and is ready. */
export type RegisterBrokerRecord = {
  readonly kind: 'register-broker';
  readonly nodeId: NodeId;
  readonly directoryId: DirectoryId;
  /** Random id of one process start. */
  readonly incarnation: string;
  readonly kafka: Endpoint;
  readonly peer: Endpoint;
  readonly rack: string | null;
  readonly shards: number;
};

export type AdvertisedListener = Pick<Listener, 'name' | 'protocol' | 'tls' | 'advertised'>;

/** The listeners of the registered process. The next registration clears them. */
export type BrokerListenersRecord = {
  readonly kind: 'broker-listeners';
  readonly nodeId: NodeId;
  readonly listeners: readonly AdvertisedListener[];
};

/** Fencing names the incarnation, so that a late fence never hits a restarted broker. */
export type FenceBrokerRecord = {
  readonly kind: 'fence-broker' | 'unfence-broker';
  readonly nodeId: NodeId;
  readonly incarnation: string;
};

/**
 * Replica lists are indexes into `voters`, because a topic of a thousand partitions names the same
 * few directories again and again. The first replica of a partition is its preferred leader.
 */
export type CreateTopicRecord = {
  readonly kind: 'create-topic';
  readonly name: string;
  readonly topicId: TopicId;
  readonly configs: Readonly<Record<string, string>>;
  readonly voters: readonly VoterId[];
  readonly partitions: readonly (readonly number[])[];
};

export type AddPartitionsRecord = {
  readonly kind: 'add-partitions';
  readonly topicId: TopicId;
  /** Number of the first new partition: equals the partition count before this record. */
  readonly firstPartition: number;
  readonly voters: readonly VoterId[];
  readonly partitions: readonly (readonly number[])[];
};

/**
 * New target assignments. Each is a partition index and its replicas as indexes into `voters`,
 * preferred leader first.
 */
export type MovePartitionsRecord = {
  readonly kind: 'move-partitions';
  readonly topicId: TopicId;
  readonly voters: readonly VoterId[];
  readonly partitions: readonly (readonly [number, readonly number[]])[];
};

/** A committed voter change, as reported by the partition's leader. */
export type PartitionVotersRecord = {
  readonly kind: 'partition-voters';
  readonly topicId: TopicId;
  readonly partition: number;
  readonly voters: readonly VoterId[];
  /** Version of the target assignment that the change was made for. */
  readonly followed: number;
  /** Control entries in the partition's log up to and including this change. Orders the changes. */
  readonly marks: number;
};

/** Transfers the replicas and metadata vote of a node's lost directory to its new one. */
export type ReplaceDirectoryRecord = {
  readonly kind: 'replace-directory';
  readonly nodeId: NodeId;
  readonly from: DirectoryId;
  readonly to: DirectoryId;
  /** The metadata group's new target voters. */
  readonly quorum: readonly VoterId[];
};

/** Sets the metadata group's target voters. */
export type QuorumRecord = { readonly kind: 'quorum'; readonly voters: readonly VoterId[] };

/** Removes a decommissioned broker that holds no replicas. */
export type UnregisterBrokerRecord = {
  readonly kind: 'unregister-broker';
  readonly nodeId: NodeId;
};

export type DeleteTopicRecord = { readonly kind: 'delete-topic'; readonly topicId: TopicId };

/** Drops the tombstones below `through`, once every broker has carried out those deletions. */
export type ForgetDeletedRecord = { readonly kind: 'forget-deleted'; readonly through: Offset };

/** The topic's whole set of dynamic configs after the change. */
export type TopicConfigsRecord = {
  readonly kind: 'topic-configs';
  readonly topicId: TopicId;
  readonly configs: Readonly<Record<string, string>>;
};

/** All dynamic configs of a broker or group after the change. */
export type DynamicConfigsRecord = {
  readonly kind: 'dynamic-configs';
  readonly type: 'broker' | 'group';
  /** A group id, a node id, or empty for the defaults of all brokers. */
  readonly name: string;
  readonly configs: Readonly<Record<string, string>>;
};

export type ProducerIdBlockRecord = {
  readonly kind: 'producer-id-block';
  readonly nodeId: NodeId;
  readonly firstProducerId: number;
  readonly count: number;
};

/** An operation's result, committed with its records so that a retry gets the same result. */
export type OutcomeRecord = {
  readonly kind: 'outcome';
  readonly requestId: string;
  /** The result as msgpack. */
  readonly result: Uint8Array;
};

export type MetadataRecord =
  | ClusterIdRecord
  | FeatureLevelRecord
  | RegisterBrokerRecord
  | BrokerListenersRecord
  | FenceBrokerRecord
  | CreateTopicRecord
  | AddPartitionsRecord
  | MovePartitionsRecord
  | PartitionVotersRecord
  | ReplaceDirectoryRecord
  | QuorumRecord
  | UnregisterBrokerRecord
  | DeleteTopicRecord
  | ForgetDeletedRecord
  | TopicConfigsRecord
  | DynamicConfigsRecord
  | ProducerIdBlockRecord
  | PartitionNumbersRecord
  | SecurityRecord
  | SubscriptionRecord
  | TopologyRecord
  | OutcomeRecord;

/** From this feature level on, the voters of a partition may change. */
export const FEATURE_LEVEL_VOTERS = 2;

/** From this feature level on, every node can receive record batches above 28 MiB. */
export const FEATURE_LEVEL_LARGE_BATCHES = 3;

/** From this feature level on, brokers and groups may have dynamic configs. */
export const FEATURE_LEVEL_DYNAMIC_CONFIGS = 3;

/** From this feature level on, every node can serve consumers as a follower. */
export const FEATURE_LEVEL_FOLLOWER_FETCH = 3;

/** From this feature level on, topics may be compacted. */
export const FEATURE_LEVEL_COMPACTION = 3;

/** Transactional batches, markers and __transaction_state. */
export const FEATURE_LEVEL_TRANSACTIONS = 3;

/** Users, ACLs and quotas. */
export const FEATURE_LEVEL_SECURITY = 3;

/** From this feature level on, brokers register their listeners. */
export const FEATURE_LEVEL_LISTENERS = 3;

/** Queues, subscriptions, half messages and the AMQP topology. */
export const FEATURE_LEVEL_QUEUES = 3;

/** From this feature level on, partitions may have numbers. */
export const FEATURE_LEVEL_PARTITION_NUMBERS = 3;

/** From this feature level on, an MQTT will is ordered before the client's next connection. */
export const FEATURE_LEVEL_WILL_ORDERING = 4;

/** A data leader tells the dispatcher, and that the consumer, that a selector has thrown. */
export const FEATURE_LEVEL_SELECTOR_FAILURES = 4;

/** From this feature level on, a late unlock cannot release a RocketMQ client's newer lock. */
export const FEATURE_LEVEL_FENCED_UNLOCKS = 4;

/** From this feature level on, a node's directory has a reserve file. */
export const FEATURE_LEVEL_START_RESERVE = 4;

/** What each feature level allows that the one before it does not. */
export const FEATURES: Readonly<Record<number, string>> = {
  1: 'everything of the first release',
  [FEATURE_LEVEL_VOTERS]: 'voters of a partition may change',
  [FEATURE_LEVEL_LARGE_BATCHES]:
    'record batches may exceed 28 MiB; follower fetching; dynamic broker and group configs; ' +
    'KIP-848 consumer groups; transactions; log compaction; named listeners; ' +
    'users, ACLs and quotas; queues and subscriptions; AMQP exchanges and bindings; ' +
    'partition numbers',
  [FEATURE_LEVEL_WILL_ORDERING]:
    "MQTT wills are ordered before the client's next connection; " + 'fenced queue unlocks',
};

/** Highest feature level this program understands, and the one a new cluster starts with. */
export const FEATURE_LEVEL_MAX = FEATURE_LEVEL_WILL_ORDERING;

/** Highest version of each kind that this program reads; it writes exactly this one. */
const VERSIONS: Readonly<Record<MetadataRecord['kind'], number>> = {
  'cluster-id': 0,
  'feature-level': 0,
  'register-broker': 0,
  'broker-listeners': 0,
  'fence-broker': 0,
  'unfence-broker': 0,
  'create-topic': 0,
  'add-partitions': 0,
  'move-partitions': 0,
  'partition-voters': 0,
  'replace-directory': 0,
  quorum: 0,
  'unregister-broker': 0,
  'delete-topic': 0,
  'forget-deleted': 0,
  'topic-configs': 0,
  'dynamic-configs': 0,
  'producer-id-block': 0,
  'partition-numbers': 0,
  'scram-user': 0,
  'initial-user': 0,
  'cluster-secret': 0,
  'create-acl': 0,
  'delete-acls': 0,
  'client-quota': 0,
  'create-subscription': 0,
  'subscription-configs': 0,
  'subscription-consumers': 0,
  'delete-subscription': 0,
  'put-vhost': 0,
  'delete-vhost': 0,
  'put-exchange': 0,
  'delete-exchange': 0,
  'put-queue': 0,
  'delete-queue': 0,
  'put-policy': 0,
  'delete-policy': 0,
  bind: 0,
  unbind: 0,
  outcome: 0,
};

/** Copies byte fields: a view would keep the whole read buffer of the log in memory. */
const packr = new Packr({ useRecords: false, copyBuffers: true });

/** Only the replicated fields, in a fixed order. */
export function advertisedListener({
  name,
  protocol,
  tls,
  advertised,
}: AdvertisedListener): AdvertisedListener {
  return { name, protocol, tls, advertised: { host: advertised.host, port: advertised.port } };
}

/** Value bytes of one record. */
export function encodeRecord(record: MetadataRecord): Buffer {
  return packr.pack({ version: VERSIONS[record.kind], ...record });
}

/** Reads one record's value. Throws `CORRUPT` on bytes, kinds or versions it does not know. */
export function decodeRecord(value: Uint8Array): MetadataRecord {
  const { version, ...record } = unpackMap(value);
  const { kind } = record;
  if (typeof kind !== 'string' || !Object.hasOwn(VERSIONS, kind)) {
    throw newerFormat(`metadata record of unknown kind ${JSON.stringify(kind)}`);
  }
  const known = VERSIONS[kind as MetadataRecord['kind']];
  if (typeof version !== 'number' || version < 0 || version > known) {
    throw newerFormat(`metadata record ${kind} of version ${String(version)} (known: ${known})`);
  }
  return record as unknown as MetadataRecord;
}

function unpackMap(value: Uint8Array): Record<string, unknown> {
  if (!isPlainMsgpack(value, 0, value.length)) {
    throw new LograftError('CORRUPT', 'metadata record is not plain msgpack');
  }
  let decoded: unknown;
  try {
    decoded = packr.unpack(value);
  } catch (error) {
    throw new LograftError('CORRUPT', 'metadata record is not msgpack', undefined, {
      cause: error,
    });
  }
  if (typeof decoded === 'object' && decoded !== null && !Array.isArray(decoded)) {
    return decoded as Record<string, unknown>;
  }
  throw new LograftError('CORRUPT', `metadata record is not a map but ${typeof decoded}`);
}

function newerFormat(what: string): LograftError {
  return new LograftError(
    'CORRUPT',
    `${what} in the metadata log`,
    'a newer lograft wrote it: start this node with that version or newer',
  );
}
