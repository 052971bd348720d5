/** ConsumerGroupDescribe: epochs, members and assignments of KIP-848 groups, for tools. */
import type { Encodable } from '../schema.js';
import {
  array,
  bool,
  defineApi,
  int8,
  int16,
  int32,
  int32s,
  nullableString,
  string,
  strings,
  struct,
  uuid,
} from '../schema.js';
import { OPERATIONS_UNKNOWN } from './metadata.js';

export const ASSIGNMENT = struct('0+', {
  topicPartitions: array('0+', {
    topicId: uuid('0+'),
    topicName: string('0+'),
    partitions: int32s('0+'),
  }),
});

export const consumerGroupDescribeApi = defineApi({
  key: 69,
  name: 'ConsumerGroupDescribe',
  advertised: '0-1',
  flexibleFrom: 0,
  request: {
    groupIds: strings('0+'),
    includeAuthorizedOperations: bool('0+', { default: false }),
  },
  response: {
    throttleTimeMs: int32('0+', { default: 0 }),
    groups: array('0+', {
      errorCode: int16('0+'),
      errorMessage: nullableString('0+', { default: null }),
      groupId: string('0+'),
      groupState: string('0+'),
      groupEpoch: int32('0+'),
      assignmentEpoch: int32('0+'),
      assignorName: string('0+'),
      members: array('0+', {
        memberId: string('0+'),
        instanceId: nullableString('0+', { default: null }),
        rackId: nullableString('0+', { default: null }),
        memberEpoch: int32('0+'),
        clientId: string('0+'),
        clientHost: string('0+'),
        subscribedTopicNames: strings('0+'),
        subscribedTopicRegex: nullableString('0+', { default: null }),
        assignment: ASSIGNMENT,
        targetAssignment: ASSIGNMENT,
        memberType: int8('1+', { default: -1 }),
      }),
      authorizedOperations: int32('0+', { default: OPERATIONS_UNKNOWN }),
    }),
  },
});

export type ConsumerGroupDescribeResponse = Encodable<typeof consumerGroupDescribeApi.response>;
