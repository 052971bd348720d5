/**
 * SCRAM's key derivation and proofs (RFC 5802), for both clients and brokers. As in Kafka,
 * passwords are UTF-8 without SASLprep normalization.
 */
import {
  createHash,
  createHmac,
  pbkdf2,
  pbkdf2Sync,
  randomBytes,
  timingSafeEqual,
} from 'node:crypto';
import { promisify } from 'node:util';
import type { Offset } from '../../base/units.js';

/** `code` identifies the mechanism in Kafka's admin APIs. */
export const SCRAM = {
  'SCRAM-SHA-256': { code: 1, hash: 'sha256', keyBytes: 32 },
  'SCRAM-SHA-512': { code: 2, hash: 'sha512', keyBytes: 64 },
} as const;

export type ScramMechanism = keyof typeof SCRAM;
export const SCRAM_MECHANISMS = Object.keys(SCRAM) as readonly ScramMechanism[];

/** Kafka's bounds. The minimum is also the default. */
export const SCRAM_ITERATIONS_MIN = 4096;
export const SCRAM_ITERATIONS_MAX = 16_384;

/** What a broker stores. It verifies a password, but does not suffice to log in. */
export type ScramCredential = {
  readonly iterations: number;
  readonly salt: Uint8Array;
  readonly storedKey: Uint8Array;
  readonly serverKey: Uint8Array;
};

export type UserCredentials = Readonly<Partial<Record<ScramMechanism, ScramCredential>>>;

/** Never empty. See `secret-key.ts` for the key. */
export type StoredCredentials = UserCredentials & { readonly secretKey?: string };

export type StoredUser = StoredCredentials & {
  /** In the metadata log. It tells a recreated user from a changed password. */
  readonly createdOffset: Offset;
};

export type CredentialInfo = { readonly mechanism: ScramMechanism; readonly iterations: number };

/**
 * A new password replaces every credential of a user, so that the old one works with no mechanism.
 * A first password gets all mechanisms.
 */
export function infosForNewPassword(
  old: readonly CredentialInfo[],
  iterations?: number,
): CredentialInfo[] {
  const all = SCRAM_MECHANISMS.map((mechanism) => ({
    mechanism,
    iterations: SCRAM_ITERATIONS_MIN,
  }));
  const infos = old.length > 0 ? old : all;
  return infos.map((info) => ({ ...info, iterations: iterations ?? info.iterations }));
}

export function scramMechanismOf(code: number): ScramMechanism | undefined {
  return SCRAM_MECHANISMS.find((mechanism) => SCRAM[mechanism].code === code);
}

/** Formats random bytes in base 36 like Kafka's tools, so that all salts look alike. */
export function newSalt(random: Buffer = randomBytes(32)): Buffer {
  const bits130 = BigInt.asUintN(130, BigInt(`0x${random.toString('hex')}`));
  return Buffer.from(bits130.toString(36));
}

/** Runs on the libuv pool. */
export function saltPassword(
  mechanism: ScramMechanism,
  password: string | Uint8Array,
  salt: Uint8Array,
  iterations: number,
): Promise<Buffer> {
  const { hash, keyBytes } = SCRAM[mechanism];
  return promisify(pbkdf2)(password, salt, iterations, keyBytes, hash);
}

export function credentialOf(
  mechanism: ScramMechanism,
  saltedPassword: Uint8Array,
  salt: Uint8Array,
  iterations: number,
): ScramCredential {
  const storedKey = digest(mechanism, hmac(mechanism, saltedPassword, 'Client Key'));
  return { iterations, salt, storedKey, serverKey: hmac(mechanism, saltedPassword, 'Server Key') };
}

export async function createCredential(
  mechanism: ScramMechanism,
  password: string | Uint8Array,
  iterations = SCRAM_ITERATIONS_MIN,
  salt: Uint8Array = newSalt(),
): Promise<ScramCredential> {
  const saltedPassword = await saltPassword(mechanism, password, salt, iterations);
  return credentialOf(mechanism, saltedPassword, salt, iterations);
}

/** Blocks the thread while it hashes. */
export function isPasswordOf(
  mechanism: ScramMechanism,
  { salt, iterations, storedKey }: ScramCredential,
  password: string | Uint8Array,
): boolean {
  const { hash, keyBytes } = SCRAM[mechanism];
  const salted = pbkdf2Sync(password, salt, iterations, keyBytes, hash);
  return isSameSecret(credentialOf(mechanism, salted, salt, iterations).storedKey, storedKey);
}

export function clientProof(
  mechanism: ScramMechanism,
  saltedPassword: Uint8Array,
  authMessage: string,
): Buffer {
  const clientKey = hmac(mechanism, saltedPassword, 'Client Key');
  return xor(clientKey, hmac(mechanism, digest(mechanism, clientKey), authMessage));
}

export function isValidProof(
  mechanism: ScramMechanism,
  { storedKey }: ScramCredential,
  authMessage: string,
  proof: Uint8Array,
): boolean {
  if (proof.length !== SCRAM[mechanism].keyBytes) return false;
  const clientKey = xor(proof, hmac(mechanism, storedKey, authMessage));
  return isSameSecret(digest(mechanism, clientKey), storedKey);
}

export function serverSignature(
  mechanism: ScramMechanism,
  { serverKey }: ScramCredential,
  authMessage: string,
): Buffer {
  return hmac(mechanism, serverKey, authMessage);
}

/** Compares in constant time. */
export function isSameSecret(a: Uint8Array, b: Uint8Array): boolean {
  return a.length === b.length && timingSafeEqual(a, b);
}

function hmac(mechanism: ScramMechanism, key: Uint8Array, text: string): Buffer {
  return createHmac(SCRAM[mechanism].hash, key).update(text).digest();
}

function digest(mechanism: ScramMechanism, bytes: Uint8Array): Buffer {
  return createHash(SCRAM[mechanism].hash).update(bytes).digest();
}

function xor(a: Uint8Array, b: Uint8Array): Buffer {
  return Buffer.from(a.map((byte, index) => byte ^ (b[index] as number)));
}
