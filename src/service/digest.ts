/** A short digest of names. Commit ids and subscriptions store it, so it must never change. */
import { createHash } from 'node:crypto';

export function digestOf(...texts: readonly (string | null)[]): string {
  return createHash('sha256').update(JSON.stringify(texts)).digest('base64url').slice(0, 22);
}
