/** Logins for the protocols that send a user name and a password instead of a SASL exchange. */
import {
  failure,
  type Login,
  type LoginResult,
  success,
  unavailable,
} from '../security/sasl/login.js';
import type { Service } from '../service/service.js';

const JWT = /^eyJ[\w-]+\.[\w-]+\.[\w-]*$/;

/** The user may be empty, because a token names its own. */
export type Password = { readonly user: string; readonly password: string };

/** Like ActiveMQ without a security plugin, a listener without SASL checks no password. */
export async function logInWithPassword(service: Service, given: Password): Promise<LoginResult> {
  const { session, authenticator } = service;
  const { principal, listener } = session;
  const isGiven = given.user !== '' || given.password !== '';
  if (principal !== null && (listener.sasl.length === 0 || !isGiven)) {
    return success(principal.slice('User:'.length), Infinity, null);
  }
  if (isGiven) return verifyPassword(service, given);
  const missing = failure('this listener requires a user name and a password');
  authenticator.record(session, missing);
  return missing;
}

/** On a listener with OAUTHBEARER, the password may be a token. */
export async function verifyPassword(service: Service, given: Password): Promise<LoginResult> {
  const { session, authenticator } = service;
  const { sasl } = session.listener;
  const isToken =
    sasl.includes('OAUTHBEARER') && (!sasl.includes('PLAIN') || JWT.test(given.password));
  const result = await new Promise<LoginResult>((resolve) =>
    authenticator.verify(session, isToken ? { token: given.password } : given, resolve),
  );
  const isLoading = result.kind === 'success' && result.credential?.source === 'initial';
  return isLoading ? unavailable('this node is loading its users') : result;
}

/** Why the connection of this login must close, or null. Call it periodically. */
export function revocationOf(service: Service, login: Login): string | null {
  if (service.clock.wallMs() >= login.expiresAtMs) return 'credential expired';
  return service.authenticator.isRevoked(login) ? `user '${login.user}' is deleted` : null;
}
