/** The Basic (RFC 7617) and Bearer (RFC 6750) schemes, which stand for PLAIN and OAUTHBEARER. */
import type { SaslMechanism } from '../../../config/listeners.js';
import type { Credentials } from '../../../security/sasl/authenticator.js';
import type { Rejection } from '../../../security/sasl/login.js';
import { textOf } from '../../../security/sasl/messages.js';
import { Problem } from '../handlers/problem.js';
import { RETRY_AFTER_S } from '../problem-json.js';

const AUTHORIZATION = /^(basic|bearer) +([\w.~+/-]+=*)$/i;

/** Returns null if the header is malformed or its scheme is not enabled. */
export function parseAuthorization(
  header: string,
  enabled: readonly SaslMechanism[],
): Credentials | null {
  const [, scheme, token = ''] = AUTHORIZATION.exec(header) ?? [];
  if (scheme?.toLowerCase() === 'bearer') return enabled.includes('OAUTHBEARER') ? { token } : null;
  const bytes = Buffer.from(token, 'base64');
  // Some clients, such as Python's requests, send Latin-1.
  const text = textOf(bytes) || bytes.toString('latin1');
  const colon = text.indexOf(':');
  // HMAC pads its key with zeros, so a password would also match with NUL appended.
  if (colon < 1 || text.includes('\0') || !enabled.includes('PLAIN')) return null;
  return { user: text.slice(0, colon), password: text.slice(colon + 1) };
}

/** The response to a rejected request that had this Authorization header. */
export function rejectionResponse(
  { kind, reason }: Rejection,
  header: string,
  enabled: readonly SaslMechanism[],
): { problem: Problem; headers: [string, string][] } {
  if (kind === 'unavailable') {
    const problem = new Problem(503, 'AUTHENTICATION_UNAVAILABLE', reason);
    return { problem, headers: [['retry-after', RETRY_AFTER_S]] };
  }
  const basic = 'Basic realm="lograft", charset="UTF-8"';
  const error = /^bearer /i.test(header) ? ', error="invalid_token"' : '';
  const bearer = `Bearer realm="lograft"${error}`;
  return {
    problem: new Problem(401, 'UNAUTHENTICATED', reason),
    headers: enabled.map((name) => ['www-authenticate', name === 'PLAIN' ? basic : bearer]),
  };
}
