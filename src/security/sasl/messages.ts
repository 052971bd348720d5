/**
 * Parsers for the clients' SASL messages. Each returns null for malformed input.
 *
 *     PLAIN (RFC 4616)         [authzid] NUL user NUL password
 *     SCRAM (RFC 5802) first   n,[a=authzid],n=user,r=nonce[,extensions]
 *                      final   c=base64(header),r=nonce[,extensions],p=proof
 *     OAUTHBEARER (RFC 7628)   n,[a=authzid], ^A auth=Bearer token ^A [key=value ^A]… ^A
 */
import { isUtf8 } from 'node:buffer';

const GS2_HEADER = /^[ny],(?:a=([^,]+))?,/;
const SCRAM_FIRST = /^n=([^,]+),r=([!-+\--~]+)((?:,[A-Za-z]+=[^,]*)*)$/;
const SCRAM_FINAL = /^(c=([^,]+),r=([^,]+)(?:,[A-Za-z]+=[^,]*)*),p=([A-Za-z0-9+/]+={0,2})$/;
const BEARER = /^auth=bearer +([\w.~+/-]+=*)$/i;
const SEPARATOR = '\x01';

export type ScramFirst = {
  readonly header: string;
  /** The message without its header. */
  readonly bare: string;
  readonly user: string;
  readonly nonce: string;
};

/** Acting as another user is not supported, so an authorization id must name the user. */
export function parsePlain(message: Buffer): { user: string; password: string } | null {
  const [authzid, user, password, extra] = textOf(message).split('\0', 4);
  if (!user || !password || extra !== undefined) return null;
  return authzid === '' || authzid === user ? { user, password } : null;
}

export function parseScramFirst(message: Buffer): ScramFirst | null {
  const gs2 = splitHeader(message);
  if (gs2 === null) return null;
  const [, name, nonce = '', extensions = ''] = SCRAM_FIRST.exec(gs2.rest) ?? [];
  const user = name === undefined ? null : unescapeName(name);
  if (user === null || (gs2.authzid !== '' && gs2.authzid !== user)) return null;
  // The name would be the id of a Kafka delegation token.
  if (extensions.includes(',tokenauth=true')) return null;
  return { header: gs2.header, bare: gs2.rest, user, nonce };
}

export function parseScramFinal(
  message: Buffer,
): { withoutProof: string; binding: string; nonce: string; proof: Buffer } | null {
  const match = SCRAM_FINAL.exec(textOf(message));
  if (match === null) return null;
  const [, withoutProof = '', binding = '', nonce = '', proof = ''] = match;
  return { withoutProof, binding, nonce, proof: Buffer.from(proof, 'base64') };
}

/** Ignores extensions (KIP-342). */
export function parseOAuthBearer(message: Buffer): { authzid: string; token: string } | null {
  const gs2 = splitHeader(message);
  if (!gs2?.rest.startsWith(SEPARATOR) || !gs2.rest.endsWith(SEPARATOR.repeat(2))) return null;
  const [auth = '', second] = gs2.rest.split(SEPARATOR).filter((pair) => pair.startsWith('auth='));
  const [, token] = BEARER.exec(auth) ?? [];
  return token === undefined || second !== undefined ? null : { authzid: gs2.authzid, token };
}

function splitHeader(message: Buffer): { header: string; authzid: string; rest: string } | null {
  const text = textOf(message);
  const [header, name = ''] = GS2_HEADER.exec(text) ?? [];
  const authzid = unescapeName(name);
  if (header === undefined || authzid === null) return null;
  return { header, authzid, rest: text.slice(header.length) };
}

function unescapeName(name: string): string | null {
  if (/=(?!2C|3D)/.test(name)) return null;
  return name.replaceAll('=2C', ',').replaceAll('=3D', '=');
}

/** Empty for invalid UTF-8, because replacement characters would make different names equal. */
export function textOf(message: Buffer): string {
  return isUtf8(message) ? message.toString() : '';
}
