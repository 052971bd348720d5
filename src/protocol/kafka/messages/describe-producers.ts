/** DescribeProducers (KIP-664): the idempotent producer state of partitions. */
import type { Decoded, Encodable } from '../schema.js';
import {
  array,
  defineApi,
  int16,
  int32,
  int32s,
  int64,
  nullableString,
  string,
} from '../schema.js';

export const describeProducersApi = defineApi({
  key: 61,
  name: 'DescribeProducers',
  advertised: '0-0',
  flexibleFrom: 0,
  request: {
    topics: array('0+', {
      name: string('0+'),
      partitionIndexes: int32s('0+'),
    }),
  },
  response: {
    throttleTimeMs: int32('0+', { default: 0 }),
    topics: array('0+', {
      name: string('0+'),
      partitions: array('0+', {
        partitionIndex: int32('0+'),
        errorCode: int16('0+'),
        errorMessage: nullableString('0+', { default: null }),
        activeProducers: array('0+', {
          producerId: int64('0+'),
          producerEpoch: int32('0+'),
          lastSequence: int32('0+', { default: -1 }),
          lastTimestamp: int64('0+', { default: -1 }),
          coordinatorEpoch: int32('0+'),
          currentTxnStartOffset: int64('0+', { default: -1 }),
        }),
      }),
    }),
  },
});

export type DescribeProducersRequest = Decoded<typeof describeProducersApi.request>;
export type DescribeProducersResponse = Encodable<typeof describeProducersApi.response>;
