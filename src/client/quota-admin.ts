/** Lists and changes client quotas (KIP-546). Every function throws KafkaError. */
import { alterClientQuotasApi } from '../protocol/kafka/messages/alter-client-quotas.js';
import { describeClientQuotasApi } from '../protocol/kafka/messages/describe-client-quotas.js';
import type { Quota, QuotaEntity } from '../security/quota/quota-entity.js';
import { onController } from './admin.js';
import type { KafkaClient } from './client.js';
import { throwIfError } from './errors.js';

const MATCH_NAME = 0;
const MATCH_DEFAULT = 1;

/** The quotas whose entity has all parts of `entity`, and with `isExact` no others. */
export async function listQuotas(
  client: KafkaClient,
  entity: QuotaEntity,
  isExact: boolean,
): Promise<Quota[]> {
  const components = Object.entries(entity).map(([entityType, match]) => ({
    entityType,
    matchType: match === null ? MATCH_DEFAULT : MATCH_NAME,
    match,
  }));
  const body = await client.any(describeClientQuotasApi, { components, strict: isExact });
  throwIfError(body.errorCode, 'quotas', body.errorMessage);
  return (body.entries ?? []).map((entry) => ({
    entity: Object.fromEntries(entry.entity.map((part) => [part.entityType, part.entityName])),
    values: Object.fromEntries(entry.values.map(({ key, value }) => [key, value])),
  }));
}

/** A null value removes the quota. */
export function alterQuotas(
  client: KafkaClient,
  entity: QuotaEntity,
  changes: readonly (readonly [key: string, value: number | null])[],
): Promise<void> {
  const entry = {
    entity: Object.entries(entity).map(([entityType, entityName]) => ({ entityType, entityName })),
    ops: changes.map(([key, value]) => ({ key, value: value ?? 0, remove: value === null })),
  };
  const request = { entries: [entry], validateOnly: false };
  return onController(client, alterClientQuotasApi, request, null, ({ entries }) => {
    throwIfError(entries[0]?.errorCode ?? -1, 'quota', entries[0]?.errorMessage);
  });
}
