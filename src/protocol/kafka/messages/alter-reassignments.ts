/**
 * AlterPartitionReassignments (KIP-455): starts or cancels reassignments. Since version 1, a client
 * can forbid changes to the replication factor (KIP-860).
 */
import type { Decoded, Encodable } from '../schema.js';
import {
  array,
  bool,
  defineApi,
  int16,
  int32,
  nullableInt32s,
  nullableString,
  string,
} from '../schema.js';

export const alterReassignmentsApi = defineApi({
  key: 45,
  name: 'AlterPartitionReassignments',
  advertised: '0-1',
  flexibleFrom: 0,
  request: {
    timeoutMs: int32('0+', { default: 60_000 }),
    allowReplicationFactorChange: bool('1+', { default: true }),
    topics: array('0+', {
      name: string('0+'),
      partitions: array('0+', {
        partitionIndex: int32('0+'),
        /** Null cancels the reassignment. */
        replicas: nullableInt32s('0+'),
      }),
    }),
  },
  response: {
    throttleTimeMs: int32('0+', { default: 0 }),
    allowReplicationFactorChange: bool('1+', { default: true }),
    errorCode: int16('0+'),
    errorMessage: nullableString('0+'),
    responses: array('0+', {
      name: string('0+'),
      partitions: array('0+', {
        partitionIndex: int32('0+'),
        errorCode: int16('0+'),
        errorMessage: nullableString('0+'),
      }),
    }),
  },
});

export type AlterReassignmentsRequest = Decoded<typeof alterReassignmentsApi.request>;
export type AlterReassignmentsResponse = Encodable<typeof alterReassignmentsApi.response>;
