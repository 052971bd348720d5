/** The requests and results of `service.queues`. */
import type { Offset, WallMs } from '../../base/units.js';
import type { Configs } from '../../control/image/topic-config.js';
import type { DeliveryStats, MessageStatus } from '../../delivery/dispatcher-calls.js';
import type { Subscription } from '../../delivery/subscription.js';
import type { PartitionError } from '../../partition/access.js';
import type { RecordHeader } from '../../records/record-writer.js';

/** A queue's default subscription has the name of its topic. */
export type SubscriptionRef = { readonly topic: string; readonly name: string };

export type StartPosition =
  | 'earliest'
  | 'latest'
  | { readonly timestampMs: WallMs }
  | { readonly offsets: readonly { readonly partition: number; readonly offset: Offset }[] };

export type NewQueue = {
  readonly name: string;
  /** 1 by default. */
  readonly partitions?: number | undefined;
  readonly replicationFactor?: number | undefined;
  /** Settings of the default subscription and topic configs, in any mix. */
  readonly configs?: Configs | undefined;
  /** False creates only the topic. */
  readonly hasSubscription?: boolean | undefined;
  /** An existing one is no error, and stays as it is. */
  readonly mayExist?: boolean | undefined;
};

export type NewSubscription = SubscriptionRef & {
  /** `earliest` by default. */
  readonly start?: StartPosition | undefined;
  readonly configs?: Configs | undefined;
  /** Selects the defaults of Kafka's share groups. */
  readonly isShareGroup?: boolean | undefined;
  readonly mayExist?: boolean | undefined;
};

export type ListedQueue = {
  readonly topic: string;
  /** False for an ordinary topic with subscriptions. */
  readonly isQueue: boolean;
  readonly partitions: number;
  readonly subscriptions: readonly Subscription[];
};

export type DescribedSubscription = SubscriptionRef & {
  readonly subscription: Subscription;
  readonly isQueue: boolean;
  /** The effective value of every setting. */
  readonly configs: Configs;
  /** Null for a partition whose dispatcher did not respond. */
  readonly partitions: readonly (DeliveryStats | null)[];
  /** Over the partitions that responded. */
  readonly total: Omit<DeliveryStats, 'floor'>;
};

export type MessageRef = { readonly partition: number; readonly offset: Offset };

type MessageContent = {
  readonly key: Uint8Array | null;
  readonly value: Uint8Array | null;
  readonly headers: readonly RecordHeader[];
};

export type StoredMessage = MessageRef & MessageContent & { readonly timestamp: WallMs };

export type PeekedMessage = StoredMessage & { readonly status: MessageStatus };

export type MessageQuery = { readonly key: Uint8Array } | { readonly id: string };

export type FoundMessage = StoredMessage & {
  /** The status is null if the dispatcher did not respond. */
  readonly subscriptions: readonly {
    readonly name: string;
    readonly status: MessageStatus | null;
  }[];
  readonly groups: readonly {
    readonly groupId: string;
    readonly committedOffset: Offset;
    readonly isConsumed: boolean;
  }[];
};

export type OutgoingMessage = MessageContent & { readonly partition?: number | undefined };

/** The offset is -1 with an error. After LEADER_LOST or TIMED_OUT the message may still commit. */
export type SendOutcome = MessageRef & {
  readonly error: PartitionError | null;
  readonly message: string | null;
};
