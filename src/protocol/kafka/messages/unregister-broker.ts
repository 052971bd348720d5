/** UnregisterBroker (KIP-631): removes the registration of a decommissioned broker. */
import { defineApi, int16, int32, nullableString } from '../schema.js';

export const unregisterBrokerApi = defineApi({
  key: 64,
  name: 'UnregisterBroker',
  advertised: '0-0',
  flexibleFrom: 0,
  request: { brokerId: int32('0+') },
  response: {
    throttleTimeMs: int32('0+', { default: 0 }),
    errorCode: int16('0+'),
    errorMessage: nullableString('0+'),
  },
});
