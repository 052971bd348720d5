/** DescribeQuorum (KIP-595, KIP-836, KIP-853): the replication state of the metadata quorum. */
import type { Decoded, Encodable } from '../schema.js';
import {
  array,
  defineApi,
  int16,
  int32,
  int64,
  nullableString,
  string,
  uint16,
  uuid,
} from '../schema.js';

const replicas = array('0+', {
  replicaId: int32('0+'),
  replicaDirectoryId: uuid('2+'),
  logEndOffset: int64('0+'),
  lastFetchTimestamp: int64('1+', { default: -1 }),
  lastCaughtUpTimestamp: int64('1+', { default: -1 }),
});

export const describeQuorumApi = defineApi({
  key: 55,
  name: 'DescribeQuorum',
  advertised: '0-2',
  flexibleFrom: 0,
  request: {
    topics: array('0+', {
      topicName: string('0+'),
      partitions: array('0+', {
        partitionIndex: int32('0+'),
      }),
    }),
  },
  response: {
    errorCode: int16('0+'),
    errorMessage: nullableString('2+'),
    topics: array('0+', {
      topicName: string('0+'),
      partitions: array('0+', {
        partitionIndex: int32('0+'),
        errorCode: int16('0+'),
        errorMessage: nullableString('2+'),
        leaderId: int32('0+'),
        leaderEpoch: int32('0+'),
        highWatermark: int64('0+'),
        currentVoters: replicas,
        observers: replicas,
      }),
    }),
    nodes: array('2+', {
      nodeId: int32('2+'),
      listeners: array('2+', {
        name: string('2+'),
        host: string('2+'),
        port: uint16('2+'),
      }),
    }),
  },
});

export type DescribeQuorumRequest = Decoded<typeof describeQuorumApi.request>;
export type DescribeQuorumResponse = Encodable<typeof describeQuorumApi.response>;
