/** ElectLeaders (KIP-183, KIP-460): triggers preferred or unclean leader elections. */
import type { Decoded, Encodable } from '../schema.js';
import {
  array,
  defineApi,
  int16,
  int32,
  int32s,
  int8,
  nullableArray,
  nullableString,
  string,
} from '../schema.js';

export const electLeadersApi = defineApi({
  key: 43,
  name: 'ElectLeaders',
  advertised: '0-2',
  flexibleFrom: 2,
  request: {
    /** 0: preferred, 1: unclean. */
    electionType: int8('1+', { default: 0 }),
    /** Null: all partitions. */
    topicPartitions: nullableArray('0+', { topic: string('0+'), partitions: int32s('0+') }),
    timeoutMs: int32('0+', { default: 60_000 }),
  },
  response: {
    throttleTimeMs: int32('0+', { default: 0 }),
    errorCode: int16('1+'),
    replicaElectionResults: array('0+', {
      topic: string('0+'),
      partitionResult: array('0+', {
        partitionId: int32('0+'),
        errorCode: int16('0+'),
        errorMessage: nullableString('0+'),
      }),
    }),
  },
});

export type ElectLeadersRequest = Decoded<typeof electLeadersApi.request>;
export type ElectLeadersResponse = Encodable<typeof electLeadersApi.response>;
