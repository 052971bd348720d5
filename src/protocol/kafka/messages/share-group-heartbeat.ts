/** ShareGroupHeartbeat (KIP-932): joins, leaves and receives an assignment. */
import {
  array,
  defineApi,
  int16,
  int32,
  int32s,
  nullableString,
  nullableStrings,
  nullableStruct,
  string,
  uuid,
} from '../schema.js';

export const shareGroupHeartbeatApi = defineApi({
  key: 76,
  name: 'ShareGroupHeartbeat',
  advertised: '1-1',
  flexibleFrom: 0,
  request: {
    groupId: string('0+'),
    memberId: string('0+'),
    memberEpoch: int32('0+'),
    rackId: nullableString('0+', { default: null }),
    subscribedTopicNames: nullableStrings('0+', { default: null }),
  },
  response: {
    throttleTimeMs: int32('0+', { default: 0 }),
    errorCode: int16('0+'),
    errorMessage: nullableString('0+', { default: null }),
    memberId: nullableString('0+', { default: null }),
    memberEpoch: int32('0+'),
    heartbeatIntervalMs: int32('0+'),
    assignment: nullableStruct('0+', {
      topicPartitions: array('0+', { topicId: uuid('0+'), partitions: int32s('0+') }),
    }),
  },
});
