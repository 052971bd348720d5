/**
 * Secret keys, with which RocketMQ clients sign their requests. Unlike a SCRAM verifier, a key
 * suffices to act as its user, so a user has one only on request.
 */
import { createHmac, randomBytes } from 'node:crypto';
import { isSameSecret } from './scram.js';

export type SignedRequest = {
  /** RocketMQ calls it the access key. */
  readonly user: string;
  /** The HMAC-SHA1 of the content, in base64. */
  readonly signature: string;
  readonly content: readonly Uint8Array[];
};

/** In hex, which needs no quoting in a shell or a properties file. */
export function newSecretKey(): string {
  return randomBytes(20).toString('hex');
}

/** Compares in constant time. */
export function isSignedWith(secretKey: string, { signature, content }: SignedRequest): boolean {
  const hmac = createHmac('sha1', secretKey);
  for (const part of content) hmac.update(part);
  return isSameSecret(Buffer.from(hmac.digest('base64')), Buffer.from(signature));
}
