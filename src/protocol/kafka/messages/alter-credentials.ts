/** AlterUserScramCredentials (KIP-554): sets and deletes credentials. The client hashes. */
import { array, bytes, defineApi, int8, int16, int32, nullableString, string } from '../schema.js';

export const alterCredentialsApi = defineApi({
  key: 51,
  name: 'AlterUserScramCredentials',
  advertised: '0-0',
  flexibleFrom: 0,
  request: {
    deletions: array('0+', {
      name: string('0+'),
      mechanism: int8('0+'),
    }),
    upsertions: array('0+', {
      name: string('0+'),
      mechanism: int8('0+'),
      iterations: int32('0+'),
      salt: bytes('0+'),
      saltedPassword: bytes('0+'),
    }),
  },
  response: {
    throttleTimeMs: int32('0+', { default: 0 }),
    results: array('0+', {
      user: string('0+'),
      errorCode: int16('0+'),
      errorMessage: nullableString('0+'),
    }),
  },
});
