/** DeleteAcls: removes the ACLs that match each filter, and returns them. */
import { array, defineApi, int16, int32, int8, nullableString, string } from '../schema.js';
import { ACL_FILTER, LITERAL } from './describe-acls.js';

export const deleteAclsApi = defineApi({
  key: 31,
  name: 'DeleteAcls',
  advertised: '1-3',
  flexibleFrom: 2,
  request: { filters: array('0+', ACL_FILTER) },
  response: {
    throttleTimeMs: int32('0+', { default: 0 }),
    filterResults: array('0+', {
      errorCode: int16('0+'),
      errorMessage: nullableString('0+'),
      matchingAcls: array('0+', {
        errorCode: int16('0+'),
        errorMessage: nullableString('0+'),
        resourceType: int8('0+'),
        resourceName: string('0+'),
        patternType: int8('1+', { default: LITERAL }),
        principal: string('0+'),
        host: string('0+'),
        operation: int8('0+'),
        permissionType: int8('0+'),
      }),
    }),
  },
});
