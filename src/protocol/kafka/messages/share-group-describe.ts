/** ShareGroupDescribe: members and assignments of share groups, for tools. */
import {
  array,
  bool,
  defineApi,
  int16,
  int32,
  nullableString,
  string,
  strings,
} from '../schema.js';
import { ASSIGNMENT } from './consumer-group-describe.js';
import { OPERATIONS_UNKNOWN } from './metadata.js';

export const shareGroupDescribeApi = defineApi({
  key: 77,
  name: 'ShareGroupDescribe',
  advertised: '1-1',
  flexibleFrom: 0,
  request: {
    groupIds: strings('0+'),
    includeAuthorizedOperations: bool('0+', { default: false }),
  },
  response: {
    throttleTimeMs: int32('0+', { default: 0 }),
    groups: array('0+', {
      errorCode: int16('0+'),
      errorMessage: nullableString('0+', { default: null }),
      groupId: string('0+'),
      groupState: string('0+'),
      groupEpoch: int32('0+'),
      assignmentEpoch: int32('0+'),
      assignorName: string('0+'),
      members: array('0+', {
        memberId: string('0+'),
        rackId: nullableString('0+', { default: null }),
        memberEpoch: int32('0+'),
        clientId: string('0+'),
        clientHost: string('0+'),
        subscribedTopicNames: strings('0+'),
        assignment: ASSIGNMENT,
      }),
      authorizedOperations: int32('0+', { default: OPERATIONS_UNKNOWN }),
    }),
  },
});
