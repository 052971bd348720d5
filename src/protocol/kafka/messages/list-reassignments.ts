/** ListPartitionReassignments (KIP-455): partitions whose replicas are being changed. */
import type { Decoded, Encodable } from '../schema.js';
import {
  array,
  defineApi,
  int16,
  int32,
  int32s,
  nullableArray,
  nullableString,
  string,
} from '../schema.js';

export const listReassignmentsApi = defineApi({
  key: 46,
  name: 'ListPartitionReassignments',
  advertised: '0-0',
  flexibleFrom: 0,
  request: {
    timeoutMs: int32('0+', { default: 60_000 }),
    /** Null: all. */
    topics: nullableArray(
      '0+',
      { name: string('0+'), partitionIndexes: int32s('0+') },
      { default: null },
    ),
  },
  response: {
    throttleTimeMs: int32('0+', { default: 0 }),
    errorCode: int16('0+'),
    errorMessage: nullableString('0+'),
    topics: array('0+', {
      name: string('0+'),
      partitions: array('0+', {
        partitionIndex: int32('0+'),
        /** The current replicas and those being added. */
        replicas: int32s('0+'),
        addingReplicas: int32s('0+'),
        removingReplicas: int32s('0+'),
      }),
    }),
  },
});

export type ListReassignmentsRequest = Decoded<typeof listReassignmentsApi.request>;
export type ListReassignmentsResponse = Encodable<typeof listReassignmentsApi.response>;
