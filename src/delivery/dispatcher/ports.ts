/** What a dispatcher needs from its host. Callbacks may run synchronously. */
import type { PartitionKey } from '../../base/partition-key.js';
import type { LeaderEpoch, Offset, TopicId } from '../../base/units.js';
import type { OwnerProcess, SubscriptionPartition } from '../dispatcher-calls.js';
import type { MessageSource } from '../message-source.js';
import type { Mover } from '../moves/mover-port.js';
import type { Subscription, SubscriptionId } from '../subscription.js';
import type { CommittedNotes } from '../trace/trace-notes.js';

/** What may still be published after `endOffset`. Negative over a limit, and null without one. */
export type Capacity = {
  readonly endOffset: Offset;
  readonly count: number | null;
  readonly bytes: number | null;
};

export type SubscriptionReport = {
  readonly subscriptionId: SubscriptionId;
  /** Everything below is settled, and that is committed. Only a seek or a divergence lowers it. */
  readonly floor: Offset;
  /** Of the data that the floor refers to, or -1. */
  readonly seenLeaderEpoch: LeaderEpoch;
  /** Null unless the subscription rejects publishes at a length limit. */
  readonly capacity: Capacity | null;
};

export type PartitionReport = PartitionKey & {
  /** Of the state partition. Reports are ordered by (`leaderEpoch`, `sequence`). */
  readonly leaderEpoch: LeaderEpoch;
  readonly sequence: number;
  /** A subscription that is not listed has an unknown floor. */
  readonly subscriptions: readonly SubscriptionReport[];
};

export type DispatcherPorts = {
  /** The applied offset of the current image. */
  metadataOffset(): Offset;
  /** The subscription partitions that the current image assigns to this state partition. */
  targets(): Iterable<SubscriptionPartition>;
  /** `deleted` drops the state, so an image from before the creation must say `unknown`. */
  subscription(target: SubscriptionPartition): Subscription | 'deleted' | 'unknown';
  topicName(topicId: TopicId): string;
  /** Whether it is fenced or replaced. False while the image is behind its `metadataOffset`. */
  isProcessGone(process: OwnerProcess): boolean;
  /** Asks the coordinator of an atomic commit. False if it does not respond. */
  isCommitAborted(token: string, done: (isAborted: boolean) => void): void;
  source(key: PartitionKey): MessageSource;
  /** Called for each load of the state. */
  createMover(): Mover;
  /** Called after loading, and after each commit that changes the report. */
  report(report: PartitionReport): void;
  isTraced(topicId: TopicId): boolean;
  /** Called for a traced topic, after the commit of the changes that the notes describe. */
  trace(committed: CommittedNotes): void;
  /** Runs at the end of this event loop iteration, never synchronously. */
  defer(run: () => void): void;
};
