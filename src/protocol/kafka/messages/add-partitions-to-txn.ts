/**
 * AddPartitionsToTxn: registers partitions before the producer writes to them. Versions 4 and 5 are
 * for Kafka's brokers; lograft's use the shard-to-shard RPC.
 */
import { array, defineApi, int16, int32, int32s, int64, string } from '../schema.js';

export const addPartitionsToTxnApi = defineApi({
  key: 24,
  name: 'AddPartitionsToTxn',
  advertised: '0-3',
  flexibleFrom: 3,
  request: {
    v3AndBelowTransactionalId: string('0-3'),
    v3AndBelowProducerId: int64('0-3'),
    v3AndBelowProducerEpoch: int16('0-3'),
    v3AndBelowTopics: array('0-3', {
      name: string('0+'),
      partitions: int32s('0+'),
    }),
  },
  response: {
    throttleTimeMs: int32('0+', { default: 0 }),
    resultsByTopicV3AndBelow: array('0-3', {
      name: string('0+'),
      resultsByPartition: array('0+', {
        partitionIndex: int32('0+'),
        partitionErrorCode: int16('0+'),
      }),
    }),
  },
});
