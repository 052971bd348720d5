/**
 * SCRAM credentials (KIP-554) and secret keys. Passwords are hashed here. Every function throws
 * KafkaError.
 */
import { ERROR, type ErrorName } from '../protocol/kafka/errors.js';
import { alterCredentialsApi } from '../protocol/kafka/messages/alter-credentials.js';
import { describeCredentialsApi } from '../protocol/kafka/messages/describe-credentials.js';
import { lograftAdminApi } from '../protocol/kafka/messages/lograft-admin.js';
import type { Encodable } from '../protocol/kafka/schema.js';
import {
  type CredentialInfo,
  newSalt,
  SCRAM,
  saltPassword,
  scramMechanismOf,
} from '../security/sasl/scram.js';
import { onController } from './admin.js';
import type { KafkaClient } from './client.js';
import { KafkaError, throwIfError } from './errors.js';

export type UserInfo = {
  readonly user: string;
  readonly credentials: readonly CredentialInfo[];
  readonly hasSecretKey: boolean;
};

/** `error` is the controller's, and `code` that of a node that could not reach it. */
type AdminResponse = { code?: string; error?: ErrorName | null; message: string | null };

/** Sorted by name. */
export async function listUsers(client: KafkaClient): Promise<UserInfo[]> {
  const body = await client.any(describeCredentialsApi, { users: null });
  throwIfError(body.errorCode, 'users', body.errorMessage);
  const users = body.results.map(({ user, credentialInfos, hasSecretKey }) => ({
    user,
    credentials: credentialInfos.flatMap(({ mechanism: code, iterations }) => {
      const mechanism = scramMechanismOf(code);
      return mechanism === undefined ? [] : [{ mechanism, iterations }];
    }),
    hasSecretKey,
  }));
  return users.sort((a, b) => (a.user < b.user ? -1 : 1));
}

export async function setPassword(
  client: KafkaClient,
  { user: name, credentials }: Omit<UserInfo, 'hasSecretKey'>,
  password: string,
): Promise<void> {
  const upsertions = await Promise.all(
    credentials.map(async ({ mechanism, iterations }) => {
      const salt = newSalt();
      const saltedPassword = await saltPassword(mechanism, password, salt, iterations);
      return { name, mechanism: SCRAM[mechanism].code, iterations, salt, saltedPassword };
    }),
  );
  await allOrEach(upsertions, (some) => alter(client, name, { upsertions: some, deletions: [] }));
}

/** Null deletes the key. Like a password, a first key creates the user. */
export function setSecretKey(client: KafkaClient, user: string, key: string | null): Promise<void> {
  const request = { command: JSON.stringify({ op: 'set-secret-key', user, key }) };
  return onController(client, lograftAdminApi, request, 'RESOURCE_NOT_FOUND', (response) => {
    const { code, error, message } = JSON.parse(response.json) as AdminResponse;
    const name = code === 'TIMED_OUT' ? 'REQUEST_TIMED_OUT' : error;
    throwIfError(name ? ERROR[name] : response.errorCode, `user ${user}`, message);
  });
}

/** The broker deletes the secret key with the last SCRAM credential. */
export async function deleteUser(
  client: KafkaClient,
  { user: name, credentials }: UserInfo,
): Promise<void> {
  if (credentials.length === 0) return setSecretKey(client, name, null);
  const deletions = credentials.map(({ mechanism }) => ({
    name,
    mechanism: SCRAM[mechanism].code,
  }));
  await allOrEach(deletions, (some) => alter(client, name, { upsertions: [], deletions: some }));
}

/** One request is atomic, but Apache Kafka accepts only one change per user in it. */
async function allOrEach<T>(changes: T[], send: (some: T[]) => Promise<void>): Promise<void> {
  try {
    await send(changes);
  } catch (error) {
    if (!(error instanceof KafkaError) || error.code !== 'DUPLICATE_RESOURCE') throw error;
    for (const change of changes) await send([change]);
  }
}

function alter(
  client: KafkaClient,
  name: string,
  request: Encodable<typeof alterCredentialsApi.request>,
): Promise<void> {
  return onController(client, alterCredentialsApi, request, 'RESOURCE_NOT_FOUND', ({ results }) => {
    throwIfError(results[0]?.errorCode ?? -1, `user ${name}`, results[0]?.errorMessage);
  });
}
