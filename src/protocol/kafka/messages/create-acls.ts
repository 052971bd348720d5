/** CreateAcls: adds ACLs, with one result for each. */
import { array, defineApi, int16, int32, int8, nullableString, string } from '../schema.js';
import { LITERAL } from './describe-acls.js';

export const createAclsApi = defineApi({
  key: 30,
  name: 'CreateAcls',
  advertised: '1-3',
  flexibleFrom: 2,
  request: {
    creations: array('0+', {
      resourceType: int8('0+'),
      resourceName: string('0+'),
      resourcePatternType: int8('1+', { default: LITERAL }),
      principal: string('0+'),
      host: string('0+'),
      operation: int8('0+'),
      permissionType: int8('0+'),
    }),
  },
  response: {
    throttleTimeMs: int32('0+', { default: 0 }),
    results: array('0+', { errorCode: int16('0+'), errorMessage: nullableString('0+') }),
  },
});
