/** AlterClientQuotas (KIP-546): sets and removes client quotas. */
import type { Decoded, Encodable } from '../schema.js';
import {
  array,
  bool,
  defineApi,
  float64,
  int16,
  int32,
  nullableString,
  string,
} from '../schema.js';
import { quotaEntity } from './describe-client-quotas.js';

export const alterClientQuotasApi = defineApi({
  key: 49,
  name: 'AlterClientQuotas',
  advertised: '0-1',
  flexibleFrom: 1,
  request: {
    entries: array('0+', {
      entity: quotaEntity,
      ops: array('0+', {
        key: string('0+'),
        value: float64('0+'),
        remove: bool('0+'),
      }),
    }),
    validateOnly: bool('0+'),
  },
  response: {
    throttleTimeMs: int32('0+', { default: 0 }),
    entries: array('0+', {
      errorCode: int16('0+'),
      errorMessage: nullableString('0+'),
      entity: quotaEntity,
    }),
  },
});

export type AlterClientQuotasRequest = Decoded<typeof alterClientQuotasApi.request>;
export type AlterClientQuotasResponse = Encodable<typeof alterClientQuotasApi.response>;
