/**
 * Controller operations and their results: plain objects that are sent between threads and nodes.
 * Error names are Kafka's. An absent `message` is null, since clients compare it.
 */
import type { AttachedConsumers } from './image/subscription-image.js';
import type { VoterId } from '../base/partition-key.js';
import { printable } from '../base/printable.js';
import type { DirectoryId, LeaderEpoch, NodeId, Offset, TopicId, WallMs } from '../base/units.js';
import type { AclBinding } from '../security/acl/acl-binding.js';
import { type AdvertisedListener, type Endpoint } from './image/records.js';
import type { TopologyChange } from './image/topology/changes.js';
import type { SecurityOp } from './security-operations.js';

/** The errors of controller operations. The service layer adds the authorization errors. */
export type ControlError =
  | 'INVALID_TOPIC_EXCEPTION'
  | 'TOPIC_ALREADY_EXISTS'
  | 'UNKNOWN_TOPIC_OR_PARTITION'
  | 'UNKNOWN_TOPIC_ID'
  | 'INVALID_PARTITIONS'
  | 'INVALID_REPLICATION_FACTOR'
  | 'INVALID_REPLICA_ASSIGNMENT'
  | 'INVALID_CONFIG'
  | 'INVALID_REQUEST'
  | 'POLICY_VIOLATION'
  | `${'TOPIC' | 'GROUP' | 'CLUSTER'}_AUTHORIZATION_FAILED`
  | 'DUPLICATE_BROKER_REGISTRATION'
  | 'STALE_BROKER_EPOCH'
  | 'BROKER_ID_NOT_REGISTERED'
  | 'NO_REASSIGNMENT_IN_PROGRESS'
  | 'RESOURCE_NOT_FOUND'
  | 'DUPLICATE_RESOURCE'
  | 'UNACCEPTABLE_CREDENTIAL'
  | 'UNSUPPORTED_SASL_MECHANISM'
  | 'UNSUPPORTED_VERSION';

export type Refusal = { readonly error: ControlError; readonly message: string | null };

/** `error: null` means success. */
export type Outcome = { readonly error: ControlError | null; readonly message: string | null };

export const SUCCESS: Outcome = { error: null, message: null };

export function invalidRequest(message: string | null): Refusal {
  return { error: 'INVALID_REQUEST', message };
}

export function invalidConfig(message: string | null): Refusal {
  return { error: 'INVALID_CONFIG', message };
}

export function unknownSubscription({ topic, name }: SubscriptionName): Refusal {
  const message = `Topic '${topic}' has no subscription '${printable(name)}'.`;
  return { error: 'RESOURCE_NOT_FOUND', message };
}

export type NewTopic = {
  readonly name: string;
  /** -1 takes the broker's `num.partitions`. */
  readonly partitions: number;
  /** -1 takes `default.replication.factor`. */
  readonly replicationFactor: number;
  /** Node ids per partition, preferred leader first; null lets placement choose. */
  readonly assignments: readonly (readonly NodeId[])[] | null;
  readonly configs: Readonly<Record<string, string>>;
};

export type CreateTopicsOp = {
  readonly kind: 'createTopics';
  readonly topics: readonly NewTopic[];
  readonly isValidateOnly: boolean;
};

export type TopicRef = { readonly name: string } | { readonly topicId: TopicId };

export type DeleteTopicsOp = {
  readonly kind: 'deleteTopics';
  readonly topics: readonly TopicRef[];
};

export type CreatePartitionsOp = {
  readonly kind: 'createPartitions';
  readonly topics: readonly {
    readonly name: string;
    /** The new total. */
    readonly count: number;
    /** Node ids of each added partition; null lets placement choose. */
    readonly assignments: readonly (readonly NodeId[])[] | null;
  }[];
  readonly isValidateOnly: boolean;
};

export type ConfigChange = {
  readonly name: string;
  readonly operation: 'set' | 'delete' | 'append' | 'subtract';
  /** Ignored by `delete`. */
  readonly value: string | null;
};

/** Null deletes a config. */
export function changesOf(configs: Readonly<Record<string, string | null>>): ConfigChange[] {
  return Object.entries(configs).map(([name, value]) => {
    return { name, operation: value === null ? 'delete' : 'set', value };
  });
}

/** The dead-letter topic that the changes set, if any. */
export function deadLetterTopicIn(changes: readonly ConfigChange[]): string | null {
  const change = changes.find(({ name }) => name === 'dead.letter.topic');
  return (change?.operation === 'set' && change.value?.trim()) || null;
}

export type AlterConfigsOp = {
  readonly kind: 'alterConfigs';
  readonly topics: readonly {
    readonly name: string;
    readonly changes: readonly ConfigChange[];
  }[];
  readonly isValidateOnly: boolean;
};

export type AlterDynamicConfigsOp = {
  readonly kind: 'alterDynamicConfigs';
  readonly resources: readonly {
    readonly type: 'broker' | 'group';
    /** A group id, a node id, or empty for the defaults of all brokers. */
    readonly name: string;
    readonly changes: readonly ConfigChange[];
    /** Deletes the configs that `changes` does not name. */
    readonly isReplacement: boolean;
  }[];
  readonly isValidateOnly: boolean;
};

type SubscriptionName = { readonly topic: string; readonly name: string };

export type CreateSubscriptionOp = SubscriptionName & {
  readonly kind: 'createSubscription';
  /** Creates the topic too, as a queue. */
  readonly newTopic: Omit<NewTopic, 'name' | 'assignments'> | null;
  /** The topic that `startOffsets` were read from, in case its name has been reused since. */
  readonly topicId: TopicId | null;
  readonly startOffsets: readonly Offset[];
  readonly configs: Readonly<Record<string, string>>;
  readonly isShareGroup: boolean;
};

export type AlterSubscriptionOp = SubscriptionName & {
  readonly kind: 'alterSubscription';
  readonly changes: readonly ConfigChange[];
  readonly topicChanges: readonly ConfigChange[];
};

export type CountConsumersOp = SubscriptionName &
  AttachedConsumers & { readonly kind: 'countConsumers'; readonly subscriptionId: number };

export type SubscriptionOp =
  | CountConsumersOp
  | CreateSubscriptionOp
  | AlterSubscriptionOp
  | (SubscriptionName & { readonly kind: 'deleteSubscription' });

export function isSubscriptionOp(op: ControlOp): op is SubscriptionOp {
  return [
    'createSubscription',
    'alterSubscription',
    'deleteSubscription',
    'countConsumers',
  ].includes(op.kind);
}

export type TopologyOp = { readonly kind: 'changeTopology'; readonly change: TopologyChange };

/** The names of AMQP's reply codes. */
export type TopologyReason =
  | 'NOT_FOUND'
  | 'ACCESS_REFUSED'
  | 'RESOURCE_LOCKED'
  | 'PRECONDITION_FAILED';

export type TopologyOutcome = Outcome & {
  readonly reason?: TopologyReason;
  /** Records were written. With an error, the batch was full, and a repetition continues. */
  readonly isChanged?: boolean;
};

export type RegisterBrokerOp = {
  readonly kind: 'registerBroker';
  readonly nodeId: NodeId;
  readonly directoryId: DirectoryId;
  readonly incarnation: string;
  readonly kafka: Endpoint;
  readonly peer: Endpoint;
  readonly rack: string | null;
  readonly shards: number;
  /** Omitted below feature level 3: an older controller would copy them into its record. */
  readonly listeners?: readonly AdvertisedListener[];
};

export type AllocateProducerIdsOp = {
  readonly kind: 'allocateProducerIds';
  readonly nodeId: NodeId;
};

/** Sent by brokers only. See `image/partition-numbers.ts`. */
export type NumberPartitionsOp = { readonly kind: 'numberPartitions'; readonly topicId: TopicId };

export type MovePartitionsOp = {
  readonly kind: 'movePartitions';
  readonly topics: readonly {
    readonly name: string;
    readonly partitions: readonly {
      readonly partition: number;
      /** Node ids, preferred leader first. Null cancels the ongoing reassignment. */
      readonly replicas: readonly NodeId[] | null;
    }[];
  }[];
};

/** Assigns the replicas of a node's lost disk to its new, empty one. */
export type ReplaceNodeOp = {
  readonly kind: 'replaceNode';
  readonly nodeId: NodeId;
  /** The new directory. */
  readonly directoryId: DirectoryId;
};

/** Removes a decommissioned broker. */
export type UnregisterBrokerOp = { readonly kind: 'unregisterBroker'; readonly nodeId: NodeId };

/** Reads the metadata group's replication status from its leader. */
export type DescribeQuorumOp = { readonly kind: 'describeQuorum' };

export type ControlOp = DecidedOp | DescribeQuorumOp;

/** The operations that can write metadata records. */
export type DecidedOp =
  | CreateTopicsOp
  | DeleteTopicsOp
  | CreatePartitionsOp
  | AlterConfigsOp
  | AlterDynamicConfigsOp
  | RegisterBrokerOp
  | AllocateProducerIdsOp
  | NumberPartitionsOp
  | MovePartitionsOp
  | ReplaceNodeOp
  | UnregisterBrokerOp
  | SubscriptionOp
  | TopologyOp
  | SecurityOp;

export type CreatedTopic = Outcome & {
  readonly name: string;
  /** Null when refused or only validated. */
  readonly topicId: TopicId | null;
  /** -1 when refused. */
  readonly partitions: number;
  readonly replicationFactor: number;
};

export type DeletedTopicResult = Outcome & {
  readonly name: string | null;
  readonly topicId: TopicId | null;
};

export type NamedOutcome = Outcome & { readonly name: string };

export type MovedPartition = NamedOutcome & { readonly partition: number };

export type QuorumReplica = VoterId & {
  /** The synced log end, as known to the leader. */
  readonly logEndOffset: Offset;
  /** Time of its last message to the leader; -1 if none in this leader epoch. */
  readonly heardAtMs: WallMs;
  /** When it was last caught up; -1 if never in this leader epoch. */
  readonly caughtUpAtMs: WallMs;
};

/** The metadata group as its leader sees it. */
export type MetadataQuorumStatus = {
  readonly leaderId: NodeId;
  readonly leaderEpoch: LeaderEpoch;
  readonly highWatermark: Offset;
  /** Includes the leader. */
  readonly voters: readonly QuorumReplica[];
  /** Non-voting replicas. */
  readonly observers: readonly QuorumReplica[];
};

/** The result of each operation. Per-topic results are in request order. */
export type ControlResults = {
  createTopics: readonly CreatedTopic[];
  deleteTopics: readonly DeletedTopicResult[];
  createPartitions: readonly NamedOutcome[];
  alterConfigs: readonly NamedOutcome[];
  alterDynamicConfigs: readonly Outcome[];
  createSubscription: Outcome;
  alterSubscription: Outcome;
  deleteSubscription: Outcome;
  countConsumers: Outcome;
  changeTopology: TopologyOutcome;
  /** `isStranger` (a wire key): not admitted, because the node id belongs to another directory. */
  registerBroker: Outcome & { readonly isStranger: boolean };
  allocateProducerIds: Outcome & { readonly firstProducerId: number; readonly count: number };
  numberPartitions: Outcome;
  /** Success means that the target is committed. Replicas move asynchronously. */
  movePartitions: readonly MovedPartition[];
  /** `partitions` is the number of replicas assigned to the new disk. */
  replaceNode: Outcome & { readonly partitions: number };
  unregisterBroker: Outcome;
  describeQuorum: MetadataQuorumStatus;
  /** One result per distinct user. */
  alterUsers: readonly NamedOutcome[];
  storeInitialUsers: readonly NamedOutcome[];
  createAcls: readonly Outcome[];
  deleteAcls: readonly (Outcome & { readonly deleted: readonly AclBinding[] })[];
  alterQuotas: readonly Outcome[];
};

export type ControlResult<K extends ControlOp['kind']> = {
  /** A broker that has applied up to here (exclusive) has seen the outcome. */
  readonly offset: Offset;
  readonly value: ControlResults[K];
};
