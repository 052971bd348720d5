/** DescribeUserScramCredentials (KIP-554): lists users and their SCRAM mechanisms. */
import type { Decoded, Encodable } from '../schema.js';
import {
  array,
  bool,
  defineApi,
  int8,
  int16,
  int32,
  nullableArray,
  nullableString,
  string,
} from '../schema.js';

export const describeCredentialsApi = defineApi({
  key: 50,
  name: 'DescribeUserScramCredentials',
  advertised: '0-0',
  flexibleFrom: 0,
  request: {
    users: nullableArray('0+', {
      name: string('0+'),
    }),
  },
  response: {
    throttleTimeMs: int32('0+', { default: 0 }),
    errorCode: int16('0+'),
    errorMessage: nullableString('0+'),
    results: array('0+', {
      user: string('0+'),
      errorCode: int16('0+'),
      errorMessage: nullableString('0+'),
      credentialInfos: array('0+', {
        mechanism: int8('0+'),
        iterations: int32('0+'),
      }),
      // Specific to lograft. Other clients skip unknown tags.
      hasSecretKey: bool('0+', { tag: 10_000 }),
    }),
  },
});

export type DescribeCredentialsRequest = Decoded<typeof describeCredentialsApi.request>;
export type DescribeCredentialsResponse = Encodable<typeof describeCredentialsApi.response>;
