/** What consumer (KIP-848) and share groups read from the broker and use of their coordinator. */
import type { TopicId } from '../../base/units.js';
import type { GroupEnvironment, StoreDone } from '../group-environment.js';
import type { GroupChange } from './record-store.js';

/** Older releases would ignore the records of a consumer group and assign its partitions again. */
export const FEATURE_LEVEL_CONSUMER_GROUPS = 3;

export type ConsumerTopic = {
  readonly name: string;
  readonly topicId: TopicId;
  readonly isInternal?: boolean;
  readonly partitions: { readonly length: number };
};

/** Part of the cluster image. The maps are immutable, so identity shows whether they changed. */
export type ConsumerTopics = {
  readonly featureLevel: number;
  readonly topics: ReadonlyMap<string, ConsumerTopic>;
  readonly topicsById: ReadonlyMap<TopicId, ConsumerTopic>;
  readonly acls?: unknown;
};

export type ConsumerSettings = {
  readonly sessionTimeoutMs: number;
  readonly heartbeatIntervalMs: number;
  readonly maxSize: number;
  /** The first is the default. */
  readonly assignors: readonly string[];
  readonly migrationPolicy: 'bidirectional' | 'upgrade' | 'downgrade' | 'disabled';
};

export type ConsumerDependencies = {
  /** Null until this node has caught up with the cluster metadata after its start. */
  readonly topics: () => ConsumerTopics | null;
  readonly settings: (groupId: string, type?: 'consumer' | 'share') => ConsumerSettings;
  /** Tests whether a client may describe a topic. */
  readonly topicFilter?: (principal: string, host: string) => (topic: string) => boolean;
};

export type ConsumerEnvironment = ConsumerDependencies &
  Pick<GroupEnvironment, 'deadlines' | 'now' | 'wallMs' | 'confirm'> & {
    newId(): string;
    /** Calls `done` with null once these and all earlier changes of the group are committed. */
    write(groupId: string, changes: readonly GroupChange[], done: StoreDone | null): void;
  };
