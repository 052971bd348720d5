/** SCRAM credentials (KIP-554). Passwords are hashed here. Every function throws KafkaError. */
import { alterCredentialsApi } from '../protocol/kafka/messages/alter-credentials.js';
import { describeCredentialsApi } from '../protocol/kafka/messages/describe-credentials.js';
import type { Encodable } from '../protocol/kafka/schema.js';
import {
  newSalt,
  SCRAM,
  type ScramMechanism,
  saltPassword,
  scramMechanismOf,
} from '../security/sasl/scram.js';
import { onController } from './admin.js';
import type { KafkaClient } from './client.js';
import { KafkaError, throwIfError } from './errors.js';

export type CredentialInfo = { readonly mechanism: ScramMechanism; readonly iterations: number };
export type UserInfo = { readonly user: string; readonly credentials: readonly CredentialInfo[] };

/** Sorted by name. */
export async function listUsers(client: KafkaClient): Promise<UserInfo[]> {
  const body = await client.any(describeCredentialsApi, { users: null });
  throwIfError(body.errorCode, 'users', body.errorMessage);
  const users = body.results.map(({ user, credentialInfos }) => ({
    user,
    credentials: credentialInfos.flatMap(({ mechanism: code, iterations }) => {
      const mechanism = scramMechanismOf(code);
      return mechanism === undefined ? [] : [{ mechanism, iterations }];
    }),
  }));
  return users.sort((a, b) => (a.user < b.user ? -1 : 1));
}

export async function setPassword(
  client: KafkaClient,
  { user: name, credentials }: UserInfo,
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

export async function deleteUser(
  client: KafkaClient,
  { user: name, credentials }: UserInfo,
): Promise<void> {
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
