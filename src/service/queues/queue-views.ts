/** Subscriptions and their consumers as the HTTP API and the console list them. Types only. */
import type { GroupMember } from '../groups/group-views.js';

export type Depth = {
  readonly available: number;
  readonly leased: number;
  readonly scheduled: number;
  readonly retrying: number;
  readonly deadLettering: number;
  readonly oldestAtMs: number | null;
};

export type SubscriptionSummary = {
  readonly topic: string;
  /** Null for a queue without subscriptions, whose messages all count as available. */
  readonly name: string | null;
  readonly isQueue: boolean;
  readonly partitions: number;
  readonly isPaused: boolean;
  readonly deadLetterTopic: string | null;
  /** Push consumers. */
  readonly consumerCount: number;
  /** Null unless every partition responded. */
  readonly depth: Depth | null;
};

export type SubscriptionConsumers = {
  /** Push consumers by node. */
  readonly nodes: readonly { readonly nodeId: number; readonly count: number }[];
  /** The members of the share group of the same name that are assigned the topic. */
  readonly shareMembers: readonly GroupMember[];
};
