/** HTTP requests of `lograft bench http`, with the command's TLS settings and credentials. */
import { type IncomingMessage, request as httpRequest } from 'node:http';
import { request as httpsRequest } from 'node:https';
import { text as readText } from 'node:stream/consumers';
import type { TLSSocket } from 'node:tls';
import { LograftError } from '../../base/errors.js';
import { accessError, connectionError } from '../http-errors.js';
import { commandSecurity } from '../security/command-security.js';

const CALL_TIMEOUT_MS = 10_000;

export function authorizationHeader(): { authorization?: string } {
  const { sasl } = commandSecurity();
  if (sasl === undefined) return {};
  if (sasl.mechanism === 'OAUTHBEARER') return { authorization: `Bearer ${sasl.token()}` };
  const pair = Buffer.from(`${sasl.username}:${sasl.password}`);
  return { authorization: `Basic ${pair.toString('base64')}` };
}

/** Returns the JSON body, or null if empty. Throws LograftError or SecurityError. */
export async function call(
  url: string,
  method: string,
  path: string,
  body?: object,
): Promise<unknown> {
  const response = await send(url, method, path, body).catch((cause: NodeJS.ErrnoException) => {
    throw connectionError(url, cause);
  });
  const text = await readText(response);
  const { statusCode = 0, headers } = response;
  if (statusCode < 300) return text === '' ? null : JSON.parse(text);
  const isJson = headers['content-type']?.includes('json');
  const { detail = text } = (isJson ? JSON.parse(text) : {}) as { readonly detail?: string };
  throw (
    accessError(url, statusCode, `${method} ${path}: ${detail}`) ??
    new LograftError('INVALID_REQUEST', `${method} ${url}${path}: ${detail}`)
  );
}

/**
 * For autocannon's `setupClient`. autocannon always accepts an invalid certificate, so this holds
 * back the requests of each new socket, and their credentials, until the server is verified.
 */
export function requireVerifiedServer(client: object): void {
  let current: TLSSocket | undefined;
  Object.defineProperty(client, 'conn', {
    get: () => current,
    set: (socket: TLSSocket) => {
      current = socket;
      if (!socket.encrypted) return;
      socket.cork();
      socket.once('secureConnect', () => {
        if (socket.authorized) socket.uncork();
        else socket.destroy(new Error(String(socket.authorizationError)));
      });
    },
  });
}

function send(url: string, method: string, path: string, body?: object): Promise<IncomingMessage> {
  const options = {
    ...commandSecurity().tls,
    rejectUnauthorized: true,
    method,
    signal: AbortSignal.timeout(CALL_TIMEOUT_MS),
    headers: { ...authorizationHeader(), ...(body && { 'content-type': 'application/json' }) },
  };
  const request = url.startsWith('https:') ? httpsRequest : httpRequest;
  return new Promise((resolve, reject) => {
    request(url + path, options, resolve)
      .on('error', reject)
      .end(JSON.stringify(body));
  });
}
