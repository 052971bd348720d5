/** EndTxn: commits or aborts a transaction. Version 5 bumps the producer epoch (KIP-890). */
import { bool, defineApi, int16, int32, int64, string } from '../schema.js';

export const endTxnApi = defineApi({
  key: 26,
  name: 'EndTxn',
  advertised: '0-5',
  flexibleFrom: 3,
  request: {
    transactionalId: string('0+'),
    producerId: int64('0+'),
    producerEpoch: int16('0+'),
    committed: bool('0+'),
  },
  response: {
    throttleTimeMs: int32('0+', { default: 0 }),
    errorCode: int16('0+'),
    producerId: int64('5+', { default: -1 }),
    producerEpoch: int16('5+', { default: -1 }),
  },
});
