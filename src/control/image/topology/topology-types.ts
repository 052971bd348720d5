/** Virtual hosts, exchanges, queues, bindings and policies, as the metadata log stores them. */
import type { NodeId, TopicId } from '../../../base/units.js';

export const DEFAULT_VHOST = '/';

export const ROUTING_TYPES = ['direct', 'fanout', 'topic', 'headers', 'x-consistent-hash'] as const;
export const QUEUE_TYPES = ['classic', 'quorum', 'stream'] as const;

export type RoutingType = (typeof ROUTING_TYPES)[number];
export type QueueType = (typeof QUEUE_TYPES)[number];

/** A field value without its wire type. Declarations and headers are compared by value. */
export type Argument = string | number | boolean | null | readonly Argument[] | Arguments;
export type Arguments = { readonly [name: string]: Argument };

export type Named = { readonly vhost: string; readonly name: string };

export type Vhost = { readonly name: string; readonly defaultQueueType: QueueType };

export type Declared = Named & {
  readonly isDurable: boolean;
  readonly isAutoDelete: boolean;
  readonly arguments: Arguments;
};

export type Exchange = Declared & {
  readonly type: RoutingType | 'x-delayed-message';
  readonly isInternal: boolean;
  readonly policy: string | null;
  /** The alternate exchange, from the arguments or else the policy. */
  readonly alternate: string | null;
};

export type QueueOwner = {
  readonly nodeId: NodeId;
  readonly incarnation: string;
  readonly connectionId: string;
};

/** A queue's arguments merged with its policy. */
export type QueueSettings = {
  readonly messageTtlMs?: number;
  readonly expiresMs?: number;
  readonly lengthMax?: number;
  readonly lengthBytesMax?: number;
  readonly overflow?: 'drop-head' | 'reject-publish' | 'reject-publish-dlx';
  readonly priorityMax?: number;
  /** Redeliveries of one message. Negative means no limit. */
  readonly deliveryLimit?: number;
  readonly deadLetterExchange?: string;
  readonly deadLetterStrategy?: 'at-most-once' | 'at-least-once';
  readonly deadLetterRoutingKey?: string;
  readonly isSingleActiveConsumer?: boolean;
  readonly consumerTimeoutMs?: number;
  readonly ageMsMax?: number;
  readonly segmentBytes?: number;
  readonly replicaCount?: number;
};

export type Queue = Declared & {
  readonly type: QueueType;
  readonly policy: string | null;
  readonly settings: QueueSettings;
  /** An exclusive queue has a pinned id, with a subscription but no topic. */
  readonly topicId: TopicId;
  /** The name of its topic, of its subscription, and in ACLs. */
  readonly topic: string;
  /** Null unless the queue is exclusive. */
  readonly owner: QueueOwner | null;
  /** The topic was created through another protocol, and may have several partitions. */
  readonly isAdopted: boolean;
};

export type Binding = {
  readonly vhost: string;
  readonly source: string;
  readonly destinationType: 'queue' | 'exchange';
  readonly destination: string;
  readonly routingKey: string;
  readonly arguments: Arguments;
};

export type Policy = Named & {
  readonly pattern: string;
  readonly applyTo: 'all' | 'exchanges' | 'queues' | 'classic_queues' | 'quorum_queues' | 'streams';
  readonly priority: number;
  readonly definition: Arguments;
};
