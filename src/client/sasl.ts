/** The client's side of a SASL login (KIP-43, KIP-152), also used to re-authenticate (KIP-368). */
import { ERROR, errorInfo } from '../protocol/kafka/errors.js';
import { saslAuthenticateApi } from '../protocol/kafka/messages/sasl-authenticate.js';
import { saslHandshakeApi } from '../protocol/kafka/messages/sasl-handshake.js';
import type { Api, DecodedFields, EncodableFields, Fields } from '../protocol/kafka/schema.js';
import { scramLogin } from '../security/sasl/scram-client.js';
import type { Address } from './address.js';
import { SecurityError } from './errors.js';
import type { ClientSasl } from './security.js';

export type SendRequest = <Q extends Fields, S extends Fields>(
  api: Api<Q, S>,
  body: EncodableFields<Q>,
) => Promise<DecodedFields<S>>;

const PASSWORD_HINT = 'check the user name, the password and --sasl-mechanism';
const TOKEN_HINT = "check the token's expiry, issuer and audience";

/**
 * Returns the session's lifetime in milliseconds, or Infinity.
 * @throws SecurityError, ConnectionError
 */
export async function logIn(
  address: Address,
  sasl: ClientSasl,
  request: SendRequest,
): Promise<number> {
  await selectMechanism(address, sasl.mechanism, request);
  const isToken = sasl.mechanism === 'OAUTHBEARER';
  const failed = (reason: string, hint = isToken ? TOKEN_HINT : PASSWORD_HINT) => {
    const message = `cannot log in ${isToken ? 'with the token' : `as ${sasl.username}`}`;
    return new SecurityError('AUTHENTICATION_FAILED', address, `${message}: ${reason}`, hint);
  };
  let lifetimeMs = Infinity;
  const send = async (authBytes: Buffer): Promise<Uint8Array> => {
    const response = await request(saslAuthenticateApi, { authBytes });
    if (response.errorCode !== ERROR.NONE) {
      throw failed(response.errorMessage ?? errorInfo(response.errorCode).name);
    }
    if (response.sessionLifetimeMs > 0) lifetimeMs = response.sessionLifetimeMs;
    return response.authBytes;
  };
  if (isToken) {
    // A challenge describes why the token was rejected (RFC 7628, section 3.2.2).
    const challenge = await send(Buffer.from(`n,,\x01auth=Bearer ${sasl.token()}\x01\x01`));
    if (challenge.length > 0) throw failed(Buffer.from(challenge).toString());
  } else if (sasl.mechanism === 'PLAIN') {
    await send(Buffer.from(`\0${sasl.username}\0${sasl.password}`));
  } else if (!(await scramLogin(sasl.mechanism, sasl.username, sasl.password, send))) {
    throw failed(
      "the broker did not prove that it knows the user's credential",
      'check the address: another server may be posing as the broker',
    );
  }
  return lifetimeMs;
}

async function selectMechanism(address: Address, mechanism: string, request: SendRequest) {
  const { errorCode, mechanisms } = await request(saslHandshakeApi, { mechanism });
  if (errorCode === ERROR.NONE) return;
  if (errorCode !== ERROR.UNSUPPORTED_SASL_MECHANISM) throw saslNotEnabled(address);
  throw new SecurityError(
    'AUTHENTICATION_FAILED',
    address,
    `this listener does not accept ${mechanism}`,
    `pass --sasl-mechanism with one of ${mechanisms.join(', ')}`,
  );
}

export function saslNotEnabled(address: Address): SecurityError {
  return new SecurityError(
    'AUTHENTICATION_FAILED',
    address,
    'this listener does not use SASL',
    'leave out the user or token, or connect to a listener with SASL',
  );
}
