/**
 * DescribeAcls: returns SECURITY_DISABLED, like Kafka without an authorizer. Admin UIs use this to
 * decide whether to show ACLs.
 */
import type { describeAclsApi } from '../../../../protocol/kafka/messages/describe-acls.js';
import { kafkaCode } from '../error-code.js';
import type { Handler } from '../../handler.js';

export const describeAcls: Handler<typeof describeAclsApi> = (_context, _request, _info, respond) =>
  respond({
    errorCode: kafkaCode('SECURITY_DISABLED'),
    errorMessage: 'ACLs are not supported',
    resources: [],
  });
