/**
 * DescribeAcls: there are no users yet, so nobody is kept from anything. UIs ask it to learn
 * whether they should show permissions at all, and know this answer from Kafka without an
 * authorizer.
 */
import type { describeAclsApi } from '../../../../protocol/kafka/messages/describe-acls.js';
import { kafkaCode } from '../error-code.js';
import type { Handler } from '../../handler.js';

export const describeAcls: Handler<typeof describeAclsApi> = (_context, _request, _info, respond) =>
  respond({
    errorCode: kafkaCode('SECURITY_DISABLED'),
    errorMessage: 'there are no users and no permissions',
    resources: [],
  });
