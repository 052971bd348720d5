/**
 * Validates the shape of group requests and responses forwarded between nodes. The coordinator
 * validates their content as it does for any client. Pure.
 */
import {
  type Check,
  isBytes,
  isCount,
  isFlag,
  isInteger,
  isText,
  listOf,
  optional,
  orNull,
  shape,
} from '../base/checks.js';
import { isUuidText } from '../base/uuid.js';

const error = orNull(isText);
const text = orNull(isText);
const member = shape({ memberId: isText, groupInstanceId: text });
const identity = optional(shape({ topicId: isUuidText, createdAt: isCount }));
const generation = { groupId: isText, generationId: isInteger, memberId: isText };

const REQUESTS: Readonly<Record<string, Check>> = {
  join: shape({
    groupId: isText,
    sessionTimeoutMs: isCount,
    rebalanceTimeoutMs: isCount,
    memberId: isText,
    groupInstanceId: text,
    protocolType: isText,
    protocols: listOf(shape({ name: isText, metadata: isBytes })),
    requireKnownMemberId: isFlag,
    supportSkippingAssignment: isFlag,
    clientId: isText,
    clientHost: isText,
  }),
  sync: shape({
    ...generation,
    groupInstanceId: text,
    protocolType: text,
    protocolName: text,
    assignments: listOf(shape({ memberId: isText, assignment: isBytes })),
  }),
  heartbeat: shape({ ...generation, groupInstanceId: text }),
  leave: shape({ groupId: isText, members: listOf(member) }),
  commitOffsets: shape({
    ...generation,
    groupInstanceId: text,
    retentionTimeMs: isInteger,
    topics: listOf(
      shape({
        name: isText,
        identity,
        partitions: listOf(
          shape({
            partitionIndex: isCount,
            committedOffset: isInteger,
            committedLeaderEpoch: isInteger,
            committedMetadata: text,
          }),
        ),
      }),
    ),
  }),
  fetchOffsets: shape({
    groupId: isText,
    requireStable: optional(isFlag),
    member: optional(shape({ memberId: text, memberEpoch: isInteger })),
    topics: orNull(listOf(shape({ name: isText, identity, partitionIndexes: listOf(isCount) }))),
  }),
  deleteOffsets: shape({
    groupId: isText,
    topics: listOf(shape({ name: isText, partitions: listOf(shape({ partitionIndex: isCount })) })),
  }),
  describe: shape({ groupId: isText }),
  describeShareGroup: shape({ groupId: isText }),
  deleteGroup: shape({ groupId: isText }),
  list: shape({ statesFilter: listOf(isText), typesFilter: optional(listOf(isText)) }),
};

const partitionErrors = listOf(
  shape({ name: isText, partitions: listOf(shape({ partitionIndex: isCount, error })) }),
);

const RESPONSES: Readonly<Record<string, Check>> = {
  join: shape({
    error,
    generationId: isInteger,
    protocolType: text,
    protocolName: text,
    leader: isText,
    memberId: isText,
    members: listOf(shape({ memberId: isText, groupInstanceId: text, metadata: isBytes })),
  }),
  sync: shape({ error, protocolType: text, protocolName: text, assignment: isBytes }),
  heartbeat: shape({ error }),
  leave: shape({ error, members: listOf(shape({ memberId: isText, error })) }),
  commitOffsets: shape({ topics: partitionErrors }),
  deleteOffsets: shape({ error, topics: partitionErrors }),
  deleteGroup: shape({ error }),
  fetchOffsets: shape({
    groupId: isText,
    error,
    topics: listOf(
      shape({
        name: isText,
        partitions: listOf(
          shape({
            partitionIndex: isCount,
            committedOffset: isInteger,
            committedLeaderEpoch: isInteger,
            metadata: isText,
            error,
          }),
        ),
      }),
    ),
  }),
  describe: shape({
    error,
    groupId: isText,
    groupState: isText,
    protocolType: isText,
    protocolData: isText,
    members: listOf(
      shape({
        memberId: isText,
        groupInstanceId: text,
        clientId: isText,
        clientHost: isText,
        memberMetadata: isBytes,
        memberAssignment: isBytes,
      }),
    ),
  }),
  describeShareGroup: shape({
    error,
    members: listOf(
      shape({
        memberId: isText,
        assignment: listOf(shape({ topicName: isText, partitions: listOf(isCount) })),
        targetAssignment: listOf(shape({ topicName: isText })),
      }),
    ),
  }),
  list: shape({
    error,
    groups: listOf(shape({ groupId: isText, protocolType: isText, groupState: isText })),
  }),
};

export function isGroupRequest(method: string, value: unknown): boolean {
  return Object.hasOwn(REQUESTS, method) && REQUESTS[method]?.(value) === true;
}

export function isGroupResponse(method: string, value: unknown): boolean {
  return Object.hasOwn(RESPONSES, method) && RESPONSES[method]?.(value) === true;
}
