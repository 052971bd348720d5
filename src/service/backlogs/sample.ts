/** One measurement of a reader. Groups and subscriptions share the form, and so the diagnosis. */
import type { MonotonicMs, Offset } from '../../base/units.js';
import type { Audit } from '../../delivery/audit-types.js';
import type { Holder } from '../../delivery/dispatcher-calls.js';
import type { Reader } from './backlog-views.js';

export type PartitionSample = {
  /** Counters: only their differences mean something. Invariant: `arrived - backlog` have left. */
  readonly arrived: number;
  readonly consumed: number;
  readonly backlog: number;
  /** The part of the backlog that a consumer could get now. */
  readonly waiting: number;
  /** The age of the oldest waiting record by its timestamp, which a producer is free to set. */
  readonly ageMs: number | null;
  /** The first offset that is not done. */
  readonly offset: Offset;
  /** From that offset on. Null if it was not measured. */
  readonly unreadBytes: number | null;
  /** Deleted before they were read: for a subscription, since it began. */
  readonly deleted: number;
  readonly isAtOpenTransaction: boolean;
  /** The group's member that it is assigned to. */
  readonly member: { readonly id: string; readonly label: string } | null;
};

export type SubscriptionDetails = {
  readonly audit: Audit;
  readonly isPaused: boolean;
  readonly isStateFull: boolean;
  readonly isDeadLetterQueue: boolean;
  /** Its messages are meant to expire into another queue. */
  readonly isTimer: boolean;
  readonly hasDeliveryLimit: boolean;
  readonly moveRefusal: string | null;
  readonly longestHolder: (Holder & { readonly partition: number }) | null;
  readonly mostAttempted: {
    readonly partition: number;
    readonly offset: Offset;
    readonly attempts: number;
  } | null;
};

export type Sample = {
  readonly atMs: MonotonicMs;
  /** By partition. Without those that did not respond, or have no committed offset. */
  readonly partitions: ReadonlyMap<number, PartitionSample>;
  readonly unavailableCount: number;
  /** Null if it is unknown: pull consumers and self-assigned Kafka consumers do not register. */
  readonly consumerCount: number | null;
  /** Null for no limit. */
  readonly retentionMs: number | null;
  readonly retentionBytes: number | null;
  readonly subscription: SubscriptionDetails | null;
};

/** The id differs for a topic or subscription that was created again under the same name. */
export type Measurement = { readonly id: string; readonly reader: Reader; readonly sample: Sample };
