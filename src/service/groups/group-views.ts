/** Groups as the HTTP API and the console show them. Types only. */
import type { Page } from '../admin/admin-types.js';

/** `consumer` is the protocol of KIP-848. */
export type GroupType = 'classic' | 'consumer' | 'share';

export type ListedGroup = {
  readonly groupId: string;
  readonly type: GroupType;
  readonly state: string;
  /** Empty for a group that only stores offsets. */
  readonly protocolType: string;
};

export type GroupMember = {
  readonly memberId: string;
  readonly instanceId: string | null;
  readonly clientId: string;
  readonly host: string;
  readonly assignment: readonly {
    readonly topic: string;
    readonly partitions: readonly number[];
  }[];
};

export type GroupDescription = ListedGroup & {
  /** Empty while a classic group is not stable. */
  readonly assignor: string;
  /** A node id, or -1. */
  readonly coordinator: number;
  readonly members: readonly GroupMember[];
};

export type PartitionLag = {
  readonly topic: string;
  readonly partition: number;
  /** Null if there is none yet. In a share group, everything below it is settled. */
  readonly committedOffset: number | null;
  /** The high watermark. Null if the leader did not respond. */
  readonly endOffset: number | null;
  /** Null if it is unknown. In a share group, the number of unsettled messages. */
  readonly lag: number | null;
  /** Null if it is unassigned, and in a share group, whose members share partitions. */
  readonly memberId: string | null;
};

export type GroupWithLag = GroupDescription & { readonly partitions: readonly PartitionLag[] };

export type LagSum = {
  /** Over the partitions whose lag is known. Null if there is none. */
  readonly lag: number | null;
  /** The partitions that the sum leaves out because they did not respond. */
  readonly unavailableCount: number;
};

export type GroupSummary = ListedGroup &
  LagSum & {
    /** Null if the group could not be described. */
    readonly memberCount: number | null;
    readonly topics: readonly string[];
  };

export type GroupDetails = GroupDescription &
  LagSum & {
    readonly topics: readonly (LagSum & { readonly topic: string })[];
    readonly partitions: Page<PartitionLag>;
  };

export type OffsetChange = {
  readonly partition: number;
  /** Null if there is none yet. */
  readonly previousOffset: number | null;
  readonly offset: number;
};

export type PlannedChange = OffsetChange & {
  readonly startOffset: number;
  readonly endOffset: number;
  /** The requested offset was outside the log. */
  readonly isClamped: boolean;
  readonly skipped: number;
  readonly repeated: number;
};

/** What a reset or a seek would do. The counts include offsets that compaction has removed. */
export type ResetPlan = {
  readonly topic: string;
  readonly topicId: string;
  readonly partitions: readonly PlannedChange[];
};
