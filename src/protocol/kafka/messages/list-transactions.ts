/** ListTransactions: the transactional ids that a broker coordinates (KIP-664). */
import {
  array,
  defineApi,
  int16,
  int32,
  int64,
  int64s,
  nullableString,
  string,
  strings,
} from '../schema.js';

export const listTransactionsApi = defineApi({
  key: 66,
  name: 'ListTransactions',
  advertised: '0-2',
  flexibleFrom: 0,
  request: {
    stateFilters: strings('0+'),
    producerIdFilters: int64s('0+'),
    durationFilter: int64('1+', { default: -1 }),
    transactionalIdPattern: nullableString('2+', { default: null }),
  },
  response: {
    throttleTimeMs: int32('0+', { default: 0 }),
    errorCode: int16('0+'),
    unknownStateFilters: strings('0+'),
    transactionStates: array('0+', {
      transactionalId: string('0+'),
      producerId: int64('0+'),
      transactionState: string('0+'),
    }),
  },
});
