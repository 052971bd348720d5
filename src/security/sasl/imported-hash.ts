/**
 * Keeps RabbitMQ passwords working. RabbitMQ stores `salt + H(salt + password)`, which is cheap to
 * guess against, so the hash is not stored: it is the password of an ordinary SCRAM credential. The
 * credential's salt tells a plain login how to compute the hash first:
 *
 *     rabbitmq$ALGORITHM$RABBITMQ_SALT_IN_HEX$RANDOM
 *
 * A SCRAM exchange must never use such a credential, because the hash would suffice to log in.
 */
import { createHash } from 'node:crypto';
import { asBuffer } from '../../base/as-buffer.js';
import {
  createCredential,
  isSameSecret,
  newSalt,
  SCRAM_ITERATIONS_MIN,
  type ScramCredential,
} from './scram.js';

export const IMPORTED_MECHANISM = 'SCRAM-SHA-256';

const SALT_BYTES = 4;
const MARKED_SALT = /^rabbitmq\$(sha256|sha512)\$([0-9a-f]{8})\$/;

export type ImportedHash = { readonly algorithm: 'sha256' | 'sha512'; readonly bytes: Buffer };

/** RabbitMQ refuses the empty password, even if it has its hash. */
export function isUsableHash({ algorithm, bytes }: ImportedHash): boolean {
  const ofEmpty = hashPassword(algorithm, bytes.subarray(0, SALT_BYTES), '');
  return bytes.length === ofEmpty.length && !bytes.equals(ofEmpty);
}

export function wrapHash({ algorithm, bytes }: ImportedHash): Promise<ScramCredential> {
  const salt = ['rabbitmq', algorithm, bytes.toString('hex', 0, SALT_BYTES), newSalt()].join('$');
  return createCredential(IMPORTED_MECHANISM, bytes, SCRAM_ITERATIONS_MIN, Buffer.from(salt));
}

export function isImported(credential: ScramCredential | undefined): boolean {
  return credential !== undefined && MARKED_SALT.test(asBuffer(credential.salt).toString());
}

/** What a credential with this salt was derived from, if the password is right. */
export function secretOf(password: string, salt: Uint8Array): string | Buffer {
  const [, algorithm, hex = ''] = MARKED_SALT.exec(asBuffer(salt).toString()) ?? [];
  return algorithm ? hashPassword(algorithm, Buffer.from(hex, 'hex'), password) : password;
}

export async function isDerivedFrom(
  { iterations, salt, storedKey }: ScramCredential,
  secret: string | Buffer,
): Promise<boolean> {
  const derived = await createCredential(IMPORTED_MECHANISM, secret, iterations, salt);
  return isSameSecret(derived.storedKey, storedKey);
}

function hashPassword(algorithm: string, salt: Buffer, password: string): Buffer {
  return Buffer.concat([salt, createHash(algorithm).update(salt).update(password).digest()]);
}
