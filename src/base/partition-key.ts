/** Identifiers of partitions, each of which is a Raft group, and of their voters. */
import type { DirectoryId, NodeId, TopicId } from './units.js';

export type PartitionKey = { readonly topicId: TopicId; readonly partition: number };

/** A node and its log directory. A node with a wiped disk is a different voter. */
export type VoterId = { readonly nodeId: NodeId; readonly directoryId: DirectoryId };

/** The string form, for map keys and log lines. */
export function formatPartitionKey(group: PartitionKey): string {
  return `${group.topicId}:${group.partition}`;
}

export function isSameVoter(a: VoterId, b: VoterId): boolean {
  return a.nodeId === b.nodeId && a.directoryId === b.directoryId;
}

export function isAmong(ids: readonly VoterId[], id: VoterId): boolean {
  return ids.some((other) => isSameVoter(other, id));
}

/** The metadata group lives on the main thread; its topic id is fixed (KRaft uses the same one). */
export const METADATA_GROUP: PartitionKey = { topicId: 'AAAAAAAAAAAAAAAAAAAAAQ', partition: 0 };
export const METADATA_TOPIC = '__cluster_metadata';

/** Stores consumer group state. The leaders of its partitions are the group coordinators. */
export const OFFSETS_TOPIC = '__consumer_offsets';

/** The leaders of its partitions are the transaction coordinators. */
export const TRANSACTIONS_TOPIC = '__transaction_state';

/**
 * The leaders of its partitions are the dispatchers. Version 0.1.0 reserved only the names above,
 * so newer internal topics contain a character that is illegal in users' topic names.
 */
export const DELIVERY_TOPIC = '__delivery~state';

/** The leaders of its partitions coordinate the half messages of producer groups. */
export const HALF_MESSAGES_TOPIC = '__half~messages';

/** The leader of its one partition keeps the retained messages of publish-subscribe topics. */
export const RETAINED_TOPIC = '__retained~messages';

/** The leaders of its partitions coordinate MQTT sessions. */
export const MQTT_SESSIONS_TOPIC = '__mqtt~sessions';

/** Scheduled messages wait in these, by the length of their delay. */
export const HOLDING_TOPICS: readonly string[] = [
  '__scheduled~minutes',
  '__scheduled~hours',
  '__scheduled~days',
  '__scheduled~months',
  '__scheduled~years',
];

export function isHoldingTopic(name: string): boolean {
  return HOLDING_TOPICS.includes(name);
}

/** Holds the message history of a traced topic. Unlike other internal topics, it has retention. */
export function historyTopicName(traced: TopicId): string {
  return `__trace~${traced}`;
}

export function isHistoryTopic(name: string): boolean {
  return /^__trace~[\w-]{22}$/.test(name);
}

const INTERNAL_TOPICS = new Set([
  OFFSETS_TOPIC,
  TRANSACTIONS_TOPIC,
  DELIVERY_TOPIC,
  HALF_MESSAGES_TOPIC,
  RETAINED_TOPIC,
  MQTT_SESSIONS_TOPIC,
  ...HOLDING_TOPICS,
]);

/** Only these names are internal. Other names that start with `__` are user topics, as in Kafka. */
export function isInternalTopic(name: string): boolean {
  return INTERNAL_TOPICS.has(name) || isHistoryTopic(name);
}

/** Whether a topic holds messages or their traces, as opposed to only a coordinator's state. */
export function holdsClientData(name: string): boolean {
  return ![OFFSETS_TOPIC, TRANSACTIONS_TOPIC, DELIVERY_TOPIC, MQTT_SESSIONS_TOPIC].includes(name);
}

/** Of the internal topics, only group offsets take part in transactions. */
export function acceptsTransactions(name: string): boolean {
  return name === OFFSETS_TOPIC || !isInternalTopic(name);
}
