/**
 * Finds out why a broker closed a new connection. Kafka has no error for a client that lacks TLS or
 * SASL, and a broker that is shutting down closes connections too, so a second connection tests the
 * likely cause. These probes never carry a password or token.
 */
import { ERROR } from '../protocol/kafka/errors.js';
import { saslHandshakeApi } from '../protocol/kafka/messages/sasl-handshake.js';
import type { Address } from './address.js';
import { type ConnectionError, SecurityError } from './errors.js';
import type { SendRequest } from './sasl.js';
import type { ClientTls } from './security.js';

/** Connects and exchanges ApiVersions. Rejects with ConnectionError. */
export type Probe = (
  tls: ClientTls | undefined,
) => Promise<{ readonly request: SendRequest; close(): void }>;

/** For a connection that failed before its first response. Null if security is not the cause. */
export async function findTlsMismatch(
  address: Address,
  tls: ClientTls | undefined,
  { closure }: ConnectionError,
  probe: Probe,
): Promise<SecurityError | null> {
  if (closure === undefined || closure.stage === 'connecting') return null;
  const { CLIENT_CERTIFICATE_HINT, explainTlsError } = await import('./tls.js');
  const mismatch = (cause: string, hint: string) =>
    new SecurityError('TLS_FAILED', address, cause, hint);
  const failureWith = (other: ClientTls | undefined) =>
    probe(other).then(
      (connection) => void connection.close(),
      (error: ConnectionError) => error,
    );
  if (tls === undefined) {
    // Nothing is trusted, so a TLS listener shows itself by a verification error.
    const failure = await failureWith({ ca: '\n' });
    if (failure?.closure?.stage !== 'unverified') return null;
    return mismatch('this listener requires TLS', 'pass --tls-ca FILE, --tls or --command-config');
  }
  if (closure.stage === 'connected' && (await failureWith(undefined)) === undefined) {
    const hint = 'leave out the TLS settings, or connect to a listener with TLS';
    return mismatch('this listener does not use TLS', hint);
  }
  const explained = explainTlsError(address, closure.error);
  if (explained !== null || closure.stage !== 'secure') return explained;
  // A server may check the client's certificate after the handshake, and then sends no alert.
  if ((await failureWith(tls))?.closure?.stage !== 'secure') return null;
  const problem = tls.cert === undefined ? 'missing' : 'not accepted';
  return mismatch(
    `closed after the TLS handshake, probably because a client certificate is ${problem}`,
    CLIENT_CERTIFICATE_HINT,
  );
}

/** For a connection without SASL that was closed at its first request after ApiVersions. */
export async function findMissingSasl(
  address: Address,
  tls: ClientTls | undefined,
  probe: Probe,
): Promise<SecurityError | null> {
  const connection = await probe(tls).catch(() => null);
  const response = await connection?.request(saslHandshakeApi, { mechanism: '' }).catch(() => null);
  connection?.close();
  if (response?.errorCode !== ERROR.UNSUPPORTED_SASL_MECHANISM) return null;
  return new SecurityError(
    'AUTHENTICATION_FAILED',
    address,
    `this listener requires authentication (${response.mechanisms.join(', ')})`,
    'pass --sasl-user, --sasl-token-file or --command-config',
  );
}
