/** The permissions that each group coordinator method needs, on the group and on its topics. */
import { describeFailure, heartbeatFailure } from '../../groups/consumer/consumer-types.js';
import {
  describeGroupFailure,
  type GroupError,
  joinFailure,
  type ListGroupsResponse,
  type OffsetCommitResponse,
  type OffsetDeleteRequest,
  syncFailure,
} from '../../groups/group-types.js';
import type { AclOperation } from '../../security/acl/acl-binding.js';
import type { GroupCalls } from '../backend.js';
import type { Access } from './access.js';

/** The allowed part of a request, and how to complete the coordinator's response. */
type Allowed<Request, Response> = {
  readonly request: Request;
  readonly finish?: (response: Response) => Response;
};
type Plan<Request, Response> = Allowed<Request, Response> | { readonly denial: Response };

type GroupPlan<M extends keyof GroupCalls> = Plan<GroupCalls[M][0], GroupCalls[M][1]>;

type Rule<M extends keyof GroupCalls> = {
  /** On the group. */
  readonly operation: AclOperation;
  readonly failure: (error: GroupError, request: GroupCalls[M][0]) => GroupCalls[M][1];
  /** Needs WRITE. */
  readonly transactionalId?: (request: GroupCalls[M][0]) => string;
  readonly topics?: (access: Access, request: GroupCalls[M][0]) => GroupPlan<M>;
};

const TOPIC_DENIED = 'TOPIC_AUTHORIZATION_FAILED' as const;
const DENIED_OFFSET = {
  committedOffset: -1,
  committedLeaderEpoch: -1,
  metadata: '',
  error: TOPIC_DENIED,
};

const RULES: { readonly [M in keyof GroupCalls]: Rule<M> } = {
  join: { operation: 'READ', failure: (error, { memberId }) => joinFailure(error, memberId) },
  sync: { operation: 'READ', failure: syncFailure },
  heartbeat: { operation: 'READ', failure: (error) => ({ error }) },
  leave: { operation: 'READ', failure: (error) => ({ error, members: [] }) },
  commitOffsets: { operation: 'READ', failure: failPartitions, topics: planOffsetCommit },
  commitTxnOffsets: {
    operation: 'READ',
    failure: failPartitions,
    transactionalId: ({ producer }) => producer.transactionalId,
    topics: planOffsetCommit,
  },
  fetchOffsets: {
    operation: 'DESCRIBE',
    failure: (error, { groupId }) => ({ groupId, error, topics: [] }),
    topics: planOffsetFetch,
  },
  deleteOffsets: {
    operation: 'DELETE',
    failure: (error) => ({ error, topics: [] }),
    topics: planOffsetChange,
  },
  describe: {
    operation: 'DESCRIBE',
    failure: (error, { groupId }) => describeGroupFailure(groupId, error),
  },
  consumerHeartbeat: {
    operation: 'READ',
    failure: (error) => heartbeatFailure(error),
    topics: planSubscription,
  },
  describeConsumerGroup: {
    operation: 'DESCRIBE',
    failure: (error, { groupId }) => describeFailure(groupId, error),
    topics: planDescription,
  },
  shareHeartbeat: {
    operation: 'READ',
    failure: (error) => heartbeatFailure(error),
    topics: planSubscription,
  },
  describeShareGroup: {
    operation: 'DESCRIBE',
    failure: (error, { groupId }) => describeFailure(groupId, error),
    topics: planDescription,
  },
  prepareShareSeek: { operation: 'READ', failure: (error) => ({ error }) },
  prepareShareDeletion: { operation: 'DELETE', failure: (error) => ({ error }) },
  deleteGroup: { operation: 'DELETE', failure: (error) => ({ error }) },
};

export function planGroupCall<M extends keyof GroupCalls>(
  access: Access,
  method: M,
  request: GroupCalls[M][0],
): GroupPlan<M> {
  if (access.isUnrestricted) return { request };
  const { operation, failure, transactionalId, topics }: Rule<M> = RULES[method];
  const deny = (error: GroupError) => ({ denial: failure(error, request) });
  if (access.isLoading) return deny('COORDINATOR_LOAD_IN_PROGRESS');
  if (transactionalId && !access.authorize('WRITE', 'TRANSACTIONAL_ID', transactionalId(request))) {
    return deny('TRANSACTIONAL_ID_AUTHORIZATION_FAILED');
  }
  if (!access.authorize(operation, 'GROUP', request.groupId)) {
    return deny('GROUP_AUTHORIZATION_FAILED');
  }
  return topics?.(access, request) ?? { request };
}

export function visibleGroups(access: Access, groups: ListGroupsResponse['groups']) {
  if (access.allows('DESCRIBE', 'CLUSTER')) return groups;
  return groups.filter(({ groupId }) => access.allows('DESCRIBE', 'GROUP', groupId));
}

function failPartitions(error: GroupError, request: Pick<OffsetDeleteRequest, 'topics'>) {
  const topics = request.topics.map(({ name, partitions }) => ({
    name,
    partitions: partitions.map(({ partitionIndex }) => ({ partitionIndex, error })),
  }));
  return { topics };
}

/** A commit without topics could still open a transaction, so it is not sent. */
function planOffsetCommit<Request extends OffsetDeleteRequest>(
  access: Access,
  request: Request,
): Plan<Request, OffsetCommitResponse> {
  const plan = planOffsetChange(access, request);
  const isDenied = request.topics.length > 0 && plan.request.topics.length === 0;
  return isDenied ? { denial: failPartitions(TOPIC_DENIED, request) } : plan;
}

function planOffsetChange<
  Request extends OffsetDeleteRequest,
  Response extends OffsetCommitResponse,
>(access: Access, request: Request): Allowed<Request, Response> {
  const { allowed, denied } = splitTopics(access, 'READ', request.topics);
  if (denied.length === 0) return { request };
  const failed = failPartitions(TOPIC_DENIED, { topics: denied }).topics;
  return {
    request: { ...request, topics: allowed },
    finish: (response) => ({ ...response, topics: [...response.topics, ...failed] }),
  };
}

function planOffsetFetch(
  access: Access,
  request: GroupCalls['fetchOffsets'][0],
): GroupPlan<'fetchOffsets'> {
  if (request.topics === null) {
    const isVisible = ({ name }: { name: string }) => access.allows('DESCRIBE', 'TOPIC', name);
    return { request, finish: (all) => ({ ...all, topics: all.topics.filter(isVisible) }) };
  }
  const { allowed, denied } = splitTopics(access, 'DESCRIBE', request.topics);
  const failed = denied.map(({ name, partitionIndexes }) => ({
    name,
    partitions: partitionIndexes.map((partitionIndex) => ({ partitionIndex, ...DENIED_OFFSET })),
  }));
  return {
    request: { ...request, topics: allowed },
    finish: (response) =>
      response.error === null ? { ...response, topics: [...response.topics, ...failed] } : response,
  };
}

/** The coordinator resolves regexes, so it needs the principal. */
function planSubscription<Request extends GroupCalls['shareHeartbeat'][0]>(
  access: Access,
  request: Request,
): Plan<Request, GroupCalls['consumerHeartbeat'][1]> {
  const isDenied = (name: string): boolean => !access.authorize('DESCRIBE', 'TOPIC', name);
  if (request.subscribedTopicNames?.some(isDenied))
    return { denial: heartbeatFailure(TOPIC_DENIED) };
  return { request: { ...request, principal: access.restrictedPrincipal } };
}

function planDescription(
  access: Access,
  request: GroupCalls['describeConsumerGroup'][0],
): GroupPlan<'describeConsumerGroup'> {
  return {
    request,
    finish: (group) => {
      const isVisible = group.members
        .flatMap(({ assignment, targetAssignment }) => [...assignment, ...targetAssignment])
        .every(({ topicName }) => access.authorize('DESCRIBE', 'TOPIC', topicName));
      const message = 'This needs DESCRIBE permission on all topics assigned to the group.';
      return isVisible ? group : describeFailure(group.groupId, TOPIC_DENIED, message);
    },
  };
}

function splitTopics<Topic extends { readonly name: string }>(
  access: Access,
  operation: AclOperation,
  topics: readonly Topic[],
) {
  const allowed: Topic[] = [];
  const denied: Topic[] = [];
  for (const topic of topics) {
    (access.authorize(operation, 'TOPIC', topic.name) ? allowed : denied).push(topic);
  }
  return { allowed, denied };
}
