/** Admin requests for quotas, users and ACLs. Changes return the error's name. */
import { encodeEntity } from '#src/frontend/kafka/handlers/security/quota-entities.js';
import { errorInfo } from '#src/protocol/kafka/errors.js';
import { alterClientQuotasApi } from '#src/protocol/kafka/messages/alter-client-quotas.js';
import { alterCredentialsApi } from '#src/protocol/kafka/messages/alter-credentials.js';
import { createAclsApi } from '#src/protocol/kafka/messages/create-acls.js';
import { deleteAclsApi } from '#src/protocol/kafka/messages/delete-acls.js';
import { describeCredentialsApi } from '#src/protocol/kafka/messages/describe-credentials.js';
import type { AclBinding } from '#src/security/acl/acl-binding.js';
import { encodeBinding, encodeFilter } from '#src/security/acl/acl-codes.js';
import type { QuotaEntity, QuotaKey } from '#src/security/quota/quota-entity.js';
import { parseAddress } from './kafka-client.js';
import { KafkaConnection } from './kafka-connection.js';

export async function withConnection<T>(
  address: string,
  use: (connection: KafkaConnection) => Promise<T>,
): Promise<T> {
  const connection = await KafkaConnection.open(parseAddress(address), 'admin');
  return use(connection).finally(() => connection.close());
}

/** Null removes the quota. */
export async function setQuota(
  connection: KafkaConnection,
  entity: QuotaEntity,
  key: QuotaKey,
  value: number | null,
): Promise<string> {
  const ops = [{ key, value: value ?? 0, remove: value === null }];
  const body = { entries: [{ entity: encodeEntity(entity), ops }], validateOnly: false };
  const { entries } = await connection.request(alterClientQuotasApi, 1, body);
  return errorInfo(entries[0]?.errorCode ?? -1).name;
}

/** Creates or deletes both credentials of a user. No password matches them. */
export async function setUser(
  connection: KafkaConnection,
  name: string,
  exists: boolean,
): Promise<string> {
  const changes = [1, 2].map((mechanism) => ({
    name,
    mechanism,
    iterations: 4_096,
    salt: Buffer.from('salt'),
    saltedPassword: Buffer.alloc(32 * mechanism),
  }));
  const body = { upsertions: exists ? changes : [], deletions: exists ? [] : changes };
  const { results } = await connection.request(alterCredentialsApi, 0, body);
  return errorInfo(results[0]?.errorCode ?? -1).name;
}

export async function setAcl(
  connection: KafkaConnection,
  binding: AclBinding,
  exists: boolean,
): Promise<string> {
  const encoded = encodeBinding(binding);
  const creations = [{ ...encoded, resourcePatternType: encoded.patternType }];
  const filters = [encodeFilter(binding)];
  const results = exists
    ? (await connection.request(createAclsApi, 3, { creations })).results
    : (await connection.request(deleteAclsApi, 3, { filters })).filterResults;
  return errorInfo(results[0]?.errorCode ?? -1).name;
}

export async function listUsers(connection: KafkaConnection): Promise<string[]> {
  const { results } = await connection.request(describeCredentialsApi, 0, { users: null });
  return results.map(({ user }) => user).sort();
}
