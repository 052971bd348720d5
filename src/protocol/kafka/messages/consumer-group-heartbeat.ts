/**
 * ConsumerGroupHeartbeat (KIP-848): joins, leaves, and receives or acknowledges an assignment. A
 * field at its default is unchanged since the previous heartbeat.
 */
import {
  array,
  defineApi,
  int16,
  int32,
  int32s,
  nullableArray,
  nullableString,
  nullableStrings,
  nullableStruct,
  string,
  uuid,
} from '../schema.js';

const TOPIC_PARTITIONS = { topicId: uuid('0+'), partitions: int32s('0+') };

export const consumerGroupHeartbeatApi = defineApi({
  key: 68,
  name: 'ConsumerGroupHeartbeat',
  advertised: '0-1',
  flexibleFrom: 0,
  request: {
    groupId: string('0+'),
    memberId: string('0+'),
    memberEpoch: int32('0+'),
    instanceId: nullableString('0+', { default: null }),
    rackId: nullableString('0+', { default: null }),
    rebalanceTimeoutMs: int32('0+', { default: -1 }),
    subscribedTopicNames: nullableStrings('0+', { default: null }),
    subscribedTopicRegex: nullableString('1+', { default: null }),
    serverAssignor: nullableString('0+', { default: null }),
    topicPartitions: nullableArray('0+', TOPIC_PARTITIONS, { default: null }),
  },
  response: {
    throttleTimeMs: int32('0+', { default: 0 }),
    errorCode: int16('0+'),
    errorMessage: nullableString('0+', { default: null }),
    memberId: nullableString('0+', { default: null }),
    memberEpoch: int32('0+'),
    heartbeatIntervalMs: int32('0+'),
    assignment: nullableStruct('0+', { topicPartitions: array('0+', TOPIC_PARTITIONS) }),
  },
});
