/** ShareAcknowledge (KIP-932), and the fields that it has in common with ShareFetch. */
import {
  array,
  bool,
  defineApi,
  int16,
  int32,
  int64,
  int8s,
  nullableString,
  string,
  struct,
  type Decoded,
  uuid,
} from '../schema.js';

export const SESSION_OPEN_EPOCH = 0;
export const SESSION_CLOSE_EPOCH = -1;

/** A gap is an acquired offset for which the client found no record. */
export const ACKNOWLEDGE_TYPE = { gap: 0, accept: 1, release: 2, reject: 3, renew: 4 } as const;

export const SESSION_FIELDS = {
  groupId: nullableString('0+', { default: null }),
  memberId: nullableString('0+'),
  shareSessionEpoch: int32('0+'),
};

export const ACKNOWLEDGED_TOPICS = array('0+', {
  topicId: uuid('0+'),
  partitions: array('0+', {
    partitionIndex: int32('0+'),
    acknowledgementBatches: array('0+', {
      firstOffset: int64('0+'),
      lastOffset: int64('0+'),
      /** One for each offset, or one for all. */
      acknowledgeTypes: int8s('0+'),
    }),
  }),
});

export const CURRENT_LEADER = struct('0+', { leaderId: int32('0+'), leaderEpoch: int32('0+') });

export const NODE_ENDPOINTS = array('0+', {
  nodeId: int32('0+'),
  host: string('0+'),
  port: int32('0+'),
  rack: nullableString('0+', { default: null }),
});

export const shareAcknowledgeApi = defineApi({
  key: 79,
  name: 'ShareAcknowledge',
  advertised: '1-2',
  flexibleFrom: 0,
  request: {
    ...SESSION_FIELDS,
    isRenewAck: bool('2+', { default: false }),
    topics: ACKNOWLEDGED_TOPICS,
  },
  response: {
    throttleTimeMs: int32('0+', { default: 0 }),
    errorCode: int16('0+'),
    errorMessage: nullableString('0+', { default: null }),
    acquisitionLockTimeoutMs: int32('2+'),
    responses: array('0+', {
      topicId: uuid('0+'),
      partitions: array('0+', {
        partitionIndex: int32('0+'),
        errorCode: int16('0+'),
        errorMessage: nullableString('0+', { default: null }),
        currentLeader: CURRENT_LEADER,
      }),
    }),
    nodeEndpoints: NODE_ENDPOINTS,
  },
});

export type ShareAcknowledgeRequest = Decoded<typeof shareAcknowledgeApi.request>;
