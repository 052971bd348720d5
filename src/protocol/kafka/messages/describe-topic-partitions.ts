/** DescribeTopicPartitions (KIP-966): paginated topic metadata, used by Kafka's admin client. */
import type { Decoded, Encodable } from '../schema.js';
import {
  array,
  bool,
  defineApi,
  int16,
  int32,
  int32s,
  nullableInt32s,
  nullableString,
  nullableStruct,
  string,
  uuid,
} from '../schema.js';
import { OPERATIONS_UNKNOWN } from './metadata.js';

/** Where a page begins. */
const cursor = nullableStruct('0+', {
  topicName: string('0+'),
  partitionIndex: int32('0+'),
});

export const describeTopicPartitionsApi = defineApi({
  key: 75,
  name: 'DescribeTopicPartitions',
  advertised: '0-0',
  flexibleFrom: 0,
  request: {
    topics: array('0+', {
      name: string('0+'),
    }),
    responsePartitionLimit: int32('0+', { default: 2000 }),
    cursor,
  },
  response: {
    throttleTimeMs: int32('0+', { default: 0 }),
    topics: array('0+', {
      errorCode: int16('0+'),
      name: nullableString('0+'),
      topicId: uuid('0+'),
      isInternal: bool('0+', { default: false }),
      partitions: array('0+', {
        errorCode: int16('0+'),
        partitionIndex: int32('0+'),
        leaderId: int32('0+'),
        leaderEpoch: int32('0+', { default: -1 }),
        replicaNodes: int32s('0+'),
        isrNodes: int32s('0+'),
        eligibleLeaderReplicas: nullableInt32s('0+'),
        lastKnownElr: nullableInt32s('0+'),
        offlineReplicas: int32s('0+'),
      }),
      topicAuthorizedOperations: int32('0+', { default: OPERATIONS_UNKNOWN }),
    }),
    nextCursor: cursor,
  },
});

export type DescribeTopicPartitionsRequest = Decoded<typeof describeTopicPartitionsApi.request>;
export type DescribeTopicPartitionsResponse = Encodable<typeof describeTopicPartitionsApi.response>;
