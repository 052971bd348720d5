/**
 * Requests and responses of the group coordinator, with Kafka's field and error names (`null` is
 * NONE). Request buffers may be views of a frame, so the coordinator copies what it keeps. Response
 * buffers belong to the coordinator and must not be modified.
 */
import type { TransactionalProducer } from '../coordinator/coordinator-log.js';
import type { TopicIdentity } from './offsets/topic-identity.js';

/** Closed set; every name is one of Kafka's own, so a handler maps it by name. */
export type GroupError =
  | 'COORDINATOR_LOAD_IN_PROGRESS'
  | 'COORDINATOR_NOT_AVAILABLE'
  | 'NOT_COORDINATOR'
  | 'INVALID_GROUP_ID'
  | 'INVALID_REQUEST'
  | 'INVALID_SESSION_TIMEOUT'
  | 'INCONSISTENT_GROUP_PROTOCOL'
  | 'GROUP_MAX_SIZE_REACHED'
  | 'MEMBER_ID_REQUIRED'
  | 'UNKNOWN_MEMBER_ID'
  | 'FENCED_INSTANCE_ID'
  | 'ILLEGAL_GENERATION'
  | 'REBALANCE_IN_PROGRESS'
  | 'MESSAGE_TOO_LARGE'
  | 'OFFSET_METADATA_TOO_LARGE'
  | 'INVALID_COMMIT_OFFSET_SIZE'
  | 'UNKNOWN_TOPIC_ID'
  | 'GROUP_ID_NOT_FOUND'
  | 'NON_EMPTY_GROUP'
  | 'FENCED_MEMBER_EPOCH'
  | 'STALE_MEMBER_EPOCH'
  | 'UNRELEASED_INSTANCE_ID'
  | 'UNSUPPORTED_ASSIGNOR'
  | 'INVALID_REGULAR_EXPRESSION'
  | 'UNSUPPORTED_VERSION'
  | 'UNSTABLE_OFFSET_COMMIT'
  | 'INVALID_PRODUCER_EPOCH'
  | 'INVALID_PRODUCER_ID_MAPPING'
  | 'INVALID_TXN_STATE'
  | 'TRANSACTION_ABORTABLE'
  | `${'GROUP' | 'TOPIC' | 'TRANSACTIONAL_ID'}_AUTHORIZATION_FAILED`
  | 'GROUP_SUBSCRIBED_TO_TOPIC';

/** Names as Kafka's tools print them. */
export type GroupState =
  | 'Empty'
  | 'PreparingRebalance'
  | 'CompletingRebalance'
  | 'Assigning'
  | 'Reconciling'
  | 'Stable'
  | 'Dead';

/** The settings a coordinator reads, under Kafka's names in camel case. */
export type GroupSettings = {
  readonly groupMinSessionTimeoutMs: number;
  readonly groupMaxSessionTimeoutMs: number;
  readonly groupInitialRebalanceDelayMs: number;
  readonly groupMaxSize: number;
  readonly offsetMetadataMaxBytes: number;
  readonly offsetsRetentionMs: number;
};

export type ClientContext = {
  readonly clientId: string;
  /** In Java's format for an unresolved address, which tools expect: `/127.0.0.1`. */
  readonly clientHost: string;
};

export type JoinProtocol = { readonly name: string; readonly metadata: Buffer };

export type JoinRequest = {
  readonly groupId: string;
  readonly sessionTimeoutMs: number;
  /** Version 0 has none: handlers pass the session timeout. */
  readonly rebalanceTimeoutMs: number;
  readonly memberId: string;
  readonly groupInstanceId: string | null;
  readonly protocolType: string;
  readonly protocols: readonly JoinProtocol[];
  /** Version 4 and up: a first join gets an id and MEMBER_ID_REQUIRED (KIP-394). */
  readonly requireKnownMemberId: boolean;
  /** Version 9 and up: a returning static leader can skip the assignment (KIP-814). */
  readonly supportSkippingAssignment: boolean;
};

export type JoinedMember = {
  readonly memberId: string;
  readonly groupInstanceId: string | null;
  readonly metadata: Buffer;
};

export type JoinResponse = {
  readonly error: GroupError | null;
  readonly generationId: number;
  readonly protocolType: string | null;
  readonly protocolName: string | null;
  readonly leader: string;
  readonly skipAssignment: boolean;
  readonly memberId: string;
  /** All members for the leader; empty for the others. */
  readonly members: readonly JoinedMember[];
};

export type SyncRequest = {
  readonly groupId: string;
  readonly generationId: number;
  readonly memberId: string;
  readonly groupInstanceId: string | null;
  /** Null before version 5. */
  readonly protocolType: string | null;
  readonly protocolName: string | null;
  readonly assignments: readonly { readonly memberId: string; readonly assignment: Buffer }[];
};

export type SyncResponse = {
  readonly error: GroupError | null;
  readonly protocolType: string | null;
  readonly protocolName: string | null;
  readonly assignment: Buffer;
};

export type HeartbeatRequest = {
  readonly groupId: string;
  readonly generationId: number;
  readonly memberId: string;
  readonly groupInstanceId: string | null;
};

export type HeartbeatResponse = { readonly error: GroupError | null };

/** Versions 0 to 2 name one member: handlers pass a list of one and lift its error to the top. */
export type LeaveRequest = {
  readonly groupId: string;
  readonly members: readonly {
    readonly memberId: string;
    readonly groupInstanceId: string | null;
  }[];
};

export type LeaveResponse = {
  readonly error: GroupError | null;
  readonly members: readonly {
    readonly memberId: string;
    readonly groupInstanceId: string | null;
    readonly error: GroupError | null;
  }[];
};

export type OffsetCommitRequest = {
  readonly groupId: string;
  /** The generation or member epoch; -1 for a consumer that is not a group member. */
  readonly generationId: number;
  readonly memberId: string;
  readonly groupInstanceId: string | null;
  /** -1 (always, from version 5 on): the broker's retention applies. */
  readonly retentionTimeMs: number;
  readonly topics: readonly {
    readonly name: string;
    /** The topic that the offsets were read from. Default: the one that has the name now. */
    readonly identity?: TopicIdentity;
    readonly partitions: readonly {
      readonly partitionIndex: number;
      readonly committedOffset: number;
      readonly committedLeaderEpoch: number;
      readonly committedMetadata: string | null;
    }[];
  }[];
};

export type TxnOffsetCommitRequest = OffsetCommitRequest & {
  readonly producer: TransactionalProducer;
};

type PartitionErrors = {
  readonly name: string;
  readonly partitions: readonly {
    readonly partitionIndex: number;
    readonly error: GroupError | null;
  }[];
};

export type OffsetCommitResponse = { readonly topics: readonly PartitionErrors[] };

/** One group of an OffsetFetch; version 8 sends several, each to its own coordinator. */
export type OffsetFetchRequest = {
  readonly groupId: string;
  /** From version 9 on, a member of a consumer group identifies itself. */
  readonly member?: { readonly memberId: string | null; readonly memberEpoch: number };
  /** Reports UNSTABLE_OFFSET_COMMIT for a partition with a pending transactional offset. */
  readonly requireStable?: boolean;
  /** Null asks for every offset of the group. */
  readonly topics:
    | readonly {
        readonly name: string;
        /** If present, offsets of any other topic with this name are reported as missing. */
        readonly identity?: TopicIdentity;
        readonly partitionIndexes: readonly number[];
      }[]
    | null;
};

export type OffsetFetchResponse = {
  readonly groupId: string;
  /**
   * On an error `topics` is empty, so that a client cannot mistake it for "no committed offset".
   */
  readonly error: GroupError | null;
  readonly topics: readonly {
    readonly name: string;
    readonly partitions: readonly {
      readonly partitionIndex: number;
      /** -1: this group has committed no offset here. */
      readonly committedOffset: number;
      readonly committedLeaderEpoch: number;
      readonly metadata: string;
      readonly error: GroupError | null;
    }[];
  }[];
};

export type ListGroupsRequest = {
  /** Empty: all states. Compared without regard to case, as Kafka does. */
  readonly statesFilter: readonly string[];
  readonly typesFilter?: readonly string[];
};

export type ListGroupsResponse = {
  readonly error: GroupError | null;
  readonly groups: readonly {
    readonly groupId: string;
    readonly protocolType: string;
    readonly groupState: GroupState;
    /** Absent for a classic group. */
    readonly groupType?: 'consumer' | 'share';
  }[];
};

export type DescribedGroup = {
  readonly error: GroupError | null;
  readonly groupId: string;
  /** Empty with an error. */
  readonly groupState: GroupState | '';
  /** Absent for a classic group. */
  readonly groupType?: 'consumer';
  readonly protocolType: string;
  readonly protocolData: string;
  readonly members: readonly {
    readonly memberId: string;
    readonly groupInstanceId: string | null;
    readonly clientId: string;
    readonly clientHost: string;
    readonly memberMetadata: Buffer;
    readonly memberAssignment: Buffer;
  }[];
};

/** A request to describe or delete one group. */
export type GroupNamed = { readonly groupId: string };

export type DeleteGroupResponse = { readonly error: GroupError | null };

export type OffsetDeleteRequest = {
  readonly groupId: string;
  readonly topics: readonly {
    readonly name: string;
    readonly partitions: readonly { readonly partitionIndex: number }[];
  }[];
};

export type OffsetDeleteResponse = {
  readonly error: GroupError | null;
  readonly topics: readonly PartitionErrors[];
};

export const EMPTY_BYTES: Buffer = Buffer.alloc(0);

export function joinFailure(error: GroupError, memberId: string): JoinResponse {
  return {
    error,
    generationId: -1,
    protocolType: null,
    protocolName: null,
    leader: '',
    skipAssignment: false,
    memberId,
    members: [],
  };
}

export function syncFailure(error: GroupError): SyncResponse {
  return { error, protocolType: null, protocolName: null, assignment: EMPTY_BYTES };
}

export function describeGroupFailure(groupId: string, error: GroupError): DescribedGroup {
  return { error, groupId, groupState: '', protocolType: '', protocolData: '', members: [] };
}

/** Maps a partition's append error to the error that a group client receives. */
export function groupErrorOf(error: string): GroupError {
  switch (error) {
    case 'NOT_LEADER':
    case 'LEADER_LOST':
    case 'STORAGE_FAILED':
    case 'UNKNOWN_PARTITION':
    case 'FENCED_LEADER_EPOCH':
    case 'UNKNOWN_LEADER_EPOCH':
      return 'NOT_COORDINATOR';
    case 'MESSAGE_TOO_LARGE':
    case 'INVALID_PRODUCER_EPOCH':
    case 'INVALID_PRODUCER_ID_MAPPING':
    case 'INVALID_TXN_STATE':
    case 'TRANSACTION_ABORTABLE':
      return error;
    // Every client retries this one, without looking up the coordinator again.
    case 'CONCURRENT_TRANSACTIONS':
      return 'COORDINATOR_LOAD_IN_PROGRESS';
    default:
      return 'COORDINATOR_NOT_AVAILABLE';
  }
}
