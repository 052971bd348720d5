/** Requests and responses of the consumer protocol (KIP-848), with Kafka's field names. */
import type { TopicId } from '../../base/units.js';
import type { GroupError, GroupState } from '../group-types.js';

export const JOIN_EPOCH = 0;
export const LEAVE_EPOCH = -1;
/** A static member leaves but keeps its partitions until its session expires. */
export const STATIC_LEAVE_EPOCH = -2;

export type TopicPartitions = { readonly topicId: TopicId; readonly partitions: readonly number[] };

/** Null and -1 mean "unchanged since the last heartbeat". */
export type ConsumerHeartbeatRequest = {
  readonly groupId: string;
  /** Empty in a join of version 0, where the coordinator generates the id. */
  readonly memberId: string;
  readonly memberEpoch: number;
  readonly instanceId: string | null;
  readonly rackId: string | null;
  readonly rebalanceTimeoutMs: number;
  readonly subscribedTopicNames: readonly string[] | null;
  /** The empty string removes the regex. */
  readonly subscribedTopicRegex: string | null;
  readonly serverAssignor: string | null;
  /** The partitions that the member owns. */
  readonly topicPartitions: readonly TopicPartitions[] | null;
  /** Set by the service layer if ACLs apply to the sender. */
  readonly principal?: string | undefined;
};

export type ConsumerHeartbeatResponse = {
  readonly error: GroupError | null;
  readonly errorMessage: string | null;
  readonly memberId: string | null;
  readonly memberEpoch: number;
  readonly heartbeatIntervalMs: number;
  /** Null if unchanged. */
  readonly assignment: readonly TopicPartitions[] | null;
};

export type NamedTopicPartitions = TopicPartitions & { readonly topicName: string };

export type DescribedConsumerGroup = {
  readonly error: GroupError | null;
  readonly errorMessage: string | null;
  readonly groupId: string;
  /** Empty with an error. */
  readonly groupState: GroupState | '';
  readonly groupEpoch: number;
  readonly assignmentEpoch: number;
  readonly assignorName: string;
  readonly members: readonly {
    readonly memberId: string;
    readonly instanceId: string | null;
    readonly rackId: string | null;
    readonly memberEpoch: number;
    readonly clientId: string;
    readonly clientHost: string;
    readonly subscribedTopicNames: readonly string[];
    readonly subscribedTopicRegex: string | null;
    readonly assignment: readonly NamedTopicPartitions[];
    readonly targetAssignment: readonly NamedTopicPartitions[];
    readonly isClassic: boolean;
  }[];
};

export function heartbeatFailure(
  error: GroupError,
  errorMessage: string | null = null,
): ConsumerHeartbeatResponse {
  return {
    error,
    errorMessage,
    memberId: null,
    memberEpoch: 0,
    heartbeatIntervalMs: 0,
    assignment: null,
  };
}

export function describeFailure(
  groupId: string,
  error: GroupError,
  errorMessage: string | null = null,
): DescribedConsumerGroup {
  return {
    error,
    errorMessage,
    groupId,
    groupState: '',
    groupEpoch: 0,
    assignmentEpoch: 0,
    assignorName: '',
    members: [],
  };
}
