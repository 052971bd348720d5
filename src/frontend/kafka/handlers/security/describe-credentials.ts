/** DescribeUserScramCredentials: each user's mechanisms and iterations, never salts or keys. */
import { groupBy } from '../../../../base/group-by.js';
import type { ErrorName } from '../../../../protocol/kafka/errors.js';
import type { describeCredentialsApi } from '../../../../protocol/kafka/messages/describe-credentials.js';
import { SCRAM, SCRAM_MECHANISMS, type StoredUser } from '../../../../security/sasl/scram.js';
import { CloseConnection, type Handler } from '../../handler.js';
import { kafkaCode } from '../error-code.js';

export const describeCredentials: Handler<typeof describeCredentialsApi> = (
  context,
  request,
  _info,
  respond,
) => {
  if (!context.access.authorize('DESCRIBE', 'CLUSTER')) {
    const errorCode = kafkaCode('CLUSTER_AUTHORIZATION_FAILED');
    return respond({ errorCode, errorMessage: null, results: [] });
  }
  // Admin clients retry this request only after a disconnect.
  if (!context.isCurrent()) return respond(new CloseConnection('the users are not loaded yet'));
  const { users } = context.image();
  const names = request.users?.length
    ? request.users.map(({ name }) => name)
    : [...users.keys()].sort();
  const results = Array.from(
    groupBy(names, (name) => name),
    ([user, { length }]) =>
      length > 1
        ? refusal(user, 'DUPLICATE_RESOURCE', 'The request names this user twice.')
        : describe(user, users.get(user)),
  );
  respond({ errorCode: kafkaCode('NONE'), errorMessage: null, results });
};

function describe(user: string, credentials: StoredUser | undefined) {
  if (credentials === undefined)
    return refusal(user, 'RESOURCE_NOT_FOUND', `There is no user ${user}.`);
  const credentialInfos = SCRAM_MECHANISMS.flatMap((name) => {
    const iterations = credentials[name]?.iterations;
    return iterations === undefined ? [] : [{ mechanism: SCRAM[name].code, iterations }];
  });
  const hasSecretKey = credentials.secretKey !== undefined;
  return { user, errorCode: kafkaCode('NONE'), errorMessage: null, credentialInfos, hasSecretKey };
}

function refusal(user: string, error: ErrorName, errorMessage: string) {
  return { user, errorCode: kafkaCode(error), errorMessage, credentialInfos: [] };
}
