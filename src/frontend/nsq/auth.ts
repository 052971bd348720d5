/** AUTH. The secret is `user:password` for PLAIN, or a token for OAUTHBEARER. */
import type { Login, LoginResult } from '../../security/sasl/login.js';
import type { Service } from '../../service/service.js';
import { NsqError } from './nsq-error.js';

/** Rejects with NsqError. */
export async function logIn({ session, authenticator }: Service, secret: string): Promise<Login> {
  const { sasl } = session.listener;
  if (sasl.length === 0) throw new NsqError('E_AUTH_DISABLED', 'AUTH disabled');
  const failed = (reason: string) => new NsqError('E_AUTH_FAILED', `AUTH failed: ${reason}`);
  const colon = secret.indexOf(':');
  if (!sasl.includes(colon < 0 ? 'OAUTHBEARER' : 'PLAIN')) {
    const reason = `the secret must be ${colon < 0 ? 'user:password' : 'a token'}`;
    authenticator.record(session, { kind: 'failure', reason });
    throw failed(reason);
  }
  const credentials =
    colon < 0
      ? { token: secret }
      : { user: secret.slice(0, colon), password: secret.slice(colon + 1) };
  const result = await new Promise<LoginResult>((resolve) =>
    authenticator.verify(session, credentials, resolve),
  );
  if (result.kind !== 'success') throw failed(result.reason);
  if (result.credential?.source === 'initial') throw failed('this node is loading its users');
  return result;
}
