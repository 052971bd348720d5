/** DescribeShareGroupOffsets: start offsets and, since version 1, lag (KIP-1226). */
import {
  array,
  defineApi,
  int16,
  int32,
  int32s,
  int64,
  nullableArray,
  nullableString,
  string,
  uuid,
} from '../schema.js';

export const describeShareGroupOffsetsApi = defineApi({
  key: 90,
  name: 'DescribeShareGroupOffsets',
  advertised: '0-1',
  flexibleFrom: 0,
  request: {
    groups: array('0+', {
      groupId: string('0+'),
      topics: nullableArray('0+', { topicName: string('0+'), partitions: int32s('0+') }),
    }),
  },
  response: {
    throttleTimeMs: int32('0+', { default: 0 }),
    groups: array('0+', {
      groupId: string('0+'),
      topics: array('0+', {
        topicName: string('0+'),
        topicId: uuid('0+'),
        partitions: array('0+', {
          partitionIndex: int32('0+'),
          startOffset: int64('0+'),
          leaderEpoch: int32('0+'),
          lag: int64('1+', { default: -1 }),
          errorCode: int16('0+'),
          errorMessage: nullableString('0+', { default: null }),
        }),
      }),
      errorCode: int16('0+'),
      errorMessage: nullableString('0+', { default: null }),
    }),
  },
});
