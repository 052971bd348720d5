/** Turns failures of HTTP requests into the errors that commands report. */
import { LograftError } from '../base/errors.js';
import { DENIAL_HINT, SecurityError } from '../client/errors.js';
import { explainTlsError } from '../client/tls.js';

/** For a request that got no response. */
export function connectionError(url: string, cause: NodeJS.ErrnoException): Error {
  const message = `${url} does not answer: ${cause.message || cause.code}`;
  const isMismatch = /^(ECONNRESET|HPE_)/.test(cause.code ?? '');
  const hint = isMismatch
    ? 'check whether the listener uses http or https, and if it needs a client certificate'
    : undefined;
  return explainTlsError(addressOf(url), cause) ?? new LograftError('NOT_RUNNING', message, hint);
}

/** Null unless the status is 401 or 403. */
export function accessError(url: string, status: number, cause: string): SecurityError | null {
  if (status === 403)
    return new SecurityError('NOT_AUTHORIZED', addressOf(url), cause, DENIAL_HINT);
  if (status !== 401) return null;
  const hint = 'pass valid credentials with --sasl-user, --sasl-token-file or --command-config';
  return new SecurityError('AUTHENTICATION_FAILED', addressOf(url), cause, hint);
}

function addressOf(url: string) {
  const { hostname, port, protocol } = new URL(url);
  return { host: hostname, port: Number(port || (protocol === 'https:' ? 443 : 80)) };
}
