/** ShareFetch (KIP-932). The batches of a response may hold more than the acquired records. */
import {
  array,
  bool,
  defineApi,
  int16,
  int32,
  int32s,
  int64,
  int8,
  nullableRecords,
  nullableString,
  type Decoded,
  type Encodable,
  uuid,
} from '../schema.js';
import {
  ACKNOWLEDGED_TOPICS,
  CURRENT_LEADER,
  NODE_ENDPOINTS,
  SESSION_FIELDS,
} from './share-acknowledge.js';

/** KIP-1206. */
export const ACQUIRE_MODE = { batchOptimized: 0, recordLimit: 1 } as const;

export const shareFetchApi = defineApi({
  key: 78,
  name: 'ShareFetch',
  advertised: '1-2',
  flexibleFrom: 0,
  request: {
    ...SESSION_FIELDS,
    maxWaitMs: int32('0+'),
    minBytes: int32('0+'),
    maxBytes: int32('0+', { default: 0x7fffffff }),
    maxRecords: int32('1+'),
    batchSize: int32('1+'),
    shareAcquireMode: int8('2+', { default: ACQUIRE_MODE.batchOptimized }),
    isRenewAck: bool('2+', { default: false }),
    topics: ACKNOWLEDGED_TOPICS,
    forgottenTopicsData: array('0+', { topicId: uuid('0+'), partitions: int32s('0+') }),
  },
  response: {
    throttleTimeMs: int32('0+', { default: 0 }),
    errorCode: int16('0+'),
    errorMessage: nullableString('0+', { default: null }),
    acquisitionLockTimeoutMs: int32('1+'),
    responses: array('0+', {
      topicId: uuid('0+'),
      partitions: array('0+', {
        partitionIndex: int32('0+'),
        errorCode: int16('0+'),
        errorMessage: nullableString('0+', { default: null }),
        acknowledgeErrorCode: int16('0+'),
        acknowledgeErrorMessage: nullableString('0+', { default: null }),
        currentLeader: CURRENT_LEADER,
        records: nullableRecords('0+', '0-0'),
        acquiredRecords: array('0+', {
          firstOffset: int64('0+'),
          lastOffset: int64('0+'),
          deliveryCount: int16('0+'),
        }),
      }),
    }),
    nodeEndpoints: NODE_ENDPOINTS,
  },
});

export type ShareFetchRequest = Decoded<typeof shareFetchApi.request>;
export type ShareFetchResponse = Encodable<typeof shareFetchApi.response>;
