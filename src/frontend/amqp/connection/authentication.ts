/**
 * Logins. AMQP has no way to skip them, so a listener without SASL accepts `guest` as well as the
 * cluster's users, and all of them keep the principal that the listener gave them.
 */
import { printable } from '../../../base/printable.js';
import { AmqpError } from '../../../protocol/amqp/amqp-error.js';
import { decodeTable } from '../../../protocol/amqp/field-table.js';
import { textOf } from '../../../protocol/amqp/field-values.js';
import { failure, type Login, type LoginResult, success } from '../../../security/sasl/login.js';
import { textOf as strictText } from '../../../security/sasl/messages.js';
import type { Service } from '../../../service/service.js';
import { ANONYMOUS, type Session } from '../../../service/session.js';
import { type Password, verifyPassword } from '../../password-login.js';

const GUEST = 'guest';

export function mechanismsOf({ principal }: Session): string[] {
  if (principal === null) return ['PLAIN', 'AMQPLAIN'];
  return ['PLAIN', 'AMQPLAIN', principal === ANONYMOUS ? 'ANONYMOUS' : 'EXTERNAL'];
}

/** Rejects with AmqpError. */
export async function logIn(service: Service, mechanism: string, response: Buffer): Promise<Login> {
  const { session, authenticator } = service;
  if (!mechanismsOf(session).includes(mechanism)) {
    const reason = `unknown authentication mechanism '${printable(mechanism)}'`;
    authenticator.record(session, failure(reason));
    throw new AmqpError('COMMAND_INVALID', reason);
  }
  const result = await verify(service, parseResponse(mechanism, response));
  if (result.kind === 'success') return result;
  // Clients do not retry after a 403.
  if (result.kind === 'unavailable') throw new AmqpError('CONNECTION_FORCED', result.reason);
  const refused = `Login was refused using authentication mechanism ${mechanism}`;
  const hint = session.principal === null ? '' : ` (this listener accepts ${GUEST}:${GUEST})`;
  throw new AmqpError('ACCESS_REFUSED', `${refused}. Cause: ${result.reason}${hint}`);
}

/** connection.update-secret. Rejects with AmqpError. */
export async function renewLogin(service: Service, login: Login, secret: Buffer): Promise<Login> {
  // As in RabbitMQ, only a login that expires has a secret to replace.
  if (login.expiresAtMs === Infinity) return login;
  const result = await verify(service, { user: login.user, password: strictText(secret) });
  if (result.kind === 'success' && result.principal === login.principal) return result;
  const reason = result.kind === 'success' ? 'it belongs to another user' : result.reason;
  throw new AmqpError('NOT_ALLOWED', `New secret was refused: ${reason}`);
}

/** Null if it is malformed. The user may be empty, because a token names its own. */
function parseResponse(mechanism: string, response: Buffer): Password | null {
  if (mechanism === 'PLAIN') {
    const [actAs, user = '', password, extra] = strictText(response).split('\0', 4);
    const isValid = password !== undefined && extra === undefined && (!actAs || actAs === user);
    return isValid ? { user, password } : null;
  }
  if (mechanism !== 'AMQPLAIN') return { user: GUEST, password: GUEST };
  const table = decodeTable(response);
  const [user, password] = [textOf(table.get('LOGIN')), textOf(table.get('PASSWORD'))];
  return user === undefined || password === undefined ? null : { user, password };
}

async function verify(service: Service, given: Password | null): Promise<LoginResult> {
  const { session, authenticator } = service;
  const { principal, listener } = session;
  if (given === null) {
    const malformed = failure('malformed credentials');
    authenticator.record(session, malformed);
    return malformed;
  }
  const { sasl } = listener;
  if (sasl.length === 0 && principal !== null && given.user === GUEST && given.password === GUEST) {
    return success(
      principal === ANONYMOUS ? GUEST : principal.slice('User:'.length),
      Infinity,
      null,
    );
  }
  return verifyPassword(service, given);
}
