/** DescribeUserScramCredentials: SCRAM is not supported, so no user is found. */
import type { describeCredentialsApi } from '../../../../protocol/kafka/messages/describe-credentials.js';
import { kafkaCode } from '../error-code.js';
import type { Handler } from '../../handler.js';

export const describeCredentials: Handler<typeof describeCredentialsApi> = (
  _context,
  request,
  _info,
  respond,
) => {
  const names = new Set(request.users?.map(({ name }) => name));
  const results = Array.from(names, (user) => ({
    user,
    errorCode: kafkaCode('RESOURCE_NOT_FOUND'),
    errorMessage: `There is no user ${user}.`,
    credentialInfos: [],
  }));
  respond({ errorCode: kafkaCode('NONE'), errorMessage: null, results });
};
