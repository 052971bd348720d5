/**
 * A SCRAM credential as one line of text, in the format of RFC 5803 that PostgreSQL also uses:
 *
 *     SCRAM-SHA-256$iterations:salt$storedKey:serverKey       (base64)
 */
import { asBuffer } from '../../base/as-buffer.js';
import {
  SCRAM,
  SCRAM_ITERATIONS_MAX,
  SCRAM_ITERATIONS_MIN,
  type ScramCredential,
  type ScramMechanism,
} from './scram.js';

const VERIFIER = /^(SCRAM-SHA-(?:256|512))\$(\d+):([\w+/]{2,}=*)\$([\w+/]+=*):([\w+/]+=*)$/;

export function formatVerifier(mechanism: ScramMechanism, credential: ScramCredential): string {
  const { iterations, salt, storedKey, serverKey } = credential;
  const text = (bytes: Uint8Array) => asBuffer(bytes).toString('base64');
  return `${mechanism}$${iterations}:${text(salt)}$${text(storedKey)}:${text(serverKey)}`;
}

/** Returns null if the line is malformed, or its iterations or key lengths are invalid. */
export function parseVerifier(
  line: string,
): { mechanism: ScramMechanism; credential: ScramCredential } | null {
  const match = VERIFIER.exec(line.trim());
  if (match === null) return null;
  const mechanism = match[1] as ScramMechanism;
  const iterations = Number(match[2]);
  const bytes = (group: number) => Buffer.from(match[group] as string, 'base64');
  const credential = { iterations, salt: bytes(3), storedKey: bytes(4), serverKey: bytes(5) };
  const keys = [credential.storedKey, credential.serverKey];
  if (keys.some(({ length }) => length !== SCRAM[mechanism].keyBytes)) return null;
  if (iterations < SCRAM_ITERATIONS_MIN || iterations > SCRAM_ITERATIONS_MAX) return null;
  return { mechanism, credential };
}
