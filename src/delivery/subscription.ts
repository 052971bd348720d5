/** A subscription tracks the state of each message of a topic for a set of competing consumers. */
import type { Offset, TopicId } from '../base/units.js';

/** The metadata offset of the subscription's creation, so an id is never reused. */
export type SubscriptionId = number;

/** The AMQP exchange that routes a queue's dead letters. Stored in move plans. */
export type DeadLetterExchange = {
  readonly vhost: string;
  readonly queue: string;
  readonly exchange: string;
  /** Replaces the message's routing keys. */
  readonly routingKey: string | null;
};

/** The effective settings. All of them may change while the subscription is in use. */
export type DeliveryPolicy = {
  /** The lease duration for consumers that name none. */
  readonly leaseMs: number;
  /** The delay after each failed attempt. The last one repeats; without any there is no delay. */
  readonly retryDelaysMs: readonly number[];
  readonly attemptsMax: number | null;
  /** Without one, rejected, exhausted and expired messages are counted and settled. */
  readonly deadLetterTopic: string | null;
  /** Takes the place of the dead-letter topic. */
  readonly deadLetterExchange?: DeadLetterExchange;
  /** Set for a holding topic: it has no consumers, and its messages are moved when due. */
  readonly movesDueMessages?: true;
  /** Higher priorities count as this one, so 0 turns priorities off. */
  readonly priorityMax: number;
  /** Runs from the due time. A message's own TTL applies if it is shorter. */
  readonly ttlMs: number | null;
  /** Limits on the messages of one partition that are neither leased nor settled. */
  readonly lengthMax: number | null;
  readonly lengthBytesMax: number | null;
  readonly overflow: 'drop-oldest' | 'dead-letter' | 'reject';
  readonly isKeyOrdered: boolean;
  /** A tag expression such as `a || b`. */
  readonly tagFilter: string | null;
  /** An SQL-92 condition on the headers. */
  readonly sqlFilter: string | null;
  /** MQTT patterns for the key: one, or a JSON array. */
  readonly keyFilter?: string;
  /** A JMS selector. */
  readonly selector?: string;
  /** `name=value`. Messages with this header are skipped. */
  readonly excludedHeader?: string;
  /** 0 turns deduplication by message id off. */
  readonly deduplicationWindowMs: number;
  readonly isReadCommitted: boolean;
  readonly isPaused: boolean;
};

export type Subscription = {
  readonly id: SubscriptionId;
  readonly topicId: TopicId;
  /** Unique within the topic, across protocols. Also the name of its group in ACLs. */
  readonly name: string;
  /** By partition. A partition that is not listed starts at its log start. */
  readonly startOffsets: readonly Offset[];
  readonly policy: DeliveryPolicy;
};
