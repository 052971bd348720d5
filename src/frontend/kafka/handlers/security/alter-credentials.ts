/** AlterUserScramCredentials: derives verifiers here, so that salted passwords go no further. */
import { CLIENT_WAIT_MS_MAX } from '../../../../base/limits.js';
import { USERS_MAX } from '../../../../control/limits.js';
import type { alterCredentialsApi } from '../../../../protocol/kafka/messages/alter-credentials.js';
import type { Decoded } from '../../../../protocol/kafka/schema.js';
import { credentialOf, SCRAM, scramMechanismOf } from '../../../../security/sasl/scram.js';
import type { Handler } from '../../handler.js';
import { onControlResult } from '../control-call.js';
import { kafkaCode } from '../error-code.js';

type Upsertion = Decoded<typeof alterCredentialsApi.request>['upsertions'][number];

const NO_KEY = new Uint8Array(0);

export const alterCredentials: Handler<typeof alterCredentialsApi> = (
  context,
  { deletions, upsertions },
  _info,
  respond,
) => {
  const refuse = (errorCode: number, errorMessage: string | null): void => {
    const users = new Set([...deletions, ...upsertions].map(({ name }) => name));
    respond({ results: Array.from(users, (user) => ({ user, errorCode, errorMessage })) });
  };
  // Both checks precede the derivation, which costs this thread CPU time.
  if (!context.access.authorize('ALTER', 'CLUSTER'))
    return refuse(kafkaCode('CLUSTER_AUTHORIZATION_FAILED'), null);
  if (upsertions.length > USERS_MAX) {
    return refuse(kafkaCode('INVALID_REQUEST'), `Set at most ${USERS_MAX} credentials at once.`);
  }
  const changes = [
    ...deletions.map(({ name, mechanism }) => ({
      name,
      mechanism: scramMechanismOf(mechanism) ?? null,
      credential: null,
    })),
    ...upsertions.map(changeOf),
  ];
  onControlResult(
    context,
    context.control({ kind: 'alterUsers', changes }, CLIENT_WAIT_MS_MAX),
    (outcomes) => {
      const results = outcomes.map(({ name, error, message }) => ({
        user: name,
        errorCode: kafkaCode(error ?? 'NONE'),
        errorMessage: message,
      }));
      respond({ results });
    },
    refuse,
  );
};

/** An invalid upsertion gets empty keys, so that the controller refuses all changes of its user. */
function changeOf({ name, mechanism: code, saltedPassword, salt, iterations }: Upsertion) {
  const mechanism = scramMechanismOf(code) ?? null;
  const credential =
    mechanism !== null && saltedPassword.length === SCRAM[mechanism].keyBytes
      ? credentialOf(mechanism, saltedPassword, salt, iterations)
      : { salt, iterations, storedKey: NO_KEY, serverKey: NO_KEY };
  return { name, mechanism, credential };
}
