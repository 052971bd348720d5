/** DescribeClientQuotas (KIP-546): lists quotas by user, client id and IP address. */
import type { Decoded, Encodable } from '../schema.js';
import {
  array,
  bool,
  defineApi,
  float64,
  int8,
  int16,
  int32,
  nullableArray,
  nullableString,
  string,
} from '../schema.js';

/** A user, a client id, an IP address, or a combination of them. */
export const quotaEntity = array('0+', {
  entityType: string('0+'),
  entityName: nullableString('0+'),
});

export const describeClientQuotasApi = defineApi({
  key: 48,
  name: 'DescribeClientQuotas',
  advertised: '0-1',
  flexibleFrom: 1,
  request: {
    components: array('0+', {
      entityType: string('0+'),
      matchType: int8('0+'),
      match: nullableString('0+'),
    }),
    strict: bool('0+'),
  },
  response: {
    throttleTimeMs: int32('0+', { default: 0 }),
    errorCode: int16('0+'),
    errorMessage: nullableString('0+'),
    entries: nullableArray('0+', {
      entity: quotaEntity,
      values: array('0+', {
        key: string('0+'),
        value: float64('0+'),
      }),
    }),
  },
});

export type DescribeClientQuotasRequest = Decoded<typeof describeClientQuotasApi.request>;
export type DescribeClientQuotasResponse = Encodable<typeof describeClientQuotasApi.response>;
