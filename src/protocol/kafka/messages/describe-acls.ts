/** DescribeAcls: lists the ACLs that match a filter. */
import { array, defineApi, int16, int32, int8, nullableString, string } from '../schema.js';

/** The pattern type that matches a resource name exactly. */
export const LITERAL = 3;

export const ACL_FILTER = {
  resourceTypeFilter: int8('0+'),
  resourceNameFilter: nullableString('0+'),
  patternTypeFilter: int8('1+', { default: LITERAL }),
  principalFilter: nullableString('0+'),
  hostFilter: nullableString('0+'),
  operation: int8('0+'),
  permissionType: int8('0+'),
};

export const describeAclsApi = defineApi({
  key: 29,
  name: 'DescribeAcls',
  advertised: '1-3',
  flexibleFrom: 2,
  request: ACL_FILTER,
  response: {
    throttleTimeMs: int32('0+', { default: 0 }),
    errorCode: int16('0+'),
    errorMessage: nullableString('0+'),
    resources: array('0+', {
      resourceType: int8('0+'),
      resourceName: string('0+'),
      patternType: int8('1+', { default: LITERAL }),
      acls: array('0+', {
        principal: string('0+'),
        host: string('0+'),
        operation: int8('0+'),
        permissionType: int8('0+'),
      }),
    }),
  },
});
