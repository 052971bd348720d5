/**
 * Validates changes of SCRAM credentials (KIP-554) and secret keys. A user's changes apply
 * together. Pure.
 */
import { groupBy } from '../../../base/group-by.js';
import { IMPORTED_MECHANISM, isImported } from '../../../security/sasl/imported-hash.js';
import {
  SCRAM,
  SCRAM_ITERATIONS_MAX,
  SCRAM_ITERATIONS_MIN,
  type ScramCredential,
  type ScramMechanism,
  SCRAM_MECHANISMS,
  type StoredCredentials,
} from '../../../security/sasl/scram.js';
import { USERS_MAX } from '../../limits.js';
import { type NamedOutcome, type Refusal, SUCCESS } from '../../operations.js';
import type { InitialUser, ScramChange, UserChange } from '../../security-operations.js';
import type { Draft } from '../draft.js';
import { refuseGrowth, refuseName } from './refusals.js';

const SALT_BYTES_MAX = 128;

type Credentials = { -readonly [K in keyof StoredCredentials]: StoredCredentials[K] };

export type UserContext = { readonly newSecret: () => Uint8Array };

export function decideUsers(
  draft: Draft,
  changes: readonly UserChange[],
  context: UserContext,
): NamedOutcome[] {
  const byUser = groupBy(changes, ({ name }) => name);
  return [...byUser].map(([name, own]) => ({
    ...(alter(draft, name, own, context) ?? SUCCESS),
    name,
  }));
}

export function decideInitialUsers(
  draft: Draft,
  users: readonly InitialUser[],
  context: UserContext,
): NamedOutcome[] {
  return users.map((user) => ({
    ...(storeOnce(draft, user, context) ?? SUCCESS),
    name: user.name,
  }));
}

function storeOnce(
  draft: Draft,
  { name, credentials }: InitialUser,
  context: UserContext,
): Refusal | null {
  const { users, initialUsers } = draft.image;
  if (initialUsers.has(name)) return null;
  const changes = SCRAM_MECHANISMS.flatMap((mechanism) => {
    const credential = credentials[mechanism];
    return credential === undefined ? [] : [{ name, mechanism, credential }];
  });
  return (
    refuseGrowth(initialUsers, name, USERS_MAX, 'initial users') ??
    (users.has(name) ? null : alter(draft, name, changes, context)) ??
    draft.add({ kind: 'initial-user', name })
  );
}

function alter(
  draft: Draft,
  name: string,
  changes: readonly UserChange[],
  { newSecret }: UserContext,
): Refusal | null {
  const invalid = refuseName('user name', name, 'UNACCEPTABLE_CREDENTIAL');
  if (invalid !== null) return invalid;
  const { users, clusterSecret, appliedOffset } = draft.image;
  const { createdOffset = appliedOffset, ...credentials } = { ...users.get(name) };
  const scramChanges = changes.filter((change): change is ScramChange => !('secretKey' in change));
  const keys = changes.flatMap((change) => ('secretKey' in change ? [change.secretKey] : []));
  return (
    alterScram(credentials, scramChanges) ??
    alterSecretKey(credentials, keys) ??
    refuseGrowth(users, name, USERS_MAX, 'users') ??
    (clusterSecret === null ? draft.add({ kind: 'cluster-secret', secret: newSecret() }) : null) ??
    draft.add({ kind: 'scram-user', name, credentials, createdOffset })
  );
}

function alterScram(credentials: Credentials, changes: readonly ScramChange[]): Refusal | null {
  if (changes.length === 0) return null;
  const seen = new Set<string>();
  for (const { mechanism, credential } of changes) {
    if (mechanism === null) {
      const message = `The mechanism must be ${SCRAM_MECHANISMS.join(' or ')}.`;
      return { error: 'UNSUPPORTED_SASL_MECHANISM', message };
    }
    if (seen.has(mechanism))
      return { error: 'DUPLICATE_RESOURCE', message: `The request changes ${mechanism} twice.` };
    seen.add(mechanism);
    if (credential !== null) {
      const message = credentialProblem(mechanism, credential);
      if (message !== null) return { error: 'UNACCEPTABLE_CREDENTIAL', message };
      const { salt, iterations, storedKey, serverKey } = credential;
      credentials[mechanism] = { salt, iterations, storedKey, serverKey };
    } else if (credentials[mechanism] === undefined) {
      return { error: 'RESOURCE_NOT_FOUND', message: `The user has no ${mechanism} credential.` };
    } else {
      delete credentials[mechanism];
    }
  }
  // A new password of either mechanism ends an imported one.
  if (!seen.has(IMPORTED_MECHANISM) && isImported(credentials[IMPORTED_MECHANISM])) {
    delete credentials[IMPORTED_MECHANISM];
  }
  // This is how Kafka's tools delete a user, and they cannot remove the key.
  if (!SCRAM_MECHANISMS.some((mechanism) => mechanism in credentials)) delete credentials.secretKey;
  return null;
}

function alterSecretKey(credentials: Credentials, keys: (string | null)[]): Refusal | null {
  const [key] = keys;
  if (key === undefined) return null;
  if (keys.length > 1) {
    return { error: 'DUPLICATE_RESOURCE', message: 'The request changes the secret key twice.' };
  }
  if (key !== null) {
    credentials.secretKey = key;
    return refuseName('secret key', key, 'UNACCEPTABLE_CREDENTIAL');
  }
  if (credentials.secretKey === undefined) {
    return { error: 'RESOURCE_NOT_FOUND', message: 'The user has no secret key.' };
  }
  delete credentials.secretKey;
  return null;
}

function credentialProblem(
  mechanism: ScramMechanism,
  { salt, iterations, storedKey, serverKey }: ScramCredential,
): string | null {
  if (iterations < SCRAM_ITERATIONS_MIN || iterations > SCRAM_ITERATIONS_MAX)
    return `Iterations must be from ${SCRAM_ITERATIONS_MIN} to ${SCRAM_ITERATIONS_MAX}.`;
  if (salt.length === 0 || salt.length > SALT_BYTES_MAX)
    return `The salt must have 1 to ${SALT_BYTES_MAX} bytes.`;
  const { keyBytes } = SCRAM[mechanism];
  if (storedKey.length === keyBytes && serverKey.length === keyBytes) return null;
  return `The keys of ${mechanism} must have ${keyBytes} bytes.`;
}
