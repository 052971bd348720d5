/** Client-side TLS: dialing, and what its errors mean. Loaded on demand. */
import { isIP } from 'node:net';
import { connect, createSecureContext, type SecureContext } from 'node:tls';
import type { Address } from './address.js';
import { SecurityError } from './errors.js';
import type { Dial } from './frame-socket.js';
import type { ClientTls } from './security.js';

export const CLIENT_CERTIFICATE_HINT =
  'pass --tls-cert and --tls-key, with a valid certificate from a CA that the broker trusts';

/** Node's error codes, with cause and remedy. The first match applies. */
const FAILURES: readonly (readonly [RegExp, string, string])[] = [
  [/ALERT_CERTIFICATE_REQUIRED/, 'a client certificate is required', CLIENT_CERTIFICATE_HINT],
  [
    /ALERT_(BAD_|UNSUPPORTED_|NO_)?CERTIFICATE|ALERT_UNKNOWN_CA$/,
    'the client certificate was rejected',
    CLIENT_CERTIFICATE_HINT,
  ],
  [
    /ALTNAME_INVALID/,
    'its certificate is for another host name',
    'connect by a name that the certificate lists, or issue one with this name',
  ],
  [
    /^CERT_(HAS_EXPIRED|NOT_YET_VALID)/,
    'its certificate is not valid at this time',
    "renew it, or check this machine's clock",
  ],
  [
    /^(UNABLE_TO_|CERT_|INVALID_(CA|PURPOSE))|SELF_SIGNED/,
    'its certificate is not trusted',
    "pass the certificate of the cluster's CA with --tls-ca",
  ],
  [
    /WRONG_VERSION_NUMBER|PACKET_LENGTH_TOO_LONG|^EPROTO$/,
    'the TLS handshake failed',
    'check that this listener uses TLS',
  ],
  [
    /^ERR_SSL_.*(PROTOCOL|HANDSHAKE_FAILURE)/,
    'the TLS handshake failed',
    "check the listener's TLS versions, and whether it requires a client certificate",
  ],
];

const contexts = new WeakMap<ClientTls, SecureContext>();

export function tlsDialer(tls: ClientTls): Dial {
  const secureContext = contexts.get(tls) ?? createSecureContext(tls);
  contexts.set(tls, secureContext);
  return (options) =>
    connect({
      ...options,
      secureContext,
      // Explicit, so that NODE_TLS_REJECT_UNAUTHORIZED cannot turn verification off.
      rejectUnauthorized: true,
      ...(isIP(options.host) === 0 ? { servername: options.host } : {}),
    }).setNoDelay(true);
}

/** Null for errors that are not about TLS, such as a refused connection. */
export function explainTlsError(address: Address, error: unknown): SecurityError | null {
  if (!(error instanceof Error)) return null;
  const { code = '', reason = error.message } = error as Error & Record<string, string>;
  const found = FAILURES.find(([pattern]) => pattern.test(code));
  if (found === undefined) return null;
  return new SecurityError('TLS_FAILED', address, `${found[1]} (${reason.trim()})`, found[2]);
}
